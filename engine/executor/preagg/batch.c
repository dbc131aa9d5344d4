/* The inner loops: rows to slots, and values into their cells. */
#include "engine/executor/preagg/batch.h"

#include <errno.h>

#include "engine/executor/preagg/compound.h"

enum { TRIAL_GROUPS = 1 << 15, CACHED_WORDS = 1 << 16 };

SEGMENT_INLINE size_t add_classes(unsigned width, bool run, bool drops, const struct preagg_key *k,
                                  struct preagg_view v, uint16_t *restrict rows,
                                  uint32_t *restrict slots, size_t n)
{
	const int32_t *map = k->classes->map;
	uint32_t stride = (uint32_t)k->stride;
	size_t kept = 0, start = rows[0];
#pragma GCC unroll 4
	for (size_t i = 0; i < n; i++) {
		size_t row = run ? start + i : rows[i];
		int32_t class = map[preagg_code(width, v, row)];
		PREAGG_SCALAR(class);
		slots[kept] = slots[i] + (uint32_t)class * stride;
		if (drops)
			rows[kept] = (uint16_t)row;
		kept += !drops || class != PREAGG_DROPPED;
	}
	return kept;
}

/* Returns the number of rows that stay. Consecutive rows need no index. */
SEGMENT_INLINE size_t add_key(unsigned width, const struct preagg_key *k, struct preagg_view v,
                              uint16_t *restrict rows, uint32_t *restrict slots, size_t n)
{
	uint32_t stride = (uint32_t)k->stride, first = !k->nulls;
	size_t start = rows[0];
	bool run = rows[n - 1] - start == n - 1;
	if (k->classes->keeps < 1)
		return run ? add_classes(width, true, true, k, v, rows, slots, n)
		           : add_classes(width, false, true, k, v, rows, slots, n);
	if (k->classes->map)
		return run ? add_classes(width, true, false, k, v, rows, slots, n)
		           : add_classes(width, false, false, k, v, rows, slots, n);
	for (size_t i = 0; run && i < n; i++)
		slots[i] += (preagg_code(width, v, start + i) - first) * stride;
	for (size_t i = 0; !run && i < n; i++)
		slots[i] += (preagg_code(width, v, rows[i]) - first) * stride;
	return n;
}

/* A compound key gets its codes only for the rows that the other keys have kept. */
SEGMENT_INLINE struct preagg_view view_of(struct preagg_worker *w, size_t key, const uint16_t *rows,
                                          size_t n)
{
	const struct preagg_key *keys = w->preagg->keys;
	if (keys[key].is_compound)
		preagg_compound_encode(keys, &keys[key], w->views, rows, n,
		                       w->scratch + key * SEGMENT_GROUP_ROWS);
	return w->views[key];
}

/* ---- hashing ---- */

SEGMENT_INLINE size_t combine(unsigned width, const struct preagg_key *k, struct preagg_view v,
                              uint16_t *restrict rows, uint64_t *restrict combinations, size_t n)
{
	const int32_t *map = k->classes->map;
	uint64_t stride = k->stride, first = !k->nulls;
	size_t kept = 0;
	for (size_t i = 0; !map && i < n; i++)
		combinations[i] += (preagg_code(width, v, rows[i]) - first) * stride;
	for (size_t i = 0; map && i < n; i++) {
		int32_t class = map[preagg_code(width, v, rows[i])];
		combinations[kept] = combinations[i] + (uint64_t)class * stride;
		rows[kept] = rows[i];
		kept += class != PREAGG_DROPPED;
	}
	return map ? kept : n;
}

static bool run_phase(struct preagg_worker *w, enum preagg_phase phase, const uint16_t *rows,
                      size_t n)
{
	return n && preagg_program_run(&w->preagg->program, phase, w->cursor, w->views, rows, n,
	                               w->registers);
}

