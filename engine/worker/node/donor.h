/* Copies an object's decoded columns from the data cache of another CN, which is several times cheaper than to download
 * and convert them. So a new CN is warm from its first task on.
 *
 * Thread: safe. Any failure only means that the object is read from object storage. */
#ifndef ROOST_ENGINE_WORKER_NODE_DONOR_H
#define ROOST_ENGINE_WORKER_NODE_DONOR_H

#include "engine/worker/node/node_priv.h"

/* {prefixes:[of a column's pieces…]} -> {pieces:[[{id, bytes}…]…]}; {piece:file} -> its bytes; {name, columns} -> a segment */
#define NODE_SEGMENT_PATH "/rpc/v1/segment"

enum {
	NODE_DONOR_PREFIXES_MAX = 512,
	NODE_DONOR_LEAST_BYTES = 64 * 1024, /* a smaller object is decoded as quickly */
	NODE_DONOR_IDLE_MS = 2000,
	NODE_DONOR_PAUSE_MS = 60 * 1000, /* after a failure */
};

struct node_wanted {
	struct store_cached *stub;
	int64_t bytes; /* of the object */
	const char *column;
};
/* Asks the task's bucket.donors, for at most 5 s. */
void node_donor_copy(struct node_ctx *c, const struct node_wanted *wanted, size_t n);

/* name, bytes and columns: as in transcode.h. Asks the task's bucket.donors. Returns the pinned segment, or NULL. */
struct store_cached *node_donor_fetch(struct node_ctx *c, const char *name, int64_t bytes,
                                      const json_t *columns);

#endif
