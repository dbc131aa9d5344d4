/* Passes over the row groups on several threads, and the merging of their cells. */
#include <errno.h>

#include "engine/executor/preagg/batch.h"
#include "engine/executor/scan/transfer.h"
#include "lib/base/thread.h"

enum { WATCHED_SLOTS_MAX = 1024, ROWS_PER_GAP = 4 };
enum { ROWS_PER_BYTE_TEST = 64, ROWS_PER_WIDE_TEST = 6 }; /* for each selected row, at most */

struct pass {
	struct preagg *preagg;
	size_t threads;
	bool narrows;
	atomic_size_t next;
	atomic_bool ended, failed;
	struct err *err;
};

static void order_keys(struct preagg_worker *w)
{
	const struct preagg_key *keys = w->preagg->keys;
	for (size_t i = 0; i < w->preagg->n_groups; i++) {
		if (keys[i].is_compound ||
		    (keys[i].classes->keeps == 1 && (keys[i].classes->n == 1 || keys[i].compound)))
			continue;
		size_t at = w->n_order++;
		for (; at > 0 && keys[w->order[at - 1]].classes->keeps > keys[i].classes->keeps;
		     at--)
			w->order[at] = w->order[at - 1];
		w->order[at] = i;
	}
	for (size_t i = 0; i < w->preagg->n_groups; i++)
		if (keys[i].is_compound) /* it may read an earlier one */
			w->order[w->n_order++] = i;
}

static bool zone_answers(const struct preagg_word *w, struct segment_page_info z)
{
	return !z.unknown && (!z.inexact || (w->kind == PREAGG_COUNTS_VALUES && !z.nulls));
}

/* Whether zone maps have the measures of a row group whose rows all pass. */
static bool needs_only_zones(const struct preagg *p, const struct scan_cursor *c)
{
	bool all = !p->n_keys && !p->first.rows && !p->hashed && p->where == SIZE_MAX;
	for (const struct preagg_word *w = p->words.v + 1; all && w < p->words.v + p->words.n; w++)
		all = (w->kind == PREAGG_COUNTS_VALUES || w->kind == PREAGG_KEEPS_GREATEST) &&
		      preagg_step_is_stored(&p->program.steps[w->input]) &&
		      zone_answers(w, scan_cursor_zone(c, p->program.steps[w->input].column));
	return all;
}

static void add_zones(const struct preagg *p, const struct scan_cursor *c, uint64_t *cell)
{
	cell[0] += c->unit->rows;
	for (size_t i = 1; i < p->words.n; i++) {
		const struct preagg_word *word = &p->words.v[i];
		struct segment_page_info z =
			scan_cursor_zone(c, p->program.steps[word->input].column);
		uint64_t value = (uint64_t)(word->flip == INT64_MAX ? z.min : z.max) ^ word->flip;
		if (word->kind == PREAGG_COUNTS_VALUES)
			cell[i] += c->rows - z.nulls;
		else if (z.nulls < c->rows && value > cell[i])
			cell[i] = value;
	}
}

/* Consecutive rows are read much faster than listed ones, so a few deleted or filtered ones are better taken along. */
static bool may_take_all(const struct preagg *p, size_t selected, size_t rows)
{
	bool may = selected > rows - rows / ROWS_PER_GAP && !p->hashed && !p->first.rows &&
	           p->combinations > 1 && p->n_keys == p->n_groups && !p->unnested;
	for (size_t i = 0; may && i < p->n_groups; i++)
		may = p->keys[i].classes->keeps == 1 && !p->keys[i].by_row;
	return may;
}

/* One pass for each position in the arrays, over the rows that are long enough. */
static void add_elements(struct preagg_worker *w, size_t n)
{
	const size_t key = (size_t)(w->preagg->unnested - w->preagg->keys);
	uint32_t *scratch = w->scratch + key * SEGMENT_GROUP_ROWS;
	uint16_t rows[SEGMENT_GROUP_ROWS];
	memcpy(rows, w->rows, n * sizeof(*rows));
	for (uint32_t position = 0; n && !w->cursor->reader.err.code; position++) {
		n = preagg_key_element(w->views[key], position, rows, n, scratch);
		memcpy(w->rows, rows, n * sizeof(*rows));
		preagg_add_rows(w, n);
	}
}

static bool view_key(struct preagg_worker *w, size_t key, const uint16_t *rows, size_t n)
{
	return w->views[key].block ||
	       preagg_key_view_zone(&w->preagg->keys[key], w->cursor, &w->views[key]) ||
	       preagg_key_view(&w->preagg->keys[key], w->cursor, rows, n,
	                       w->scratch + key * SEGMENT_GROUP_ROWS, &w->views[key]);
}

/* Tests the keys that keep few codes on whole pages, so that only the rows that pass are listed. One-byte codes are tested several
 * times faster, and go first. Once few rows are left, the batches drop the rest more cheaply. Returns the number of rows. */
