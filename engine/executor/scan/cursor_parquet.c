/* What a cursor does for Parquet files: runs of adjacent row groups, page indexes, Bloom filters and read-ahead. */
#include "engine/executor/scan/bloom.h"
#include "engine/executor/scan/cursor.h"
#include "engine/executor/scan/parquet_priv.h"

enum { AHEAD_MIN = 2, AHEAD_GROWTH = 4, AHEAD_MAX = 256 }; /* spans */
enum { AHEAD_UNITS = 16384, BLOOM_PROBES_MAX = 256 };

struct scan_ahead {        /* the last announcement for a column */
	size_t first, end; /* units */
	unsigned spans;
	bool foreseen; /* the span that was read then */
};

/* False: the part's file is no Parquet, or does not store the column. */
static bool address_of(const struct scan_source *s, const struct scan_unit *u, size_t column,
                       struct scan_address *ret)
{
	const struct scan_part *part = &s->parts.v[u->part];
	const struct scan_origin *o = &part->map[column];
	*ret = (struct scan_address){ part->file, (uint32_t)o->column, u->group,
		                      o->kind == SCAN_PATH ? s->columns.v[column].path : NULL };
	return part->is_parquet && o->column >= 0;
}

static const struct scan_unit *units_of(const struct scan_cursor *c)
{
	return c->order ? c->order : c->source->units.v;
}

/* The first later unit that is not further on in the same extent. */
static size_t extent_end(const struct scan_cursor *c, size_t unit)
{
	const struct scan_source *s = c->source;
	const struct scan_unit *units = units_of(c), *u = &units[unit];
	const struct scan_part *part = &s->parts.v[u->part];
	if (!part->is_parquet)
		return unit + 1;
	const struct scan_extent *e =
		scan_extent_of((struct scan_address){ .file = part->file, .group = u->group });
	while (unit < s->units.n && units[unit].part == u->part && units[unit].group >= u->group &&
	       units[unit].group < e->first + e->n)
		unit++;
	return unit;
}

size_t scan_cursor_take(struct scan_cursor *c, atomic_size_t *next)
{
	const struct scan_source *s = c->source;
	if (c->run < c->run_end)
		return c->run++;
	if (!c->reader.parquet)
		return (*next)++;
	c->run = *next;
	do {
		if (c->run >= s->units.n)
			return c->run_end = c->run;
		/* Runs shrink toward the end, so that the threads finish together. */
		const size_t share = 1 + (s->units.n - c->run) / (2 * (size_t)s->cursors),
			     end = extent_end(c, c->run);
		c->run_end = MIN(c->run + share, end);
	} while (!atomic_compare_exchange_weak(next, &c->run, c->run_end));
	return c->run++;
}

struct segment_page_info scan_parquet_part_zone(const struct scan_source *s,
                                                const struct scan_unit *u, size_t column)
{
	const struct scan_part *part = &s->parts.v[u->part];
	struct scan_origin o = part->map[column];
	struct scan_address a;
	uint32_t at = 0;
	const bool stored = address_of(s, u, column, &a);
	if (stored && !a.path) {
		const struct segment_page_info z = scan_parquet_zone(a);
		if (o.kind == SCAN_STORED)
			return z;
		const struct segment one = { .n_groups = 1, .group_rows = &u->size, .pages = &z };
		o.column = 0;
		return scan_origin_zone(&o, s->columns.v[column].type.kind, &one, 0);
	}
	const struct segment *cached = stored ? scan_parquet_cached(a, &at) : NULL;
	return cached ? scan_path_zone(a.path, cached, 0, at)
	              : scan_part_pages(part, column).zones[u->group];
}

static bool needs_page(const struct scan_cursor *c, const struct scan_predicate *p,
                       struct scan_address *ret)
{
	return p->op != SCAN_AND && p->op != SCAN_OR && !c->reader.err.code &&
	       address_of(c->source, c->unit, p->column, ret) &&
	       scan_predicate_classify(p, c) == SCAN_SOME_ROWS;
}

/* The depth of a predicate is limited where it is built. */
void scan_cursor_refine(struct scan_cursor *c, const struct scan_predicate *p)
{
	struct scan_address a;
	for (size_t i = 0; i < p->children.n; i++)
		scan_cursor_refine(c, p->children.v[i]);
	if (needs_page(c, p, &a) && scan_parquet_refine(a, &c->reader.err) < 0)
		scan_reader_blame(&c->reader, a.file);
}