/* Returns the number of rows that stay. */
static size_t hash_rows(struct preagg_worker *w, uint16_t *restrict rows, size_t n)
{
	const struct preagg *p = w->preagg;
	const struct preagg_register *where = p->where == SIZE_MAX ? NULL : &w->registers[p->where];
	uint8_t added[PREAGG_BATCH];
	size_t kept = 0;
	w->rows_read += n;
	memset(w->combinations, 0, n * sizeof(*w->combinations));
	for (const size_t *key = w->order; key < w->order + w->n_order; key++) {
		const struct preagg_view v = view_of(w, *key, rows, n);
		n = SEGMENT_BY_WIDTH(v.width, combine, &p->keys[*key], v, rows, w->combinations, n);
	}
	if (!run_phase(w, PREAGG_FOR_WHERE, rows, n) || !preagg_make_room(w))
		return 0;
	const struct preagg_share share = w->share;
	for (size_t i = 0; i < n; i++) {
		uint64_t combination = w->combinations[kept] = w->combinations[i];
		size_t own = preagg_share_has(share, combination);
		rows[kept] = rows[i];
		kept += where ? own & (size_t)where->values[i] & where->valid[i] : own;
	}
	preagg_hash_add(&w->table, w->combinations, kept, w->slots, added);
	w->rows_hashed += kept;
	if (p->regrouped && w->table.n > TRIAL_GROUPS && w->table.n > w->rows_hashed / 2)
		(void)err_set(&w->cursor->reader.err, -E2BIG,
		              "its keys have too many combinations");
	return kept;
}

/* ---- measures ---- */

static size_t apply_condition(const struct preagg_register *r, uint16_t *rows, uint32_t *slots,
                              size_t n)
{
	size_t kept = 0;
	for (size_t i = 0; i < n; i++) {
		slots[kept] = slots[i];
		rows[kept] = rows[i];
		kept += (size_t)(r->values[i] & r->valid[i]);
	}
	return kept;
}

/* Numbers each row's pair of a value and a combination, and lists its slot. Returns how many rows count. */
SEGMENT_INLINE size_t list_pairs(unsigned width, const struct preagg_worker *w,
                                 const struct preagg_word *word, const uint16_t *rows, size_t n,
                                 uint64_t *restrict pairs, uint32_t *restrict slots)
{
	const struct preagg_view v = w->views[word->input];
	const struct preagg_register *r =
		word->condition == SIZE_MAX ? NULL : &w->registers[word->condition];
	uint64_t combinations = w->preagg->combinations, last = 0;
	bool hashed = w->preagg->hashed;
	size_t kept = 0;
	for (size_t i = 0; i < n; i++) {
		uint64_t code = preagg_code(width, v, rows[i]) &
		                (r ? -(uint64_t)(r->values[i] & r->valid[i]) : UINT64_MAX);
		uint64_t pair = pairs[kept] =
			code * combinations + (hashed ? w->combinations[i] : w->slots[i]);
		slots[kept] = w->slots[i];
		kept += (size_t)(code != 0) & (size_t)(pair != last);
		last = pair;
	}
	return kept;
}

static void count_distinct(struct preagg_worker *w, const struct preagg_word *word,
                           const uint16_t *rows, size_t n, uint64_t *cells)
{
	uint64_t pairs[PREAGG_BATCH];
	uint32_t slots[PREAGG_BATCH], places[PREAGG_BATCH];
	uint8_t added[PREAGG_BATCH];
	_Atomic uint64_t *seen = word->seen;
	size_t width = w->table.width, unseen = 0;
	n = SEGMENT_BY_WIDTH(w->views[word->input].width, list_pairs, w, word, rows, n, pairs,
	                     slots);
	if (n && !seen) {
		preagg_hash_add(&w->pairs[word->input], pairs, n, places, added);
		for (size_t i = 0; i < n; i++)
			cells[slots[i] * width] += added[i];
		return;
	}
	/* Without branches the cache misses overlap. Only new pairs then need an atomic update. */
	for (size_t i = 0; i < n; i++)
		added[i] = ~atomic_load_explicit(&seen[pairs[i] / 64], memory_order_relaxed) >>
		                   pairs[i] % 64 &
		           1;
	for (size_t i = 0; i < n; i++) {
		places[unseen] = (uint32_t)i;
		unseen += added[i];
	}
	for (const uint32_t *i = places; i < places + unseen; i++) {
		uint64_t bit = 1ULL << pairs[*i] % 64;
		cells[slots[*i] * width] += !(
			atomic_fetch_or_explicit(&seen[pairs[*i] / 64], bit, memory_order_relaxed) &
			bit);
	}
}

/* Rows of one cell wait for each other's stores, so adjacent sums share a loop. counts: also the rows, in the word before. */
SEGMENT_INLINE void add_numbers(bool counts, bool wide, size_t sums, const int64_t *const *values,
                                const struct preagg_worker *w, size_t n, uint64_t *restrict cells)
{
	const uint32_t *restrict slots = w->slots;
	size_t width = w->table.width;
#pragma GCC unroll 4
	for (size_t i = 0; i < n; i++) {
		uint64_t *sum = &cells[slots[i] * width];
		if (counts)
			sum[-1]++;
		if (wide)
			preagg_add_wide(sum, values[0][i]);
		for (size_t k = 0; !wide && k < sums; k++)
			sum[k] += (uint64_t)values[k][i];
	}
}

