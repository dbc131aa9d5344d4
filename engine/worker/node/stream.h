/* The worker's side of engine/common/exec/stream.h: serves the ranges that a task's scans read, from the data cache or from
 * object storage. A cached file is pinned only during a read. A read that fails fails the task.
 *
 * Thread: objects are added from any thread, before node_stream_start(). */
#ifndef ROOST_ENGINE_NODE_STREAM_H
#define ROOST_ENGINE_NODE_STREAM_H

#include "engine/worker/node/node_priv.h"

/* ahead: the task only prefetches. NULL if the task cannot stream; start and free accept that. */
struct node_stream *node_stream_new(struct node_ctx *c, bool ahead);
/* Whether the task may download so many bytes more that its scans may not need. */
bool node_stream_may_prefetch(struct node_stream *s, int64_t bytes, bool hot);
/* The path of a stub for the object, malloc'd; NULL if the file system cannot hold one. o is copied. */
char *node_stream_add(struct node_stream *s, const struct node_object *o,
                      const struct store_holes *missing);
/* The "stream" of the executor's request; NULL without objects. */
json_t *node_stream_start(struct node_stream *s);
void node_stream_free(struct node_stream *s);

#endif
