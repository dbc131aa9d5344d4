/* The steps of an aggregation, and its result. */
#include <errno.h>
#include <sys/param.h>

#include "engine/executor/preagg/compound.h"
#include "engine/executor/preagg/leaders.h"
#include "engine/executor/scan/transfer.h"
#include "lib/data/json.h"

enum {
	MEMORY_SHARE = 4,
	FEW_SLOTS = 1 << 16,     /* are cheap, however few the rows */
	SLOTS_PER_ROW = 2,       /* more cost more than a hash table */
	BITS_PER_ROW = 256,      /* likewise, for count(DISTINCT) */
	FEW_CODES = 4096,        /* are looked up without asking which occur */
	ROWS_PER_CODE = 16,      /* with fewer, many codes may not occur */
	ROWS_PER_LOOKUP = 8,     /* with fewer, DuckDB joins the rows themselves as fast */
	ROWS_PER_EXPRESSION = 2, /* likewise, for a lookup without a join */
	/* Each thread that hashes reads all keys, so beyond the first few only a part of the threads pays off. */
	HASHING_THREADS = 8,
	HASHING_PART = 3,
	ROWS_PER_CACHED_CODE = 2,
	MEMORY_PER_CACHED_CODE = 2048, /* the block cache refuses large blocks */
	CODE_BYTES = 1 + 4 + 4,        /* used, map and codes */
	OPERAND_BYTES = 8 + 1, /* Only the lookup shows whether an operand also has upper halves. */
};

static _Atomic size_t reserved_bytes;

size_t preagg_memory(const struct preagg *p)
{
	return (size_t)p->job.memory_limit / MEMORY_SHARE;
}

static bool try_reserve(struct preagg *p, size_t bytes)
{
	size_t limit = preagg_memory(p);
	if (bytes > limit)
		return false;
	if (atomic_fetch_add(&reserved_bytes, bytes) + bytes > limit) {
		reserved_bytes -= bytes;
		return false;
	}
	p->reserved_bytes += bytes;
	return true;
}

int preagg_reserve(struct preagg *p, size_t bytes, struct err *err)
{
	return try_reserve(p, bytes) ? 0 : err_set(err, -E2BIG, "the groups exceed their memory");
}

void preagg_unreserve(struct preagg *p, size_t bytes)
{
	p->reserved_bytes -= bytes;
	reserved_bytes -= bytes;
}

void preagg_free(struct preagg *p)
{
	preagg_table_close(&p->result);
	preagg_summaries_close(p);
	for (size_t i = 0; i < p->n_keys; i++)
		preagg_key_close(&p->keys[i]);
	for (size_t i = 0; i < p->words.n; i++)
		free((void *)p->words.v[i].seen);
	for (size_t i = 0; i < p->measures.n; i++) {
		buf_free(&p->measures.v[i].bytes);
		free(p->measures.v[i].spans);
	}
	preagg_program_release(&p->program);
	vec_free(&p->words);
	vec_free(&p->measures);
	if (!p->groups_spilled)
		vec_free(&p->groups);
	vec_free(&p->spilled);
	preagg_spill_release(&p->spill);
	for (size_t i = 0; i < p->tables.n; i++)
		free(p->tables.v[i].cells);
	vec_free(&p->tables);
	reserved_bytes -= p->reserved_bytes;
	free(p);
}

/* ---- keys and measures ---- */

static int open_key(struct preagg *p, const json_t *json, struct err *err)
{
	if (p->n_keys == PREAGG_KEYS_MAX ||
	    (size_t)data_get_int(json, "operands", 0) > PREAGG_STEPS_MAX)
		return err_set(err, -E2BIG, "there are too many keys");
	struct preagg_key *k = &p->keys[p->n_keys++];
	int rc = preagg_key_open(k, &p->job, json, err);
	if (rc < 0 || !k->is_compound)
		return rc;
	p->has_compounds = true;
	rc = preagg_compound_open(p->keys, k, &p->job, err);
	return rc < 0 ? rc : preagg_reserve(p, k->block->bytes, err);
}

