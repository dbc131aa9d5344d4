/* Iceberg's deletion vectors: the Puffin blob deletion-vector-v1, which holds Roaring bitmaps in their portable format.
 *
 * Thread: one owner. Ownership: the blob is borrowed. Errors: -EBADMSG. */
#ifndef ROOST_ENGINE_FORMATS_DELETION_VECTOR_H
#define ROOST_ENGINE_FORMATS_DELETION_VECTOR_H

#include "engine/common/formats/bytes.h"

enum { DELETION_VECTOR_END = 1, DELETION_VECTOR_BATCH = 1 << 16 };

struct deletion_vector {
	struct bytes in, headers;
	struct str run_flags;
	uint64_t bitmaps, high, container;
	/* The current batch: the positions base + low[0…n). */
	int64_t base;
	size_t n;
	uint16_t low[DELETION_VECTOR_BATCH];
};

int deletion_vector_open(struct str blob, struct deletion_vector *v, struct err *err);
/* Reads the next batch: 0 or DELETION_VECTOR_END. */
int deletion_vector_next(struct deletion_vector *v, struct err *err);

#endif