static bool counts_with_sum(const struct preagg *p)
{
	return p->words.n > 1 &&
	       (p->words.v[1].kind == PREAGG_ADDS || p->words.v[1].kind == PREAGG_ADDS_WIDE);
}

SEGMENT_INLINE int64_t or_zero(const struct preagg_register *r, size_t i)
{
	return r->values[i] & -(int64_t)r->valid[i];
}

SEGMENT_INLINE void update_sums(struct preagg_worker *w, size_t at, bool wide, size_t sums,
                                size_t n)
{
	int64_t(*restrict masked)[PREAGG_BATCH] = w->masked;
	const int64_t *values[PREAGG_FUSED_SUMS];
	for (size_t k = 0; k < sums; k++) {
		size_t step = w->preagg->words.v[at + k].input;
		bool nullable = w->preagg->program.steps[step].nullable;
		for (size_t i = 0; nullable && i < n; i++)
			masked[k][i] = or_zero(&w->registers[step], i);
		values[k] = nullable ? masked[k] : w->registers[step].values;
	}
	if (at == 1)
		add_numbers(true, wide, sums, values, w, n, w->table.cells + at);
	else
		add_numbers(false, wide, sums, values, w, n, w->table.cells + at);
}

/* counts: also the rows, in the word before. */
SEGMENT_INLINE void add_wide_values(struct preagg_worker *w, size_t at, bool counts, size_t n)
{
	const struct preagg_register *r = &w->registers[w->preagg->words.v[at].input];
	uint64_t *restrict cells = w->table.cells + at;
	const size_t width = w->table.capacity == 1 ? 0 : w->table.width;
	bool overflow = false;
	for (size_t i = 0; i < n; i++) {
		uint64_t *sum = &cells[w->slots[i] * width];
		sum[-1] += counts;
		preagg_add_wide(sum, preagg_wide_value(r, i) & -(int64_t)r->valid[i]);
		overflow |= preagg_sum_is_too_large(sum[1]);
	}
	if (overflow)
		(void)preagg_sum_overflow(&w->cursor->reader.err);
}

/* Returns how many words it has updated. */
SEGMENT_INLINE size_t update_adjacent_sums(struct preagg_worker *w, size_t at, size_t n)
{
	size_t sums = 1;
	while (sums < PREAGG_FUSED_SUMS && at + sums < w->preagg->words.n &&
	       w->preagg->words.v[at + sums].kind == PREAGG_ADDS)
		sums++;
	if (sums == PREAGG_FUSED_SUMS)
		update_sums(w, at, false, PREAGG_FUSED_SUMS, n);
	else if (sums == 2)
		update_sums(w, at, false, 2, n);
	else
		update_sums(w, at, false, 1, n);
	return sums;
}

/* With a constant width of 0 all rows have one cell, which then stays in a register. */
SEGMENT_INLINE void update_cells(struct preagg_word word, const struct preagg_register *r,
                                 const uint32_t *restrict slots, size_t n, uint64_t *restrict cells,
                                 size_t width)
{
	for (size_t i = 0; word.kind == PREAGG_COUNTS_ROWS && i < n; i++)
		cells[slots[i] * width]++;
	for (size_t i = 0; word.kind == PREAGG_COUNTS_VALUES && i < n; i++)
		cells[slots[i] * width] += r->valid[i];
	for (size_t i = 0; word.kind == PREAGG_ADDS_REALS && i < n; i++)
		preagg_add_real(&cells[slots[i] * width], preagg_real(or_zero(r, i)));
	for (size_t i = 0; word.kind == PREAGG_KEEPS_GREATEST && i < n; i++) {
		uint64_t value = ((uint64_t)r->values[i] ^ word.flip) & -(uint64_t)r->valid[i],
			 *cell = &cells[slots[i] * width];
		*cell = value > *cell ? value : *cell;
	}
}

