/* Stored delete vectors: the positions of a file's hidden rows, as Roaring bitmaps in Iceberg's format (formats/deletion_vector.h).
 *
 * Thread: safe. Errors: -EIO, for damage too. */
#ifndef ROOST_ENGINE_SCAN_VECTORS_H
#define ROOST_ENGINE_SCAN_VECTORS_H

#include "engine/executor/scan/deletes.h"

struct scan_layout { /* the row groups of a file */
	const uint32_t *rows;
	size_t n;
};

SEGMENT_INLINE struct scan_layout scan_layout_of(const struct scan_file *file)
{
	return (struct scan_layout){ file->segment->group_rows, file->segment->n_groups };
}

/* No row is hidden yet, but `bits` is there; for free(). */
struct scan_deletes *scan_deletes_new(struct scan_layout groups);
/* Hides the rows of one vector. *ret_rows: how many it has. */
int scan_vector_add(struct str vector, struct scan_layout groups, struct scan_deletes *to,
                    uint64_t *ret_rows, struct err *err);
/* Reads the part's vectors, and fails unless they have all its deleted rows. */
int scan_vectors_read(const struct scan_part *part, struct scan_layout groups,
                      struct scan_deletes **ret, struct err *err);
/* Sets `deletes` of a part without a segment, as if its row groups were full. It has at most so many rows. */
int scan_vectors_attach(struct scan_part *part, uint64_t rows, struct err *err);

#endif
