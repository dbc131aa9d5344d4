#include "engine/executor/scan/top.h"

#include <pthread.h>
#include <sys/param.h>

enum { BATCH_SHARE = 2 }; /* of the row groups before it */

/* A rank is an order key turned so that smaller is better. Unequal values may tie, so ties are always returned. */
struct scan_ranking {
	struct scan_top top;
	struct ranked {
		int64_t best;
		const struct scan_unit *unit;
	} *units;
	struct scan_unit *order; /* copies of those */
	pthread_mutex_t lock;
	int64_t *heap; /* the best ranks so far, with the worst of them on top */
	_Atomic int64_t bound;
};

static int by_position(const void *left, const void *right)
{
	const struct ranked *a = left, *b = right;
	return (a->unit > b->unit) - (a->unit < b->unit);
}

static int by_rank(const void *left, const void *right)
{
	const struct ranked *a = left, *b = right;
	return a->best != b->best ? (a->best > b->best) - (a->best < b->best) : by_position(a, b);
}

/* A selective filter makes the scan long, and jumps decode pages and dictionaries again. So growing batches are read in file order. */
static void order_units(struct scan_ranking *r, size_t n)
{
	qsort(r->units, n, sizeof(*r->units), by_rank);
	for (size_t at = 0, batch; at < n; at += batch) {
		batch = MIN(1 + at / BATCH_SHARE, n - at);
		qsort(r->units + at, batch, sizeof(*r->units), by_position);
	}
	r->order = xcalloc(n + 1, sizeof(*r->order));
	for (size_t i = 0; i < n; i++)
		r->order[i] = *r->units[i].unit;
}

struct scan_ranking *scan_ranking_new(struct scan_source *s)
{
	_cleanup_(scan_cursor_freep) struct scan_cursor *c = scan_cursor_new(s);
	struct scan_ranking *r = xmalloc(sizeof(*r));
	*r = (struct scan_ranking){ .top = s->top,
		                    .units = xcalloc(s->units.n + 1, sizeof(*r->units)),
		                    .lock = PTHREAD_MUTEX_INITIALIZER,
		                    .heap = xcalloc(s->top.rows, sizeof(*r->heap)),
		                    .bound = INT64_MAX };
	for (size_t i = 0; i < s->top.rows; i++)
		r->heap[i] = INT64_MAX;
	for (size_t i = 0; i < s->units.n; i++) {
		scan_cursor_move(c, &s->units.v[i]);
		struct segment_page_info z = scan_cursor_zone(c, s->top.column);
		r->units[i] = (struct ranked){ z.nulls && s->top.nulls_first ? INT64_MIN
			                       : s->top.descending           ? ~z.max
			                                                     : z.min,
			                       c->unit };
	}
	order_units(r, s->units.n);
	return r;
}

void scan_ranking_free(struct scan_ranking *r)
{
	if (!r)
		return;
	free(r->units);
	free(r->order);
	free(r->heap);
	free(r);
}

static void replace_worst(struct scan_ranking *r, int64_t rank)
{
	size_t at = 0;
	for (size_t child; (child = 2 * at + 1) < r->top.rows; at = child) {
		child += child + 1 < r->top.rows && r->heap[child + 1] > r->heap[child];
		if (r->heap[child] <= rank)
			break;
		r->heap[at] = r->heap[child];
	}
	r->heap[at] = rank;
}

SEGMENT_INLINE int64_t rank_of(const struct scan_top *top, enum segment_kind kind,
                               const struct segment_page *p, size_t row)
{
	if (segment_is_null(p, row))
		return top->nulls_first ? INT64_MIN : INT64_MAX;
	return segment_order_key(kind, p, row) ^ -(int64_t)top->descending;
}

static void drop_worse(const struct scan_ranking *r, enum segment_kind kind,
                       const struct segment_page *p, uint64_t *mask)
{
	int64_t bound = r->bound;
	SCAN_EACH(row, mask, segment_words(p->rows))
		mask[row / 64] ^= (uint64_t)(rank_of(&r->top, kind, p, row) > bound) << (row % 64);
}

size_t scan_ranking_filter(struct scan_ranking *r, struct scan_cursor *c, size_t i)
{
	c->order = r->order;
	scan_cursor_move(c, &r->order[i]);
	if (r->units[i].best > r->bound) {
		c->counters[SCAN_ROWS_TOP] += c->unit->rows;
		return 0;
	}
	size_t n = scan_cursor_filter(c);
	enum segment_kind kind = c->source->columns.v[r->top.column].type.kind;
	const struct segment_page *p = n ? scan_cursor_page(c, r->top.column) : NULL;
	if (!p)
		return 0;
	drop_worse(r, kind, p, c->mask);
	uint64_t certain[SEGMENT_GROUP_WORDS];
	memcpy(certain, c->mask, sizeof(certain));
	for (size_t k = 0; k < c->source->certain.n; k++)
		scan_predicate_apply(c->source->certain.v[k], c, certain);
	pthread_mutex_lock(&r->lock);
	SCAN_EACH(row, certain, segment_words(c->rows))
		if (rank_of(&r->top, kind, p, row) < r->heap[0])
			replace_worst(r, rank_of(&r->top, kind, p, row));
	r->bound = r->heap[0] == -1 ? 0 : r->heap[0]; /* the keys of -0.0 and 0.0, which tie */
	pthread_mutex_unlock(&r->lock);
	drop_worse(r, kind, p, c->mask);
	size_t left = scan_kernels()->count(c->mask, segment_words(c->rows));
	c->counters[SCAN_ROWS_TOP] += n - left;
	return left;
}
