/* Decides which ranges of an object to download before a scan asks for them. Only the executor knows which row groups it will
 * skip, so the ranges that it has not asked for are limited to half of what it has read.
 *
 * Thread: not safe. */
#ifndef ROOST_ENGINE_NODE_READAHEAD_H
#define ROOST_ENGINE_NODE_READAHEAD_H

#include "engine/worker/store/sparse.h"

enum { READAHEAD_CHUNK = 2 * 1024 * 1024, READAHEAD_CHUNKS = 16 };

/* Shared by the objects of a task. */
struct readahead_budget {
	int64_t window; /* bytes ahead of one read */
	int64_t read, unread;
};

struct readahead_chunk {
	struct s3_range range;
	enum { READAHEAD_MISSING, READAHEAD_STARTED, READAHEAD_READ } state;
};

struct readahead {
	VEC(struct readahead_chunk) chunks;
};

/* missing: the uncached ranges of the scanned columns, in ascending order. */
struct readahead node_readahead_of(const struct store_holes *missing);
void node_readahead_release(struct readahead *r);
/* Records a read, and returns the number of ranges to download, at most `max`. */
size_t node_readahead_after(struct readahead *r, struct readahead_budget *b, struct s3_range read,
                            struct s3_range *out, size_t max);

#endif