SEGMENT_INLINE void update_total(struct preagg_worker *w, size_t at, size_t n)
{
	const struct preagg_word word = w->preagg->words.v[at];
	const struct preagg_register *r = &w->registers[word.input];
	uint64_t state = w->table.cells[at], low = 0;
	int64_t high = 0;
	update_cells(word, r, w->slots, n, &state, 0);
	for (size_t i = 0; word.kind == PREAGG_ADDS && i < n; i++)
		state += (uint64_t)or_zero(r, i);
	w->table.cells[at] = state;
	if (word.kind != PREAGG_ADDS_WIDE)
		return;
	for (size_t i = 0; i < n; i++) {
		low += (uint64_t)or_zero(r, i) & UINT32_MAX;
		high += or_zero(r, i) >> 32;
	}
	preagg_add_wide(w->table.cells + at, (__int128)high * (1LL << 32) + low);
}

SEGMENT_INLINE void update_moments(struct preagg_worker *w, size_t at, size_t n)
{
	const struct preagg_word word = w->preagg->words.v[at];
	const struct preagg_register *x = &w->registers[word.input], *y = &w->registers[word.flip];
	uint64_t *cells = w->table.cells + at;
	const size_t width = w->table.width;
	double xs[PREAGG_BATCH], ys[PREAGG_BATCH];
	for (size_t i = 0; i < n; i++) {
		xs[i] = preagg_real(x->values[i]);
		ys[i] = preagg_real(y->values[i]);
	}
	for (size_t i = 0; i < n; i++)
		if (x->valid[i] & y->valid[i])
			duck_moments_add((struct duck_moments *)&cells[w->slots[i] * width], xs[i],
			                 ys[i]);
}

SEGMENT_INLINE void update_chosen(struct preagg_worker *w, size_t at, const uint16_t *rows,
                                  size_t n)
{
	const struct preagg_word word = w->preagg->words.v[at];
	const struct preagg_register *r = &w->registers[word.input];
	const uint64_t first =
		(uint64_t)(w->cursor->unit - w->cursor->source->units.v + 1) * SEGMENT_GROUP_ROWS;
	uint64_t *cells = w->table.cells + at;
	const size_t width = w->table.width;
	for (size_t i = 0; i < n; i++)
		if (r->valid[i])
			preagg_keep_row(&cells[w->slots[i] * width],
			                (uint64_t)r->values[i] ^ word.flip, first + rows[i]);
}

SEGMENT_INLINE void update_words(struct preagg_worker *w, const uint16_t *rows, size_t n)
{
	const struct preagg *p = w->preagg;
	bool single = w->table.capacity == 1;
	for (size_t at = !single && counts_with_sum(p); at < p->words.n; at++) {
		const struct preagg_word *word = &p->words.v[at];
		if (word->kind == PREAGG_COUNTS_DISTINCT)
			count_distinct(w, word, rows, n, w->table.cells + at);
		else if (word->kind == PREAGG_ADDS_MOMENTS)
			update_moments(w, at, n);
		else if (word->kind == PREAGG_KEEPS_ROW)
			update_chosen(w, at, rows, n);
		else if (word->kind == PREAGG_KEEPS_WIDE)
			preagg_keep_wide_values(&p->program.steps[word->input],
			                        &w->registers[word->input], word->flip, w->slots, n,
			                        w->table.cells + at, p->width);
		else if (word->kind == PREAGG_ADDS_WIDE &&
		         preagg_step_is_wide(&p->program.steps[word->input]))
			add_wide_values(w, at, at == 1 && !single, n);
		else if (single)
			update_total(w, at, n);
		else if (word->kind == PREAGG_ADDS)
			at += update_adjacent_sums(w, at, n) - 1;
		else if (word->kind == PREAGG_ADDS_WIDE)
			update_sums(w, at, true, 1, n);
		else
			update_cells(*word, &w->registers[word->input], w->slots, n,
			             w->table.cells + at, p->width);
	}
}

/* A greater rank is earlier in the order. Unequal values may have one rank, so rows that tie all stay. */
static void rank_rows(struct preagg_worker *w, const uint16_t *rows, size_t n)
{
	const struct preagg *p = w->preagg;
	const struct scan_top first = p->first;
	const struct segment_page *page = scan_cursor_page(w->cursor, first.column);
	enum segment_kind kind = p->job.source->columns.v[first.column].type.kind;
	uint64_t flip = first.descending ? 1ULL << 63 : INT64_MAX;
	size_t n_words = p->words.n;
	if (!page)
		return;
	if (!page->offsets)
		scan_kernels()->gather(page, rows, n, sizeof(*w->ranks), w->ranks);
	for (size_t i = 0; page->offsets && i < n; i++)
		w->ranks[i] = (uint64_t)segment_order_key(kind, page, rows[i]);
	for (size_t i = 0; page->valid && i < n; i++)
		if (segment_is_null(page, rows[i]))
			w->ranks[i] = (first.nulls_first ? UINT64_MAX : 0) ^ flip;
	if (!w->narrows) {
		for (size_t i = 0; i < n; i++)
			preagg_add_rank(&w->table.cells[w->slots[i] * n_words], first.rows,
			                w->ranks[i] ^ flip, p->ranks_densely);
		return;
	}
	for (size_t i = 0; i < n; i++)
		if ((w->ranks[i] ^ flip) >= w->table.cells[(w->slots[i] + 1) * n_words - 1])
			segment_set_bit(w->kept, rows[i]);
}