static size_t filter_keys(struct preagg_worker *w, size_t n)
{
	struct scan_cursor *c = w->cursor;
	for (int wide = 0; wide <= 1; wide++) {
		const size_t few = c->rows / (wide ? ROWS_PER_WIDE_TEST : ROWS_PER_BYTE_TEST);
		for (const size_t *key = w->order; n > few && key < w->order + w->n_order; key++) {
			const struct preagg_key *k = &w->preagg->keys[*key];
			if (!k->classes->kept || (k->classes->max_code > UINT8_MAX) != wide)
				continue;
			if (!view_key(w, *key, NULL, 0))
				return 0;
			preagg_key_filter(k, w->views[*key], c);
			const size_t left = scan_kernels()->count(c->mask, segment_words(c->rows));
			c->counters[SCAN_ROWS_RUNTIME] += n - left;
			n = left;
		}
	}
	return n;
}

static void add_unit(struct preagg_worker *w)
{
	struct preagg *p = w->preagg;
	struct scan_cursor *c = w->cursor;
	if (needs_only_zones(p, c) && (c->unit->rows == c->rows || p->words.n == 1)) {
		add_zones(p, c, w->table.cells);
		return;
	}
	size_t n = filter_keys(w, scan_cursor_filter(c));
	w->takes_all = may_take_all(p, n, c->rows);
	uint64_t all[SEGMENT_GROUP_WORDS];
	if (w->takes_all)
		scan_mask_fill(all, c->rows);
	n = scan_kernels()->select(w->takes_all ? all : c->mask, n ? segment_words(c->rows) : 0,
	                           w->rows);
	for (size_t key = 0; n && key < p->n_keys; key++)
		n = view_key(w, key, w->rows, n) ? n : 0;
	(p->unnested ? add_elements : preagg_add_rows)(w, n);
	for (size_t key = 0; key < p->n_keys; key++)
		scan_cache_release(TAKE_PTR(w->views[key].block));
}

/* Without measures only the combinations are wanted, and no further row adds one. */
static bool has_seen_all(const struct preagg_worker *w)
{
	const struct preagg *p = w->preagg;
	bool all = !p->measures.n && !p->first.rows && !p->hashed &&
	           p->combinations <= WATCHED_SLOTS_MAX;
	for (size_t i = 0; all && i < p->combinations; i++)
		all = w->table.cells[i];
	return all;
}

static void keep_rows(struct preagg_worker *w, struct scan_unit *unit)
{
	size_t words = segment_words(unit->size), left = scan_kernels()->count(w->kept, words);
	w->cursor->source->counters[SCAN_ROWS_TOP] += unit->rows - left;
	unit->rows = (uint32_t)left;
	unit->mask = memcpy(unit->mask ? unit->mask : xmalloc(8 * words), w->kept, 8 * words);
	memset(w->kept, 0, sizeof(w->kept));
}

static void read_units(struct pass *x, struct preagg_worker *w)
{
	const struct preagg *p = x->preagg;
	struct scan_source *s = p->job.source;
	struct scan_cursor *c = w->cursor;
	for (size_t own = 0, i;
	     !x->ended && (i = p->hashed ? own++ : scan_cursor_take(c, &x->next)) < s->units.n;) {
		if (!w->table.cells && !p->hashed) {
			w->table.capacity = p->combinations;
			w->table.cells = preagg_words_new((p->combinations + 1) * p->width);
		}
		if (p->keeps_passing && !x->narrows) /* It has no ranks to find. */
			return;
		scan_source_advance(s);
		scan_cursor_move(c, &s->units.v[i]);
		add_unit(w);
		if (x->narrows)
			keep_rows(w, &s->units.v[i]);
		if (c->reader.err.code || has_seen_all(w))
			x->ended = true;
	}
}

static void add_units(void *arg, size_t thread)
{
	struct pass *x = arg;
	struct preagg *p = x->preagg;
	struct scan_source *s = p->job.source;
	_cleanup_(scan_cursor_freep) struct scan_cursor *c = scan_cursor_new(s);
	autofree struct preagg_register *registers = preagg_registers_new(&p->program);
	autofree uint32_t *scratch =
		xmalloc((p->n_keys * SEGMENT_GROUP_ROWS + 1) * sizeof(*scratch));
	struct preagg_worker w = { .preagg = p,
		                   .thread = thread,
		                   .threads = x->threads,
		                   .narrows = x->narrows,
		                   .cursor = c,
		                   .registers = registers,
		                   .scratch = scratch,
		                   .table = p->tables.v[x->narrows ? 0 : thread] };
	order_keys(&w);
	if (p->hashed)
		preagg_first_pass(&w);
	do
		read_units(x, &w);
	while (p->hashed && !x->ended && preagg_next_pass(&w));
	if (!x->narrows)
		p->tables.v[thread] = w.table;
	if (!x->narrows && !p->hashed) /* the others read rows more than once */
		s->counters[SCAN_ROWS_RUNTIME] += c->counters[SCAN_ROWS_RUNTIME];
	for (size_t i = 0; i < p->n_keys; i++) {
		free(w.pairs[i].cells);
		preagg_unreserve(p, w.pairs[i].capacity * sizeof(uint64_t));
	}
	if (c->reader.err.code && !atomic_exchange(&x->failed, true))
		*x->err = c->reader.err;
}