static size_t word_of(struct preagg *p, enum preagg_word_kind kind, size_t input, uint64_t flip)
{
	for (size_t i = 0; i < p->words.n; i++)
		if (p->words.v[i].kind == kind && p->words.v[i].input == input &&
		    p->words.v[i].flip == flip)
			return i;
	vec_push(&p->words, (struct preagg_word){ kind, input, flip, SIZE_MAX, NULL });
	return p->words.n - 1;
}

/* A state of several words. */
static size_t words_of(struct preagg *p, enum preagg_word_kind kind, size_t input, uint64_t flip,
                       size_t bytes)
{
	const size_t before = p->words.n, first = word_of(p, kind, input, flip);
	while (first == before && (p->words.n - first) * sizeof(uint64_t) < bytes)
		vec_push(&p->words, (struct preagg_word){ .kind = PREAGG_CONTINUES });
	return first;
}

static size_t sum_of(struct preagg *p, size_t at)
{
	const struct preagg_step *step = &p->program.steps[at];
	if (step->type.id == XCHG_DOUBLE)
		return word_of(p, PREAGG_ADDS_REALS, at, 0);
	if (!p->unnested && !preagg_step_is_wide(step) &&
	    step->bound * p->job.source->estimate <= INT64_MAX)
		return word_of(p, PREAGG_ADDS, at, 0);
	(void)word_of(p, PREAGG_ADDS_WIDE, at, 0);
	return word_of(p, PREAGG_CARRIES, at, 0) - 1;
}

/* step: SIZE_MAX for none. */
static int need_condition(struct preagg *p, size_t step, enum preagg_phase phase, struct err *err)
{
	if (step == SIZE_MAX)
		return 0;
	if (step >= p->program.n || p->program.steps[step].type.id != XCHG_BOOLEAN)
		return err_set(err, -EINVAL, "an expression is not supported");
	preagg_program_need(&p->program, step, phase);
	return 0;
}

/* Returns true if the measure can hold the step's values. */
static bool has_room(const struct preagg *p, const json_t *json, size_t at)
{
	if (at >= p->program.n || !preagg_step_is_wide(&p->program.steps[at]) ||
	    data_is(json, "op", "count"))
		return true;
	if (data_is(json, "op", "min") || data_is(json, "op", "max"))
		return p->program.steps[at].has_wide_extremes;
	return data_is(json, "op", "sum") && data_get_bool(json, "wide", false);
}

static bool add_state(struct preagg *p, struct preagg_measure *m, const json_t *json)
{
	size_t at = (size_t)data_get_int(json, "step", -1);
	struct scan_type type;
	if (at >= p->program.n || !scan_type_parse(data_text(json, "type"), &type))
		return false;
	const struct preagg_step *step = &p->program.steps[at];
	bool real = step->type.id == XCHG_DOUBLE;
	if (step->type.id == XCHG_FLOAT)
		return false;
	at = preagg_program_origin(&p->program, at, m->op == PREAGG_SUM ? &m->offset : NULL);
	if (m->op != PREAGG_COUNT || preagg_step_runs_for_count(step))
		preagg_program_need(&p->program, at, PREAGG_FOR_MEASURES);
	size_t sum = m->op == PREAGG_SUM ? sum_of(p, at) : 0;
	m->word = m->values = step->nullable ? word_of(p, PREAGG_COUNTS_VALUES, at, 0) : 0;
	if (m->op == PREAGG_COUNT)
		return type.id == XCHG_BIGINT;
	if (m->op == PREAGG_SUM) {
		m->word = sum;
		return real ? type.id == XCHG_DOUBLE
		            : type.kind == SEGMENT_WIDE && scan_types_match(&type, &step->type);
	}
	const uint64_t flip = m->op == PREAGG_MAX ? 1ULL << 63 : INT64_MAX;
	m->word = p->program.steps[at].has_wide_extremes
	                  ? words_of(p, PREAGG_KEEPS_WIDE, at, flip, sizeof(__int128))
	                  : word_of(p, PREAGG_KEEPS_GREATEST, at, flip);
	return type.id == step->type.id && type.digits == step->type.digits &&
	       type.scale == step->type.scale;
}

