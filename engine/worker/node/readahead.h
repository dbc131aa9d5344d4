/* Decides which ranges of a task's objects to download before its scans ask for them.
 *
 * The ranges form one list in the order of their expected use, and a read starts those that follow it, also of other objects.
 * The distance grows with the bytes read, so a scan that ends early wastes little. DuckDB's reader announces nothing and may skip
 * row groups, so its ranges are guesses, and the unread ones are limited to half of what has been read.
 * Thread: not safe. Limits: READAHEAD_LIST_MAX ranges; later ones are read on demand. */
#ifndef ROOST_ENGINE_NODE_READAHEAD_H
#define ROOST_ENGINE_NODE_READAHEAD_H

#include "engine/common/s3/s3.h"
#include "lib/base/vec.h"

enum {
	READAHEAD_CHUNK = 2 * 1024 * 1024,
	/* The most chunks to fetch ahead of one read, unless most_chunks is greater. */
	READAHEAD_CHUNKS = 64,
	READAHEAD_FIRST = 16 * 1024 * 1024,
	READAHEAD_LIST_MAX = 1 << 20,
};

struct readahead_chunk {
	struct s3_range range;
	uint32_t object;
	bool guess, started, read;
	bool split;      /* from a longer range */
	bool absorbed;   /* by an adjacent chunk */
	size_t previous; /* of the same object, counted from 1 */
};

struct readahead {
	int64_t window; /* the most bytes ahead of one read */
	size_t most_chunks;
	void (*start)(void *arg, uint32_t object, struct s3_range range);
	void *arg;
	/* Its own. */
	VEC(struct readahead_chunk) chunks;
	VEC(size_t) last; /* by object: its last chunk, counted from 1 */
	size_t position;  /* after the latest read */
	int64_t read, unread_guesses;
};

void node_readahead_add(struct readahead *r, uint32_t object, struct s3_range range, bool guess);
/* Records a read. Returns the range to download if it is missing, which contains it. */
struct s3_range node_readahead_read(struct readahead *r, uint32_t object, struct s3_range read);
/* Starts the downloads that are due. */
void node_readahead_advance(struct readahead *r);
void node_readahead_release(struct readahead *r);

#endif
