/* Turns the rows of a compound key's lookup into its components' classes, and into a table of cells. */
#include <errno.h>
#include <sys/param.h>

#include "engine/executor/preagg/index_priv.h"

/* An array of so many cells stays in the processor's cache, or is no larger than a hash table. */
enum { FEW_CELLS = 1 << 19, CELLS_PER_ENTRY = 16 };

static struct preagg_component *period_of(struct preagg_index *x)
{
	return &x->components[x->n_equalities];
}

static int by_value(const void *a, const void *b)
{
	const int64_t x = *(const int64_t *)a, y = *(const int64_t *)b;
	return (x > y) - (x < y);
}

static void add_cut(struct preagg_component *period, struct preagg_values *seen, int64_t cut)
{
	const struct str bytes = { (const char *)&cut, sizeof(cut) };
	if (preagg_values_add(seen, bytes, segment_hash_bytes(bytes)) > period->cuts.n)
		vec_push(&period->cuts, cut);
}

/* Changes before the least value tell nothing apart, so a long history adds no classes. */
static void classify_period(struct preagg_index *x)
{
	struct preagg_component *period = period_of(x);
	_cleanup_(preagg_values_freep) struct preagg_values *seen =
		preagg_values_new(2 * (size_t)PREAGG_CODES_USUAL);
	for (size_t i = 0; i < x->entries.n; i++) {
		if (x->entries.v[i].first > x->least)
			add_cut(period, seen, x->entries.v[i].first);
		if (x->entries.v[i].last < INT64_MAX)
			add_cut(period, seen, x->entries.v[i].last + 1);
	}
	if (period->cuts.n)
		qsort(period->cuts.v, period->cuts.n, sizeof(*period->cuts.v), by_value);
	period->n_classes = (uint32_t)period->cuts.n + 2;
	for (size_t i = 0; i < x->entries.n; i++) {
		struct preagg_entry *e = &x->entries.v[i];
		e->first = e->is_unbounded ? 0 : preagg_period_class(period, e->first);
		e->last = preagg_period_class(period, e->last);
		e->is_unbounded = false;
	}
}

static size_t digit_of(const struct preagg_index *x, const struct preagg_entry *e, size_t component)
{
	return component < x->n_equalities ? e->ids[component] : (size_t)e->first;
}

/* A stable counting sort. */
static void sort_by(struct preagg_index *x, size_t component)
{
	const size_t n = x->entries.n, digits = x->components[component].n_classes;
	if (digits == 1)
		return;
	autofree struct preagg_entry *from = x->entries.v;
	autofree uint32_t *starts = xcalloc(digits + 1, sizeof(*starts));
	x->entries.cap = n + 1;
	x->entries.v = xreallocarray(NULL, n + 1, sizeof(*from));
	for (size_t i = 0; i < n; i++)
		starts[digit_of(x, &from[i], component) + 1]++;
	for (size_t i = 0; i < digits; i++)
		starts[i + 1] += starts[i];
	for (size_t i = 0; i < n; i++)
		x->entries.v[starts[digit_of(x, &from[i], component)]++] = from[i];
}

static bool has_same_ids(const struct preagg_entry *a, const struct preagg_entry *b)
{
	return memcmp(a->ids, b->ids, sizeof(a->ids)) == 0;
}

/* Returns how many of the n entries have the ids of the first. */
static size_t run_length(const struct preagg_entry *entries, size_t n)
{
	size_t length = 1;
	while (length < n && has_same_ids(entries, &entries[length]))
		length++;
	return length;
}

/* Merges the entries of equal codes that touch or overlap. */
static void coalesce(struct preagg_index *x)
{
	size_t kept = 0;
	for (size_t i = 0; i < x->entries.n; i++) {
		const struct preagg_entry *e = &x->entries.v[i];
		struct preagg_entry *before = kept ? &x->entries.v[kept - 1] : NULL;
		if (before && before->code == e->code && e->first <= before->last + 1 &&
		    has_same_ids(before, e))
			before->last = MAX(before->last, e->last);
		else
			x->entries.v[kept++] = *e;
	}
	x->entries.n = kept;
}