static bool add_composite(struct preagg *p, struct preagg_measure *m, const json_t *json)
{
	const struct scan_source *s = p->job.source;
	const struct preagg_step *steps = p->program.steps;
	const size_t at = (size_t)data_get_int(json, "step", -1),
		     other = (size_t)data_get_int(json, "other", (int64_t)at);
	if (at >= p->program.n || other >= p->program.n)
		return false;
	preagg_program_need(&p->program, at, PREAGG_FOR_MEASURES);
	preagg_program_need(&p->program, other, PREAGG_FOR_MEASURES);
	if (m->op <= PREAGG_COMOMENT) {
		m->word = words_of(p, PREAGG_ADDS_MOMENTS, at, other, sizeof(struct duck_moments));
		return steps[at].type.id == XCHG_DOUBLE && steps[other].type.id == XCHG_DOUBLE &&
		       data_is(json, "type", "DOUBLE");
	}
	m->word = words_of(p, PREAGG_KEEPS_ROW, at, m->op == PREAGG_AT_MAX ? 1ULL << 63 : INT64_MAX,
	                   2 * sizeof(uint64_t));
	m->column = scan_source_stored(s, data_text(json, "of"));
	return m->column < s->columns.n && s->columns.v[m->column].type.id != XCHG_NESTED &&
	       data_is(json, "type", s->columns.v[m->column].type_name);
}

static int add_measure(struct preagg *p, const json_t *json, struct err *err)
{
	static const char *const ops[] = { "rows",     "sum",      "min",   "max",
		                           "count",    "distinct", "mean",  "other_mean",
		                           "comoment", "at_max",   "at_min" };
	const bool needs_row = data_is(json, "op", "total_rows");
	size_t op = 0;
	p->needs_row |= needs_row;
	while (!needs_row && op < ARRAY_LEN(ops) && !data_is(json, "op", ops[op]))
		op++;
	struct preagg_measure m = { .op = (enum preagg_op)op };
	if (op == PREAGG_DISTINCT) {
		size_t key = p->n_groups, condition = (size_t)data_get_int(json, "step", -1);
		while (p->keys[key].json != json)
			key++;
		m.word = word_of(p, PREAGG_COUNTS_DISTINCT, key, 0);
		p->words.v[m.word].condition = condition;
		if (need_condition(p, condition, PREAGG_FOR_MEASURES, err) < 0)
			return err->code;
	} else if (op == ARRAY_LEN(ops) ||
	           (op != PREAGG_ROWS &&
	            !(op > PREAGG_DISTINCT ? add_composite : add_state)(p, &m, json))) {
		return err_set(err, -EINVAL, "an aggregate is not supported");
	}
	vec_push(&p->measures, m);
	return 0;
}

/* Its codes cover all values that the step's bound allows. */
static int open_computed(struct preagg *p, struct preagg_key *k, struct err *err)
{
	const struct preagg_step *step = k->step < p->program.n ? &p->program.steps[k->step] : NULL;
	bool condition = step && step->type.id == XCHG_BOOLEAN;
	if (!step || (!condition && !step->type.digits))
		return err_set(err, -EINVAL, "an expression is not supported");
	if (step->bound >= FEW_CODES / 2)
		return err_set(err, -E2BIG, "a histogram may have more than %d bins", FEW_CODES);
	preagg_program_need(&p->program, k->step, PREAGG_FOR_KEYS);
	if (k->max_code) /* fewer row groups only narrow the bound */
		return 0;
	k->min = condition ? 0 : -(int64_t)step->bound;
	k->max_code = condition ? 2 : 2 * (uint32_t)step->bound + 1;
	k->nulls = step->nullable;
	return 0;
}

