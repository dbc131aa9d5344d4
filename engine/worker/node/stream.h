/* The worker's side of engine/common/exec/stream.h: serves the ranges that a task's scans miss, downloads ahead of them, adds their
 * decoded columns to the data cache, and takes the objects that the task has written.
 *
 * Thread: objects are added from any thread, before node_stream_start(). */
#ifndef ROOST_ENGINE_NODE_STREAM_H
#define ROOST_ENGINE_NODE_STREAM_H

#include "engine/worker/node/chunks.h"
#include "engine/worker/node/node_priv.h"

enum node_stream_use {                    /* the objects of which the task caches columns */
	               NODE_STREAM_QUERY, /* all */
	               NODE_STREAM_WRITE, /* those that another statement has read, so that an import caches none */
	               NODE_STREAM_ONCE, /* none */
};

/* NULL for a task without a scratch directory; reads, prefetch, start and free accept that. */
struct node_stream *node_stream_new(struct node_ctx *c, enum node_stream_use use);
/* Whether the file systems allow stubs. */
bool node_stream_reads(struct node_stream *s);
/* Returns true if the file systems will allow stubs for this node's tasks. */
bool node_stream_probe(const struct node *n);
/* o is copied, and the stub gets another pin. */
void node_stream_add(struct node_stream *s, const struct node_object *o, struct store_cached *stub);
/* The same with what is known of it, which is borrowed; or NULL. */
void node_stream_add_opened(struct node_stream *s, const struct node_object *o,
                            struct store_cached *stub, const struct node_opened *opened);
/* In place of the start, for a task that only fills the cache. Failures are left to the task that reads. */
void node_stream_prefetch(struct node_stream *s);
/* Copies cached columns from other nodes. Returns the "stream" of the executor's request, or NULL if it needs none. */
json_t *node_stream_start(struct node_stream *s);
/* If the task has failed by an object, its failure now names the object and the cause. */
void node_stream_free(struct node_stream *s);

#endif