struct sweep {
	struct preagg_index *index;
	preagg_unite_fn unite;
	void *arg;
	uint32_t *codes; /* This array has room for all entries. */
};

/* Adds an entry for each stretch that the same entries of a run cover. Those are kept at the start of the run. */
static int sweep_run(const struct sweep *s, struct preagg_entry *run, size_t n, struct err *err)
{
	struct preagg_entry stretch = run[0];
	for (size_t next = 0, open = 0; open || next < n;) {
		stretch.first = open ? stretch.last + 1 : run[next].first;
		while (next < n && run[next].first == stretch.first)
			run[open++] = run[next++];
		stretch.last = next < n ? run[next].first - 1 : INT64_MAX;
		for (size_t i = 0; i < open; i++) {
			stretch.last = MIN(stretch.last, run[i].last);
			s->codes[i] = run[i].code;
		}
		const int code = open > 1 ? s->unite(s->arg, s->codes, open, err) : (int)run->code;
		if (code < 0)
			return code;
		stretch.code = (uint32_t)code;
		vec_push(&s->index->entries, stretch);
		for (size_t i = open; i-- > 0;)
			if (run[i].last == stretch.last)
				run[i] = run[--open];
	}
	return 0;
}

int preagg_index_separate(struct preagg_index *x, preagg_unite_fn unite, void *arg, struct err *err)
{
	for (size_t i = 0; i < x->n_equalities; i++)
		x->components[i].n_classes = x->components[i].values->n + 1;
	period_of(x)->n_classes = 1;
	if (x->has_period)
		classify_period(x);
	for (size_t i = x->n_equalities + 1; i-- > 0;)
		sort_by(x, i);
	const size_t n = x->entries.n;
	if (x->is_semi) { /* coalescing then removes the duplicates */
		for (size_t i = 0; i < n; i++)
			x->entries.v[i].code = x->entries.v->code;
		return 0;
	}
	autofree struct preagg_entry *all = TAKE_PTR(x->entries.v);
	autofree uint32_t *codes = xcalloc(n + 1, sizeof(*codes));
	const struct sweep s = { x, unite, arg, codes };
	vec_free(&x->entries);
	for (size_t at = 0, length = 0; at < n; at += length) {
		length = run_length(all + at, n - at);
		if (sweep_run(&s, all + at, length, err) < 0)
			return err->code;
	}
	return 0;
}

/* Values share a class if their entries are otherwise equal. Only the entries of a class's first value are retained. */
static void classify_equality(struct preagg_index *x, size_t component)
{
	struct preagg_component *c = &x->components[component];
	_cleanup_(preagg_values_freep) struct preagg_values *seen =
		preagg_values_new(PREAGG_CODES_USUAL);
	sort_by(x, component);
	struct preagg_entry *entries = x->entries.v;
	size_t kept = 0;
	c->classes = xcalloc(c->n_classes, sizeof(*c->classes));
	for (size_t at = 0, end = 0; at < x->entries.n; at = end) {
		const uint32_t id = entries[at].ids[component], known = seen->n;
		for (; end < x->entries.n && entries[end].ids[component] == id; end++)
			entries[end].ids[component] = 0;
		const struct str bytes = { (const char *)&entries[at],
			                   (end - at) * sizeof(*entries) };
		c->classes[id] = preagg_values_add(seen, bytes, segment_hash_bytes(bytes));
		for (size_t i = at; seen->n > known && i < end; i++) {
			entries[kept] = entries[i];
			entries[kept++].ids[component] = seen->n;
		}
	}
	x->entries.n = kept;
	c->n_classes = seen->n + 1;
}

static int set_strides(struct preagg_index *x, struct err *err)
{
	while (1ULL << x->period_bits < period_of(x)->n_classes)
		x->period_bits++;
	uint64_t stride = 1ULL << x->period_bits;
	period_of(x)->stride = 1;
	for (size_t i = 0; i < x->n_equalities; i++) {
		x->components[i].stride = stride;
		if (__builtin_mul_overflow(stride, x->components[i].n_classes, &stride))
			return err_set(err, -E2BIG, "its keys have too many combinations");
	}
	x->n_combinations = stride >> x->period_bits;
	return 0;
}