bool scan_cursor_may_have(struct scan_cursor *c, const struct scan_predicate *p)
{
	const size_t n = scan_predicate_probes(p);
	struct scan_address a;
	if (!n || n > BLOOM_PROBES_MAX || c->part->map[p->column].kind != SCAN_STORED ||
	    !needs_page(c, p, &a))
		return true;
	const int rc = scan_parquet_may_have(a, p, &c->reader.err);
	if (rc < 0)
		scan_reader_blame(&c->reader, a.file);
	return rc != 0;
}

static bool is_pruned(struct scan_cursor *c, const struct scan_unit *u)
{
	const struct scan_unit *own = c->unit;
	bool pruned = false;
	scan_cursor_point(c, u);
	for (size_t i = c->source->judged; !pruned && i < c->source->filters.n; i++)
		pruned = scan_predicate_classify(c->source->filters.v[i], c) == SCAN_NO_ROW;
	for (size_t i = 0; !pruned && i < c->steps.n; i++)
		pruned = !scan_bloom_may_match(c->steps.v[i].filter, c);
	scan_cursor_point(c, own);
	return pruned;
}

/* False: another thread of the scan has done it. */
static bool announce(const struct scan_source *s, struct scan_address a, bool with_indexes)
{
	const bool first = scan_parquet_claim(a, segment_hash_bytes(str_of(s->token)));
	if (first)
		scan_parquet_announce(a, with_indexes);
	return first;
}

/* Pages in memory need no download, even if there is no cached column. */
static bool is_in_memory(const struct scan_source *s, const struct scan_unit *u, size_t column)
{
	const struct scan_pages slots = scan_part_pages(&s->parts.v[u->part], column);
	struct scan_block *block = scan_cache_get(&slots.codes[u->group]);
	block = block ? block : scan_cache_get(&slots.pages[u->group]);
	const bool found = block != NULL;
	scan_cache_release(block);
	return found;
}

void scan_cursor_expect(struct scan_cursor *c, const struct scan_predicate *p)
{
	struct scan_address a;
	for (size_t i = 0; i < p->children.n; i++)
		scan_cursor_expect(c, p->children.v[i]);
	if (needs_page(c, p, &a) && !is_in_memory(c->source, c->unit, p->column))
		(void)announce(c->source, a, true);
}

/* The distance grows while the announced spans are read, so a LIMIT or a selective filter downloads little in vain. */
void scan_cursor_read_ahead(struct scan_cursor *c, size_t column)
{
	const struct scan_source *s = c->source;
	const struct scan_unit *units = units_of(c);
	const size_t first = (size_t)(c->unit - units), end = MIN(first + AHEAD_UNITS, s->units.n);
	struct scan_address a;
	if (!address_of(s, c->unit, column, &a))
		return;
	c->ahead = c->ahead ? c->ahead : xcalloc(s->columns.n, sizeof(*c->ahead));
	struct scan_ahead *h = &c->ahead[column];
	const bool covered = first >= h->first && first < h->end,
		   foreseen = covered || !announce(s, a, false);
	for (size_t i = 0; c->passed && !foreseen && i < s->columns.n; i++)
		if (address_of(s, c->unit, i, &a) && !is_in_memory(s, c->unit, i))
			(void)announce(s, a, false);
	/* One jump may only be the start of the next run. */
	h->spans = (foreseen || h->foreseen) && h->spans ? MIN(h->spans * AHEAD_GROWTH, AHEAD_MAX)
	                                                 : AHEAD_MIN;
	size_t i = scan_source_span_end(s, units, first);
	for (unsigned left = h->spans; left && i < end;) {
		const struct scan_unit *u = &units[i];
		if (!address_of(s, u, column, &a) || is_pruned(c, u)) {
			i++;
			continue;
		}
		if ((!covered || i >= h->end) && !is_in_memory(s, u, column))
			(void)announce(s, a, !c->passed);
		i = scan_source_span_end(s, units, i);
		left--;
	}
	h->foreseen = foreseen;
	h->first = first;
	h->end = i;
}
