#include "engine/worker/node/readahead.h"

#include <sys/param.h>

/* A request costs more than so many unwanted bytes. Columns are announced in any order, so several chunks are tried. */
enum { GAP_MAX = 32 * 1024, MERGE_CHUNKS = 8 };

static bool merge(struct readahead *r, uint32_t object, struct s3_range range)
{
	for (size_t i = r->chunks.n - MIN(r->chunks.n, MERGE_CHUNKS); i < r->chunks.n; i++) {
		struct readahead_chunk *c = &r->chunks.v[i];
		const struct s3_range both = { MIN(c->range.at, range.at),
			                       MAX(c->range.end, range.end) };
		if (c->object == object && !c->guess && !c->started && !c->read &&
		    range.at <= c->range.end + GAP_MAX && c->range.at <= range.end + GAP_MAX &&
		    both.end - both.at <= MIN(READAHEAD_CHUNK, r->window)) {
			c->range = both;
			return true;
		}
	}
	return false;
}

void node_readahead_add(struct readahead *r, uint32_t object, struct s3_range range, bool guess)
{
	while (r->last.n <= object)
		vec_push(&r->last, 0);
	if (!guess && merge(r, object, range))
		return;
	for (int64_t at = range.at; at < range.end && r->chunks.n < READAHEAD_LIST_MAX;
	     at += READAHEAD_CHUNK) {
		*vec_more(&r->chunks) =
			(struct readahead_chunk){ { at, MIN(at + READAHEAD_CHUNK, range.end) },
			                          object,
			                          guess,
			                          .previous = r->last.v[object] };
		r->last.v[object] = r->chunks.n;
	}
}

bool node_readahead_read(struct readahead *r, uint32_t object, struct s3_range read)
{
	bool listed = false;
	for (size_t i = object < r->last.n ? r->last.v[object] : 0; i;
	     i = r->chunks.v[i - 1].previous) {
		struct readahead_chunk *c = &r->chunks.v[i - 1];
		const int64_t shared = MIN(c->range.end, read.end) - MAX(c->range.at, read.at);
		if (shared <= 0)
			continue;
		if (c->guess && c->started && !c->read)
			r->unread_guesses -= c->range.end - c->range.at;
		if (!c->guess && !c->started && shared < c->range.end - c->range.at && r->window) {
			c->started = true;
			r->start(r->arg, object, c->range);
		}
		c->read = true;
		r->read += shared;
		r->position = listed ? r->position : i;
		listed = true;
	}
	return listed;
}

void node_readahead_advance(struct readahead *r)
{
	int64_t left = MIN(r->window, READAHEAD_FIRST + 2 * r->read);
	for (size_t i = r->position; i < MIN(r->chunks.n, r->position + READAHEAD_CHUNKS); i++) {
		struct readahead_chunk *c = &r->chunks.v[i];
		const int64_t bytes = c->range.end - c->range.at;
		left -= bytes;
		if (c->started || c->read)
			continue;
		if (left < 0 || (c->guess && r->unread_guesses + bytes > r->read / 2))
			break;
		r->unread_guesses += c->guess ? bytes : 0;
		c->started = true;
		r->start(r->arg, c->object, c->range);
	}
}

void node_readahead_release(struct readahead *r)
{
	vec_free(&r->chunks);
	vec_free(&r->last);
}