static int open_program(struct preagg *p, struct err *err)
{
	p->program.keys = p->keys;
	p->program.n_keys = p->n_groups;
	p->where = (size_t)data_get_int(p->job.scan, "where", -1);
	int rc = preagg_program_init(&p->program, json_object_get(p->job.scan, "steps"),
	                             p->job.source, err);
	for (struct preagg_key *k = p->keys; rc == 0 && k < p->keys + p->n_keys; k++)
		rc = preagg_key_is_computed(k) ? open_computed(p, k, err) : 0;
	DATA_EACH(measure, json_object_get(p->job.scan, "measures"))
		if (rc == 0 && !has_room(p, measure, (size_t)data_get_int(measure, "step", -1)))
			rc = err_set(err, -ERANGE, "a value may exceed 64 bits or its type");
	return rc < 0 ? rc : need_condition(p, p->where, PREAGG_FOR_WHERE, err);
}

static int open_keys(struct preagg *p, struct err *err)
{
	int rc = 0;
	DATA_EACH(key, json_object_get(p->job.scan, "keys"))
		rc = rc < 0 ? rc : open_key(p, key, err);
	p->n_groups = p->n_keys;
	for (const struct preagg_key *k = p->keys; rc == 0 && k < p->keys + p->n_keys; k++) {
		if (k->unnests && (p->unnested || json_object_get(p->job.scan, "first")))
			rc = err_set(err, -EINVAL, "an array is not supported");
		if (k->by_cuts && !k->compound)
			rc = err_set(err, -EINVAL, "a join is not supported");
		p->unnested = k->unnests ? k : p->unnested;
	}
	DATA_EACH(measure, json_object_get(p->job.scan, "measures"))
		if (rc == 0 && data_is(measure, "op", "distinct"))
			rc = open_key(p, measure, err);
	return rc < 0 ? rc : open_program(p, err);
}

/* Once the operands and the number of rows are known. */
static int open_measures(struct preagg *p, struct err *err)
{
	const json_t *scan = p->job.scan, *measures = json_object_get(scan, "measures");
	int rc = json_array_size(measures) > PREAGG_MEASURES_MAX
	                 ? err_set(err, -E2BIG, "there are too many aggregates")
	                 : open_program(p, err);
	if (json_object_get(scan, "first")) {
		rc = rc < 0 ? rc : preagg_open_first(p, json_object_get(scan, "first"), err);
		for (size_t i = 0; rc == 0 && i < p->first.rows; i++)
			(void)word_of(p, PREAGG_RANKS, i, 0);
		return rc;
	}
	(void)word_of(p, PREAGG_COUNTS_ROWS, 0, 0);
	DATA_EACH(measure, measures)
		rc = rc < 0 ? rc : add_measure(p, measure, err);
	return rc;
}

/* ---- classes ---- */

static int reserve_codes(struct preagg *p, const struct preagg_key *k, struct err *err)
{
	size_t operands = (size_t)data_get_int(k->json, "operands", 0);
	return preagg_reserve(p, k->max_code * (CODE_BYTES + operands * OPERAND_BYTES), err);
}

/* A lookup of all codes is cached, so one that recurs pays off however few rows this task has. */
static bool is_worth_caching(const struct preagg *p, const struct preagg_key *k)
{
	return k->recurs && k->max_code <= p->job.source->rows / ROWS_PER_CACHED_CODE &&
	       k->max_code <= p->job.memory_limit / MEMORY_PER_CACHED_CODE;
}

static bool is_sparse(const struct preagg *p, const struct preagg_key *k)
{
	return !is_worth_caching(p, k) && k->max_code > FEW_CODES &&
	       k->max_code >
	               p->job.source->estimate / (k->dictionary ? ROWS_PER_CODE : ROWS_PER_LOOKUP);
}

static int classify_codes(struct preagg *p, struct preagg_key *k, struct err *err)
{
	int rc = preagg_key_classify(k, &p->job, err);
	if (rc < 0 || !k->classes->tuples)
		return rc;
	const struct preagg_classes *c = k->classes;
	const size_t upper_bytes = preagg_operand_bytes(c) - c->operands.n * OPERAND_BYTES;
	return preagg_reserve(p, c->tuples->bytes + c->max_code * upper_bytes, err);
}

