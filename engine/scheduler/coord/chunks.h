/* Which chunks of objects (common/exec/chunks.h) each worker probably has. A wrong belief costs one rejected request.
 * Thread: safe. Limits: 1,024 workers, and for each what fits its cache. */
#ifndef ROOST_ENGINE_COORD_CHUNKS_H
#define ROOST_ENGINE_COORD_CHUNKS_H

#include "lib/base/vec.h"
#include "lib/data/json.h"

struct coord_chunks;
struct coord_chunks *coord_chunks_new(void);
void coord_chunks_free(struct coord_chunks *c);

struct coord_chunk {
	char *key;
	size_t bytes;
};
struct coord_chunked {                 /* one request; starts zeroed */
	size_t bytes;                  /* of all its chunks */
	VEC(struct coord_chunk) added; /* those that it carries */
};
void coord_chunked_release(struct coord_chunked *request);

/* Appends an input with its objects as chunks. False: it is to be sent as it is, and nothing was appended. */
bool coord_chunks_dump(struct coord_chunks *c, const char *worker, json_t *input,
                       struct coord_chunked *request, struct buf *out);
void coord_chunks_answered(struct coord_chunks *c, const char *worker,
                           const struct coord_chunked *request, const json_t *answer);
/* The worker gets plain lists until its next answer. */
void coord_chunks_forget(struct coord_chunks *c, const char *worker);

#endif