/* ---- a batch ---- */

static bool code_conditions(struct preagg_worker *w, const uint16_t *rows, size_t n)
{
	const struct preagg *p = w->preagg;
	if (!run_phase(w, PREAGG_FOR_KEYS, rows, n))
		return false;
	for (size_t key = 0; key < p->n_keys; key++) {
		if (!preagg_key_is_computed(&p->keys[key]))
			continue;
		const struct preagg_register *r = &w->registers[p->keys[key].step];
		uint32_t *restrict codes = w->scratch + key * SEGMENT_GROUP_ROWS;
		uint32_t min = (uint32_t)p->keys[key].min, last = p->keys[key].max_code - 1;
		for (size_t i = 0; i < n; i++) { /* a damaged page may exceed its zone map */
			uint32_t distance = (uint32_t)r->values[i] - min;
			codes[rows[i]] = r->valid[i] ? (distance < last ? distance : last) + 1 : 0;
		}
	}
	return true;
}

static void discard_unselected(struct preagg_worker *w, size_t first, size_t n)
{
	for (size_t at = 0; at < n; at += 64)
		for (uint64_t gaps = ~w->cursor->mask[(first + at) / 64]; gaps; gaps &= gaps - 1)
			w->slots[at + (size_t)__builtin_ctzll(gaps)] =
				(uint32_t)w->preagg->combinations;
}

/* Returns the number of rows that stay. */
SEGMENT_INLINE size_t place_rows(struct preagg_worker *w, uint16_t *rows, size_t n)
{
	const struct preagg *p = w->preagg;
	memset(w->slots, 0, n * sizeof(*w->slots));
	for (size_t i = 0; n && i < w->n_order; i++) {
		size_t key = w->order[i];
		const struct preagg_view v = view_of(w, key, rows, n);
		n = SEGMENT_BY_WIDTH(v.width, add_key, &p->keys[key], v, rows, w->slots, n);
	}
	if (w->takes_all)
		discard_unselected(w, rows[0], n);
	if (p->width * p->combinations > CACHED_WORDS)
		for (size_t i = 0; i < n; i++)
			__builtin_prefetch(&w->table.cells[w->slots[i] * p->width], 1, 2);
	if (p->where == SIZE_MAX)
		return n;
	return run_phase(w, PREAGG_FOR_WHERE, rows, n)
	               ? apply_condition(&w->registers[p->where], rows, w->slots, n)
	               : 0;
}

SEGMENT_INLINE void add_batch(struct preagg_worker *w, uint16_t *rows, size_t n)
{
	if (!code_conditions(w, rows, n))
		return;
	n = w->preagg->hashed ? hash_rows(w, rows, n) : place_rows(w, rows, n);
	if (w->preagg->keeps_passing)
		for (size_t i = 0; i < n; i++)
			segment_set_bit(w->kept, rows[i]);
	else if (n && w->preagg->first.rows)
		rank_rows(w, rows, n);
	else if (run_phase(w, PREAGG_FOR_MEASURES, rows, n))
		update_words(w, rows, n);
}

SEGMENT_INLINE void add_batches(struct preagg_worker *w, size_t n)
{
	for (size_t at = 0; at < n && !w->cursor->reader.err.code; at += PREAGG_BATCH)
		add_batch(w, w->rows + at, n - at < PREAGG_BATCH ? n - at : PREAGG_BATCH);
}

static void add_portably(struct preagg_worker *w, size_t n)
{
	add_batches(w, n);
}

PREAGG_FAST static void add_fast(struct preagg_worker *w, size_t n)
{
	add_batches(w, n);
}

void preagg_add_rows(struct preagg_worker *w, size_t n)
{
	(scan_kernels() == &scan_kernels_portable ? add_portably : add_fast)(w, n);
}
