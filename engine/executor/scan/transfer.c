#include "engine/executor/scan/transfer.h"

#include <math.h>

#include "engine/executor/scan/cursor.h"
#include "engine/executor/scan/file_zones.h"
#include "lib/base/thread.h"

enum {
	SAMPLE_ROWS = 5 * SEGMENT_GROUP_ROWS,
	SAMPLE_UNITS = 32,
	MASK_ROWS_MAX = 1 << 28, /* a larger source's masks would take too much memory */
	JOIN_COST = 5,           /* of a row in a join, relative to adding a key to a filter */
	TINY_RATIO = 200, /* keys of a table so much smaller are tried even if it has no filter */
	/* Wide rows, such as those of a MERGE's target, cost so much more that a smaller ratio is enough. */
	WIDE_COLUMNS = 8,
	WIDE_RATIO = 8,
};
#define KEEPS_MOST 0.75

static void drop_empty_units(struct scan_source *s)
{
	size_t kept = 0;
	s->estimate = 0;
	for (size_t i = 0; i < s->units.n; i++) {
		s->estimate += s->units.v[i].rows;
		if (s->units.v[i].rows)
			s->units.v[kept++] = s->units.v[i];
		else
			free(s->units.v[i].mask);
	}
	s->units.n = kept;
	s->judged = s->filters.n;
}

static bool may_prune(const struct scan_source *s, uint32_t part)
{
	for (size_t i = s->judged; i < s->filters.n; i++)
		if (scan_file_may_prune(&s->parts.v[part], s->filters.v[i]))
			return true;
	return false;
}

void scan_prune(struct scan_source *s)
{
	_cleanup_(scan_cursor_freep) struct scan_cursor *c = scan_cursor_new(s);
	bool is_prunable = true;
	for (size_t i = 0; s->judged < s->filters.n && i < s->units.n; i++) {
		if (!i || s->units.v[i].part != s->units.v[i - 1].part)
			is_prunable = may_prune(s, s->units.v[i].part);
		if (!is_prunable)
			continue;
		scan_cursor_move(c, &s->units.v[i]);
		if (scan_cursor_prunes(c, s->judged))
			s->units.v[i].rows = 0;
	}
	scan_cursor_report(c);
	drop_empty_units(s);
}

/* Multiples of the golden ratio are evenly spread wherever the sample ends. */
static const struct scan_unit *sampled_unit(const struct scan_source *s, size_t i)
{
	const size_t n = s->units.n;
	return &s->units.v[n <= 5 ? i : (uint32_t)((i + 1) * 0x9e3779b9) * n >> 32];
}

int scan_estimate(struct scan_source *s, struct err *err)
{
	scan_prune(s);
	_cleanup_(scan_cursor_freep) struct scan_cursor *c = scan_cursor_new(s);
	uint64_t read = 0, in = 0, out = 0;
	size_t n = c->steps.n ? s->units.n : 0;
	for (size_t i = 0; i < n && i < SAMPLE_ROWS / SEGMENT_GROUP_ROWS; i++) {
		scan_cursor_point(c, sampled_unit(s, i));
		for (size_t k = 0; c->part->is_parquet && k < c->steps.n; k++)
			scan_cursor_expect(c, c->steps.v[k].filter);
	}
	for (size_t i = 0; i < n && i < SAMPLE_UNITS && read < SAMPLE_ROWS; i++) {
		scan_cursor_move(c, sampled_unit(s, i));
		out += scan_cursor_filter(c);
		in += c->unit->rows;
		read += c->rows;
	}
	if (in)
		s->estimate = (uint64_t)ceil((double)s->estimate * (out ? (double)out : 0.5) /
		                             (double)in);
	if (c->reader.err.code)
		*err = c->reader.err;
	return c->reader.err.code;
}

int scan_offer_keys(struct scan_source *s, size_t column, struct scan_keys *keys, uint64_t rows,
                    struct err *err)
{
	struct scan_predicate *p = scan_predicate_new(SCAN_RUNTIME, column);
	uint64_t before = s->estimate;
	p->keys = keys;
	vec_push(&s->filters, p);
	int rc = scan_estimate(s, err);
	/* A sample with few survivors says little, and then the filter is cheap. */
	if ((double)s->estimate > KEEPS_MOST * (double)before && before > s->rows / 1000) {
		scan_predicate_free(p);
		s->judged = --s->filters.n;
		s->estimate = before;
	} else if (rc == 0 && keys->bitmap.bits && s->columns.v[column].type.kind == SEGMENT_INT) {
		return keys->count == rows ? SCAN_MATCHES_ONCE : SCAN_MATCHES;
	}
	return rc;
}

struct pass {
	struct scan_source *source;
	void (*visit)(void *arg, struct scan_cursor *c);
	void *arg;
	atomic_size_t next;
	atomic_bool failed;
	struct err *err;
};

static void filter_units(void *arg, size_t thread)
{
	struct pass *x = arg;
	struct scan_source *s = x->source;
	_cleanup_(scan_cursor_freep) struct scan_cursor *c = scan_cursor_new(s);
	(void)thread;
	for (size_t i; !c->reader.err.code && !x->failed &&
	               (i = scan_cursor_take(c, &x->next)) < s->units.n;) {
		struct scan_unit *unit = &s->units.v[i];
		scan_cursor_move(c, unit);
		unit->rows = (uint32_t)scan_cursor_filter(c);
		size_t bytes = 8 * segment_words(c->rows);
		if (!unit->rows)
			continue;
		if (unit->rows < c->rows)
			unit->mask =
				memcpy(unit->mask ? unit->mask : xmalloc(bytes), c->mask, bytes);
		x->visit(x->arg, c);
	}
	scan_cursor_report(c);
	if (c->reader.err.code && !atomic_exchange(&x->failed, true))
		*x->err = c->reader.err;
}

