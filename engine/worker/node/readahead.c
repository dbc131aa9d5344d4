#include "engine/worker/node/readahead.h"

#include <sys/param.h>

struct readahead node_readahead_of(const struct store_holes *missing)
{
	struct readahead r = { 0 };
	for (size_t i = 0; i < missing->ranges.n; i++) {
		struct s3_range hole = missing->ranges.v[i];
		for (int64_t at = hole.at; at < hole.end; at += READAHEAD_CHUNK) {
			struct readahead_chunk c = { .range = { at, MIN(at + READAHEAD_CHUNK,
				                                        hole.end) } };
			vec_push(&r.chunks, c);
		}
	}
	return r;
}

void node_readahead_release(struct readahead *r)
{
	vec_free(&r->chunks);
}

static size_t first_ending_after(const struct readahead *r, int64_t at)
{
	size_t low = 0;
	for (size_t high = r->chunks.n; low < high;) {
		size_t middle = low + (high - low) / 2;
		if (r->chunks.v[middle].range.end <= at)
			low = middle + 1;
		else
			high = middle;
	}
	return low;
}

size_t node_readahead_after(struct readahead *r, struct readahead_budget *b, struct s3_range read,
                            struct s3_range *out, size_t max)
{
	size_t first = first_ending_after(r, read.at), i = first, n = 0;
	for (; i < r->chunks.n && r->chunks.v[i].range.at < read.end; i++) {
		struct readahead_chunk *c = &r->chunks.v[i];
		b->read += MIN(c->range.end, read.end) - MAX(c->range.at, read.at);
		if (c->state == READAHEAD_STARTED)
			b->unread -= c->range.end - c->range.at;
		c->state = READAHEAD_READ;
	}
	if (i == first) /* a query that is served from the cache downloads nothing */
		return 0;
	int64_t ahead = 0;
	for (size_t end = MIN(r->chunks.n, i + READAHEAD_CHUNKS); i < end && n < max; i++) {
		struct readahead_chunk *c = &r->chunks.v[i];
		int64_t bytes = c->range.end - c->range.at;
		ahead += bytes;
		if (c->state != READAHEAD_MISSING)
			continue;
		if (ahead > b->window || b->unread + bytes > b->read / 2)
			break;
		b->unread += bytes;
		c->state = READAHEAD_STARTED;
		out[n++] = c->range;
	}
	return n;
}