static uint64_t combination_of(const struct preagg_index *x, const struct preagg_entry *e)
{
	uint64_t cell = 0;
	for (size_t i = 0; i < x->n_equalities; i++)
		cell += e->ids[i] * x->components[i].stride;
	return cell >> x->period_bits;
}

/* Chooses the narrowest buckets that fit. Returns false if none do. Wider ones leave room for the spans, since the
 * block cache keeps no large index. */
static bool size_table(struct preagg_index *x, uint64_t most_cells)
{
	for (; x->bucket_bits <= x->period_bits; x->bucket_bits++) {
		const uint64_t buckets =
			preagg_bucket_of(x->bucket_bits, period_of(x)->n_classes - 1) + 1;
		if (buckets * x->n_combinations <= (x->bucket_bits ? most_cells / 2 : most_cells)) {
			x->table_size = buckets * x->n_combinations;
			return true;
		}
	}
	return false;
}

/* Entries are disjoint, so no other one touches a bucket that one covers. */
static void fill_table(struct preagg_index *x)
{
	const unsigned bits = x->bucket_bits;
	const uint64_t stride = x->n_combinations;
	x->table = xcalloc(x->table_size, sizeof(*x->table));
	for (size_t i = 0; i < x->entries.n; i++) {
		const struct preagg_entry *e = &x->entries.v[i];
		const uint32_t begin = (uint32_t)e->first, end = (uint32_t)e->last + 1;
		const uint32_t first = preagg_bucket_of(bits, begin),
			       last = preagg_bucket_of(bits, end - 1);
		uint32_t *codes = x->table + combination_of(x, e);
		for (uint64_t bucket = first; bucket <= last; bucket++)
			codes[bucket * stride] = e->code;
		if (begin > 0 && preagg_bucket_of(bits, begin - 1) == first)
			codes[first * stride] = PREAGG_CODE_VARIES;
		if (end < period_of(x)->n_classes && preagg_bucket_of(bits, end) == last)
			codes[last * stride] = PREAGG_CODE_VARIES;
	}
}

static void address_table_directly(struct preagg_index *x)
{
	for (size_t i = 0; i < x->n_equalities; i++)
		x->components[i].stride >>= x->period_bits;
	period_of(x)->stride = x->n_combinations;
}

static void add_span(struct preagg_index *x, int64_t start, uint32_t code)
{
	vec_push(&x->span_starts, start);
	vec_push(&x->span_codes, code);
}

static void add_run(struct preagg_index *x, const struct preagg_entry *run, size_t n)
{
	const uint64_t start = x->span_starts.n, key = combination_of(x, run);
	uint32_t slot = 0;
	uint8_t added = 0;
	for (size_t i = 0; i < n; i++) {
		add_span(x, run[i].first, run[i].code);
		if (run[i].last + 1 < (i + 1 < n ? run[i + 1].first : period_of(x)->n_classes))
			add_span(x, run[i].last + 1, 0);
	}
	preagg_hash_add(&x->runs, &key, 1, &slot, &added);
	x->runs.cells[slot * x->runs.width] = start << 32 | (x->span_starts.n - start);
}

static void fill_runs(struct preagg_index *x)
{
	x->runs.width = 2;
	preagg_hash_resize(&x->runs, 2 * MIN(x->entries.n, x->n_combinations) + 1);
	for (size_t at = 0, length = 0; at < x->entries.n; at += length) {
		length = run_length(x->entries.v + at, x->entries.n - at);
		add_run(x, x->entries.v + at, length);
	}
}

int preagg_index_finish(struct preagg_index *x, const uint32_t *alike, struct err *err)
{
	const uint64_t most_cells = FEW_CELLS + CELLS_PER_ENTRY * x->entries.n;
	for (size_t i = 0; alike && i < x->entries.n; i++)
		x->entries.v[i].code = alike[x->entries.v[i].code];
	coalesce(x);
	for (size_t i = 0; i < x->n_equalities; i++)
		classify_equality(x, i);
	if (set_strides(x, err) < 0)
		return err->code;
	if (size_table(x, most_cells))
		fill_table(x);
	if (x->table && !x->bucket_bits)
		address_table_directly(x);
	else
		fill_runs(x);
	vec_free(&x->entries);
	return 0;
}
