/* Copies the segment with an object's hot columns from the data cache of another CN, which is several times cheaper than to download
 * and convert them. So a new CN is warm from its first task on.
 *
 * Thread: safe. Any failure only means that the object is read from object storage. */
#ifndef ROOST_ENGINE_WORKER_NODE_DONOR_H
#define ROOST_ENGINE_WORKER_NODE_DONOR_H

#include "engine/worker/node/node_priv.h"

#define NODE_SEGMENT_PATH "/rpc/v1/segment"

/* name, bytes and columns: as in transcode.h. Asks the task's bucket.donors. Returns the pinned segment, or NULL. */
struct store_cached *node_donor_fetch(struct node_ctx *c, const char *name, int64_t bytes,
                                      const json_t *columns);

#endif
