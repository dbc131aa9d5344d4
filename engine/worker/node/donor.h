/* Copies an object's decoded columns from the data cache of another CN, which is several times cheaper than to download
 * and decode them. So a new CN is warm from its first task on.
 *
 * Thread: safe. Any failure only means that the object is read from object storage. */
#ifndef ROOST_ENGINE_WORKER_NODE_DONOR_H
#define ROOST_ENGINE_WORKER_NODE_DONOR_H

#include "engine/worker/node/node_priv.h"

/* {prefixes:[of a column's pieces…]} -> {pieces:[[{id, bytes}…]…]}; {piece:file} -> its bytes; {batch:[{piece, bytes}…]} -> the bytes of
 * all. Any other message, as of another release, is answered with 404, and so is a batch of which a piece is missing or has another size. */
#define NODE_SEGMENT_PATH "/rpc/v1/segment"

enum {
	NODE_DONOR_PREFIXES_MAX = 512,
	NODE_DONOR_BATCH_PIECES = 256,
	NODE_DONOR_BATCH_BYTES = 4 << 20
};

struct node_wanted {
	struct store_cached *stub;
	int64_t bytes; /* of the object */
	const char *column;
};
/* Asks the task's bucket.donors, for at most 5 s. */
void node_donor_copy(struct node_ctx *c, const struct node_wanted *wanted, size_t n);

#endif