static int classify(struct preagg *p, struct preagg_key *k, struct err *err)
{
	size_t codes = preagg_key_has_lookup(k) ? preagg_key_count(k) : 0;
	uint64_t rows = data_get(k->json, "inputs.0") ? ROWS_PER_LOOKUP : ROWS_PER_EXPRESSION;
	if (codes > k->max_code / 2) /* only a lookup of all codes serves later tasks */
		free((void *)TAKE_PTR(k->used));
	if (codes > FEW_CODES && codes > p->job.source->estimate / rows && !is_worth_caching(p, k))
		return err_set(err, -E2BIG, "'%s' has few rows for each value", k->about->name);
	return classify_codes(p, k, err);
}

/* Whether the key has classes for all its codes, perhaps from the block cache. */
static bool recall(struct preagg *p, struct preagg_key *k)
{
	if (k->classes && k->classes->max_code < k->max_code) {
		scan_cache_release(TAKE_PTR(k->block));
		k->classes = NULL;
	}
	return k->classes || preagg_key_recall(k, &p->job);
}

int preagg_classify_lookups(struct preagg *p, struct err *err)
{
	for (struct preagg_key *k = p->keys; k < p->keys + p->n_groups; k++)
		if (preagg_key_has_lookup(k) && !recall(p, k) && classify_codes(p, k, err) < 0)
			return err->code;
	return 0;
}

/* Numbers need no dictionary, so their joins become runtime filters before any page is read. */
static int classify_numbers(struct preagg *p, struct preagg_key *k, struct err *err)
{
	int rc = reserve_codes(p, k, err);
	if (rc < 0 || k->classes || !preagg_key_has_lookup(k) ||
	    (!preagg_key_recall(k, &p->job) && is_sparse(p, k)))
		return rc;
	rc = k->classes ? 0 : classify(p, k, err);
	if (rc < 0 || k->classes->keeps == 1 || k->classes->map[0] != PREAGG_DROPPED ||
	    preagg_key_is_computed(k))
		return rc;
	autofree int64_t *kept = xcalloc((size_t)k->max_code + 1, sizeof(*kept));
	size_t n = 0;
	for (uint32_t code = 1; code <= k->max_code; code++)
		if (k->classes->map[code] != PREAGG_DROPPED)
			kept[n++] = k->min + (code - 1) * k->unit;
	if (k->unit > 1) {
		struct scan_predicate *range = scan_predicate_new(SCAN_RANGE, k->column);
		range->low = kept[0];
		range->high = n ? kept[n - 1] + k->unit - 1 : range->low;
		vec_push(&p->job.source->filters, range);
		return scan_estimate(p->job.source, err);
	}
	rc = scan_offer_keys(p->job.source, k->column, scan_keys_of_ints(kept, n), n, err);
	return rc < 0 ? rc : 0;
}

static void encode_unit(void *arg, struct scan_cursor *c)
{
	struct preagg *p = arg;
	for (size_t i = 0; i < p->n_keys && !c->reader.err.code; i++)
		if (p->keys[i].dictionary)
			preagg_key_encode(&p->keys[i], c);
}

static void mark_unit(void *arg, struct scan_cursor *c)
{
	struct preagg *p = arg;
	for (size_t i = 0; i < p->n_groups; i++)
		if (p->keys[i].used && !p->keys[i].classes)
			preagg_key_mark(&p->keys[i], c);
}

/* Ranks and lists of classes address their cells by combination. */
static bool can_hash(const struct preagg *p)
{
	bool can = !json_object_get(p->job.scan, "first");
	for (const struct preagg_key *k = p->keys; k < p->keys + p->n_groups; k++)
		can &= !k->classes || !k->classes->lists;
	return can;
}