/* Returns whether a sum overflowed. */
static bool merge_cell(const struct preagg *p, uint64_t *to, const uint64_t *from)
{
	bool overflow = false;
	for (size_t i = 0; i < p->words.n; i++) {
		double real;
		memcpy(&real, &from[i], sizeof(real));
		if (p->words.v[i].kind == PREAGG_ADDS_REALS)
			preagg_add_real(&to[i], real);
		else if (p->words.v[i].kind == PREAGG_ADDS_WIDE)
			preagg_add_wide(&to[i], from[i]);
		else if (p->words.v[i].kind == PREAGG_KEEPS_WIDE)
			preagg_keep_wide(&to[i], from[i], from[i + 1]);
		else if (p->words.v[i].kind == PREAGG_RANKS)
			preagg_add_rank(to, p->words.n, from[i], p->ranks_densely);
		else if (p->words.v[i].kind == PREAGG_KEEPS_GREATEST)
			to[i] = from[i] > to[i] ? from[i] : to[i];
		else if (p->words.v[i].kind == PREAGG_ADDS_MOMENTS)
			duck_moments_merge((struct duck_moments *)&to[i],
			                   (const struct duck_moments *)&from[i]);
		else if (p->words.v[i].kind == PREAGG_KEEPS_ROW)
			preagg_keep_row(&to[i], from[i], from[i + 1]);
		else if (p->words.v[i].kind != PREAGG_CONTINUES)
			overflow |= __builtin_add_overflow((int64_t)to[i], (int64_t)from[i],
			                                   (int64_t *)&to[i]);
		overflow |= p->words.v[i].kind == PREAGG_CARRIES && preagg_sum_is_too_large(to[i]);
	}
	return overflow;
}

/* Adds the cells of each class that is a list to those of its members. Returns whether a sum overflowed. */
static bool spread_lists(const struct preagg *p, const struct preagg_key *k)
{
	bool overflow = false;
	for (size_t slot = 0; k->classes->lists && slot < p->tables.v->capacity; slot++) {
		uint64_t *cell = p->tables.v->cells + slot * p->words.n;
		size_t class = *cell ? slot / k->stride % k->classes->n : 0;
		if (class < k->classes->tuples->n)
			continue;
		const struct str list = preagg_values_get(
			k->classes->lists, (uint32_t)class - k->classes->tuples->n + 1);
		for (size_t at = 0; at < list.len; at += sizeof(uint32_t)) {
			uint32_t member;
			memcpy(&member, list.p + at, sizeof(member));
			overflow |= merge_cell(p, cell - (class - member) * k->stride * p->words.n,
			                       cell);
		}
		memset(cell, 0, p->words.n * sizeof(*cell));
	}
	return overflow;
}

int preagg_fill_cells(struct preagg *p, unsigned threads, struct err *err)
{
	struct pass x = { .preagg = p, .threads = threads, .err = err };
	bool overflow = false;
	while (p->tables.n < threads)
		vec_push(&p->tables, (struct preagg_hash){ .width = p->width });
	thread_each(threads, threads, add_units, &x);
	p->ended_early = x.ended && !x.failed;
	while (!p->hashed && p->tables.n > 1) {
		struct preagg_hash *all = p->tables.v, *own = &p->tables.v[--p->tables.n];
		if (!all->cells) {
			*all = *own;
			continue;
		}
		for (size_t at = 0; at < own->capacity * p->width; at += p->width)
			overflow |=
				own->cells[at] && merge_cell(p, all->cells + at, own->cells + at);
		free(own->cells);
	}
	for (size_t i = 0; !x.failed && i < p->n_groups; i++)
		overflow |= spread_lists(p, &p->keys[i]);
	return x.failed ? err->code : overflow ? preagg_sum_overflow(err) : 0;
}

int preagg_narrow(struct preagg *p, struct err *err)
{
	struct pass x = { .preagg = p, .narrows = true, .err = err };
	uint64_t useful = 1 + p->job.source->estimate / (4ULL * SCAN_ROWS_PER_THREAD);
	thread_each(useful < p->job.threads ? useful : p->job.threads, p->job.threads, add_units,
	            &x);
	scan_prune(p->job.source);
	return x.failed ? err->code : 0;
}
