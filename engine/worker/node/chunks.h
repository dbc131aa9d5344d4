/* The parsed and validated chunks of objects (common/exec/chunks.h) that recent tasks have read.
 * Thread: safe; nobody changes an object. Limits: about 1.5% of mem_limit, and the chunks of running tasks. */
#ifndef ROOST_ENGINE_NODE_CHUNKS_H
#define ROOST_ENGINE_NODE_CHUNKS_H

#include "lib/base/err.h"
#include "lib/data/json.h"

/* What the first task found out about a Parquet file of an external table. It does not depend on the query. */
struct node_opened {
	json_t *item;        /* for the executor (common/exec/shared_files.h) */
	const json_t *lists; /* the object's "deletes" */
	int64_t bytes;
	char stub[]; /* its file in the data cache, which may have been evicted since */
};
typedef struct node_opened *_Atomic node_opened_slot;
/* Takes `opened`. The first one stays. */
void node_opened_set(node_opened_slot *slot, struct node_opened *opened);

struct node_chunks;
struct node_chunks *node_chunks_new(int64_t mem_limit);
void node_chunks_free(struct node_chunks *c);
void node_chunks_expire(struct node_chunks *c);
size_t node_chunks_capacity(const struct node_chunks *c); /* in bytes of text */
uint64_t node_chunks_hits(const struct node_chunks *c);   /* objects that were not sent again */

struct node_task_chunks;
/* Gives the validated inputs of a task the objects of their chunks. *held starts as NULL, and is to be freed after a failure too.
 * -ENOENT: a chunk is not cached. -EINVAL: an object refers to delete files that its input lacks. */
int node_chunks_expand(struct node_chunks *c, const json_t *inputs, struct node_task_chunks **held,
                       struct err *err);
void node_task_chunks_free(struct node_task_chunks *held);
/* The slots of an input's objects, in order; NULL: it had no chunks. held may be NULL. */
node_opened_slot *const *node_task_slots(const struct node_task_chunks *held, const json_t *input);

#endif