/* Numbers such as 202412 leave most of their codes unused. */
static bool is_crowded(const struct preagg *p, const struct preagg_key *k, double slots)
{
	return slots > (double)FEW_SLOTS && slots > (double)p->job.source->estimate / 2 &&
	       !preagg_key_is_computed(k) &&
	       (!can_hash(p) || (!k->dictionary && k->max_code <= FEW_SLOTS));
}

/* Classifies the keys with a lookup, or the others. A pass over the rows first finds the codes in use, where that may save much. */
static int classify_rest(struct preagg *p, bool lookups, struct err *err)
{
	double slots = 1;
	bool marks = false;
	for (const struct preagg_key *k = p->keys; k < p->keys + p->n_groups; k++)
		if (!k->compound)
			slots *= k->classes ? k->classes->n : (double)preagg_key_count(k);
	for (struct preagg_key *k = p->keys; k < p->keys + p->n_groups; k++) {
		if (k->classes || preagg_key_has_lookup(k) != lookups || preagg_is_summarized(p) ||
		    !(lookups ? is_sparse(p, k) : is_crowded(p, k, slots)))
			continue;
		k->used = xcalloc((size_t)k->max_code + 1, sizeof(*k->used));
		marks = true;
	}
	int rc = marks ? scan_apply_filters(p->job.source, p->job.threads, mark_unit, p, err) : 0;
	for (struct preagg_key *k = p->keys; rc == 0 && k < p->keys + p->n_groups; k++)
		if (!k->classes && preagg_key_has_lookup(k) == lookups)
			rc = classify(p, k, err);
	return rc;
}

static int classify_all(struct preagg *p, struct err *err)
{
	struct scan_source *s = p->job.source;
	int rc = preagg_reserve(p, s->units.n * SEGMENT_GROUP_WORDS * sizeof(uint64_t), err);
	for (size_t i = 0; rc == 0 && i < p->n_groups; i++)
		rc = p->keys[i].dictionary ? 0 : classify_numbers(p, &p->keys[i], err);
	if (rc == 0)
		rc = preagg_summaries_take(p, err);
	for (size_t i = 0; rc == 0 && i < p->n_keys; i++)
		preagg_key_cover(&p->keys[i], s);
	if (rc == 0)
		rc = scan_apply_filters(s, p->job.threads, encode_unit, p, err);
	for (size_t i = 0; rc == 0 && i < p->n_groups; i++)
		rc = p->keys[i].dictionary ? reserve_codes(p, &p->keys[i], err) : 0;
	if (rc == 0 && preagg_is_summarized(p))
		rc = preagg_classify_lookups(p, err);
	for (size_t i = 0; rc == 0 && i < p->n_groups; i++)
		if (p->keys[i].dictionary && preagg_key_has_lookup(&p->keys[i]))
			(void)recall(p, &p->keys[i]);
	if (rc == 0)
		rc = classify_rest(p, true, err);
	return rc == 0 ? classify_rest(p, false, err) : rc;
}

/* ---- cells ---- */

/* Whether arrays of cells and bits are faster than hash tables, and have room. */
static bool reserve_arrays(struct preagg *p)
{
	const uint64_t summarized =
		can_hash(p) ? preagg_summaries_rows(p) : preagg_summary_stats(p).rows;
	double slots = (double)p->combinations,
	       rows = (double)(p->job.source->estimate + summarized),
	       bytes = slots * (double)(p->words.n * sizeof(uint64_t));
	bool fits =
		slots <= INT32_MAX &&
		slots <= (double)FEW_SLOTS + rows * (p->regrouped ? 0.5 : (double)SLOTS_PER_ROW);
	for (const struct preagg_key *k = p->keys + p->n_groups; k < p->keys + p->n_keys; k++) {
		double bits = slots * (k->max_code + 1);
		fits &= bits <= ((double)FEW_SLOTS + rows) * (double)BITS_PER_ROW;
		bytes += bits / 8;
	}
	return fits && try_reserve(p, (size_t)bytes);
}