int scan_apply_filters(struct scan_source *s, unsigned threads,
                       void (*visit)(void *arg, struct scan_cursor *c), void *arg, struct err *err)
{
	struct pass x = { .source = s, .visit = visit, .arg = arg, .err = err };
	uint64_t rows = 0;
	for (size_t i = 0; i < s->units.n; i++)
		rows += s->units.v[i].size;
	uint64_t useful = 1 + rows / (4ULL * SCAN_ROWS_PER_THREAD);
	thread_each(useful < threads ? useful : threads, threads, filter_units, &x);
	s->applied = s->filters.n;
	drop_empty_units(s);
	return x.failed ? err->code : 0;
}

struct collect {
	size_t column;
	struct scan_keys *keys;
};

static void collect_unit(void *arg, struct scan_cursor *c)
{
	const struct collect *x = arg;
	const struct segment_page *page = scan_cursor_page(c, x->column);
	if (page)
		scan_keys_add(x->keys, page, c->mask);
}

/* Applies all of the source's filters, and returns the keys of the rows that pass; NULL on failure. */
static struct scan_keys *collect_keys(struct scan_source *s, size_t column, unsigned threads,
                                      struct err *err)
{
	_cleanup_(scan_cursor_freep) struct scan_cursor *c = scan_cursor_new(s);
	int64_t min = INT64_MAX, max = INT64_MIN;
	uint64_t rows = 0;
	for (size_t i = 0; i < s->units.n; i++) {
		scan_cursor_move(c, &s->units.v[i]);
		struct segment_page_info z = scan_cursor_zone(c, column);
		min = z.nulls < c->rows && z.min < min ? z.min : min;
		max = z.nulls < c->rows && z.max > max ? z.max : max;
		rows += c->rows;
	}
	/* The estimate may be far too low, and an overfull Bloom filter passes everything. */
	struct collect x = { column, scan_keys_new(s->columns.v[column].type.kind, min, max,
		                                   s->estimate + rows / 64) };
	int rc = scan_apply_filters(s, threads, collect_unit, &x, err);
	scan_keys_finish(x.keys);
	if (rc < 0)
		scan_keys_free(TAKE_PTR(x.keys));
	return x.keys;
}

/* The share of its table that l->from keeps, apart from what l->to itself has removed from it. */
static double selectivity(const struct scan_link *links, size_t n, const struct scan_link *l)
{
	double kept =
		l->from_share * ((double)l->from->estimate + 0.01) / ((double)l->from->rows + 0.01);
	for (size_t i = 0; i < n; i++)
		if (links[i].from == l->to && links[i].to == l->from && l->from->estimate)
			kept /= 1 - links[i].dropped;
	return kept;
}

static bool pays(const struct scan_link *l, double selected)
{
	const struct scan_source *from = l->from, *to = l->to;
	if (!to->estimate || from->units.n > MASK_ROWS_MAX / SEGMENT_GROUP_ROWS ||
	    (l->used_at > 0 && selected > l->used_at / 4))
		return false;
	const uint64_t ratio = to->columns.n >= WIDE_COLUMNS ? WIDE_RATIO : TINY_RATIO;
	if (l->used_at == 0 && from->rows * ratio < to->estimate)
		return true;
	/* A row of the smaller table stays if any of its rows in the larger one does. */
	double fanout = (double)from->rows / l->from_share / ((double)to->rows / l->to_share);
	double keeps = selected >= 1 ? 1 : 1 - pow(1 - selected, fanout > 1 ? fanout : 1);
	double cost = (double)(from->estimate + from->units.n * SEGMENT_GROUP_WORDS);
	return keeps < KEEPS_MOST &&
	       (from->rows < to->rows || cost < (1 - keeps) * (double)(JOIN_COST * to->estimate));
}

int scan_transfer(struct scan_link *links, size_t n, unsigned threads, struct err *err)
{
	for (size_t round = 0; round < 2 * n; round++) {
		/* Small tables first: the large ones are then evaluated once, with all of their filters. */
		struct scan_link *best = NULL;
		for (struct scan_link *l = links; l < links + n; l++)
			if ((!best || (double)l->from->rows / l->from_share <
			                      (double)best->from->rows / best->from_share) &&
			    pays(l, selectivity(links, n, l)))
				best = l;
		if (!best)
			break;
		double before = (double)best->to->estimate;
		struct scan_keys *keys = collect_keys(best->from, best->key, threads, err);
		int match = keys ? scan_offer_keys(best->to, best->column, keys,
		                                   best->from->estimate, err)
		                 : err->code;
		if (match < 0)
			return match;
		best->match = match ? (enum scan_match)match : best->match;
		best->used_at = selectivity(links, n, best);
		best->dropped = 1 - (1 - best->dropped) *
		                            fmin(1, ((double)best->to->estimate + 0.01) / before);
	}
	return 0;
}