static int lay_out_slots(struct preagg *p, struct err *err)
{
	bool overflow = false;
	int64_t product;
	p->combinations = 1;
	for (struct preagg_key *k = p->keys; k < p->keys + p->n_groups; k++) {
		if (k->classes->lists &&
		    (p->n_keys > p->n_groups || p->first.rows)) /* distinct counts do not add up */
			return err_set(err, -EINVAL, "a value of '%s' joins several rows",
			               k->about->name);
		if (preagg_compound_link(p->keys, k, err) < 0)
			return err->code;
		if (k->compound)
			continue;
		k->stride = p->combinations;
		overflow |= __builtin_mul_overflow(k->stride, k->classes->n, &p->combinations);
	}
	for (const struct preagg_key *k = p->keys + p->n_groups; k < p->keys + p->n_keys; k++)
		overflow |= __builtin_mul_overflow(p->combinations, k->max_code + 1, &product);
	p->hashed = !reserve_arrays(p);
	p->width = p->words.n + p->hashed;
	if (overflow || (p->hashed && !can_hash(p)))
		return err_set(err, -E2BIG, "its keys have too many combinations");
	for (struct preagg_word *w = p->words.v; !p->hashed && w != vec_end(&p->words); w++)
		if (w->kind == PREAGG_COUNTS_DISTINCT)
			w->seen = (_Atomic uint64_t *)preagg_words_new(
				segment_words((p->keys[w->input].max_code + 1) * p->combinations));
	return 0;
}

static int aggregate(struct preagg *p, struct err *err)
{
	size_t slots = p->hashed ? 0 : p->combinations, bytes = slots * p->width * sizeof(uint64_t);
	if (!p->combinations)
		return 0;
	/* A further thread has cells to clear and to merge. */
	uint64_t useful = p->job.source->estimate / (2 * (SCAN_ROWS_PER_THREAD + 4 * slots));
	if (p->hashed)
		useful = MIN(useful, MAX(HASHING_THREADS, p->job.threads / HASHING_PART));
	else if (useful < p->job.threads && p->job.threads > 1) /* they fold summaries too */
		useful = MAX(useful,
		             preagg_summaries_rows(p) / (2 * (SCAN_ROWS_PER_THREAD + 4 * slots)));
	unsigned threads = 1;
	while (threads < p->job.threads && threads < useful && try_reserve(p, bytes))
		threads++;
	int rc = preagg_summaries_fill(p, threads, err);
	preagg_unreserve(p, (threads - 1) * bytes);
	return rc == 0 && p->first.rows ? preagg_narrow(p, err) : rc;
}

static int choose_rows(struct preagg *p, struct err *err)
{
	const int rc = preagg_keep_leaders(p, err);
	if (rc <= 0)
		return rc < 0 ? rc : preagg_check_rows(p, err);
	/* However few rows are left, DuckDB would have to read all of them again. */
	(void)preagg_check_rows(p, &(struct err)ERR_INIT);
	return 0;
}

int preagg_run(const struct preagg_job *job, struct preagg **ret, struct err *err)
{
	_cleanup_(preagg_freep) struct preagg *p = xcalloc(1, sizeof(*p));
	p->job = *job;
	pthread_mutex_init(&p->lock, NULL);
	p->regrouped = data_get_bool(job->scan, "regrouped", false);
	const bool has_all_rows =
		job->source->estimate == job->source->rows && !job->source->applied;
	int rc = preagg_add_filters(p, err);
	if (rc == 0)
		rc = open_keys(p, err);
	if (rc == 0 && has_all_rows)
		preagg_summaries_open(p);
	if (rc == 0 && !preagg_summaries_expected(p))
		rc = choose_rows(p, err);
	if (rc == 0)
		rc = classify_all(p, err);
	if (rc == 0)
		rc = preagg_summaries_cover(p, open_measures, err);
	if (rc == 0)
		rc = lay_out_slots(p, err);
	if (rc == 0)
		rc = aggregate(p, err);
	if (rc == 0 && !p->first.rows)
		rc = preagg_make_result(p, err);
	if (rc == 0)
		*ret = TAKE_PTR(p);
	return rc;
}
