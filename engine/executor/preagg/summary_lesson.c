/* Lessons: the classes that the literals of all recent runs tell apart. They replace a class for each value where that made a summary too
 * large. A lesson is only a hint, so it may be evicted, and concurrent runs may lose each other's changes. */
#include "engine/executor/preagg/summary_priv.h"

enum { SLOTS = 1024 };
enum { FEW_CODES = 256 }; /* Users soon tell all of so few values apart. */

static struct scan_block *slots[SLOTS];

/* A witness is a value that the first narrow run of a shape kept. A run that drops it has other literals. */
struct witness {
	uint32_t owner : 31, was_dropped : 1;
	uint32_t value; /* the low bits of a number, or a code */
};
static _Atomic struct witness witnesses[SLOTS];

bool preagg_lesson_suits(const struct preagg_dimension *d, uint32_t max_code)
{
	/* The values of a key without a lookup are its groups. */
	const bool has_literals = d->key ? preagg_key_has_lookup(d->key) : d->filters.n > 0;
	return has_literals && d->step == SIZE_MAX && !(d->key && d->key->compound) &&
	       max_code > FEW_CODES && max_code < PREAGG_NO_CLASS;
}

static uint64_t owner_of(const struct preagg_summarizer *x, const struct preagg_file *f,
                         size_t dimension)
{
	const struct preagg_dimension *d = &x->dimensions[dimension];
	const uint64_t parts[] = { f->account.shape, dimension, (uint64_t)d->unit,
		                   d->is_coded ? preagg_dictionary_id(d->dictionary) : 0 };
	return segment_hash_bytes((struct str){ (const char *)parts, sizeof(parts) });
}

static void open_lesson(struct preagg_summarizer *x, const struct preagg_file *f, size_t dimension)
{
	struct preagg_dimension *d = &x->dimensions[dimension];
	const uint64_t owner = owner_of(x, f, dimension);
	scan_cache_release(TAKE_PTR(d->lesson));
	d->lesson = scan_cache_get(&slots[owner % SLOTS]);
	if (d->lesson && ((const struct preagg_grouping *)d->lesson->data)->owner != owner)
		scan_cache_release(TAKE_PTR(d->lesson));
}

void preagg_lessons_open(struct preagg_summarizer *x)
{
	const struct preagg_file *f = x->files.v, *end = f + x->files.n;
	while (f < end && !preagg_budget_is_coarse(f->account))
		f++;
	for (size_t i = 0; f < end && i < x->n_dimensions; i++) {
		struct preagg_dimension *d = &x->dimensions[i];
		if (!preagg_file_needs(f, i) || (d->is_coded && !preagg_dimension_dictionary(x, d)))
			continue;
		open_lesson(x, f, i);
		const struct preagg_grouping *g = d->lesson ? d->lesson->data : NULL;
		if (g && d->is_coded && d->key && d->key->max_code < g->head.n_codes - 1)
			d->key->max_code = g->head.n_codes - 1;
	}
}

/* Splits the lesson's classes by the query's, for the codes of `head`. */
static void refine(struct preagg_dimension *d, uint64_t owner, struct preagg_grouping_head head)
{
	const size_t bytes = sizeof(struct preagg_grouping) + head.n_codes * sizeof(uint16_t);
	struct preagg_grouping *g = xmalloc(bytes);
	*g = (struct preagg_grouping){ .owner = owner, .head = head };
	preagg_grouping_refine(d, d->lesson ? d->lesson->data : NULL, g);
	scan_cache_release(d->lesson);
	d->lesson = scan_cache_put_as(SCAN_COSTLY, &slots[owner % SLOTS], g, bytes);
}

void preagg_lesson_extend(struct preagg_summarizer *x, const struct preagg_file *f,
                          size_t dimension, const struct preagg_key *key)
{
	struct preagg_dimension *d = &x->dimensions[dimension];
	open_lesson(x, f, dimension);
	refine(d, owner_of(x, f, dimension),
	       (struct preagg_grouping_head){ .min = d->is_coded ? 0 : key->min,
	                                      .unit = d->is_coded ? 0 : key->unit,
	                                      .n_codes = key->max_code + 1 });
}

/* Returns true if preagg_treat() knows all codes. A key may have looked up only those of the selected rows. */
static bool is_classified(const struct preagg_dimension *d, const struct preagg_grouping *g)
{
	const struct preagg_key *k = d->key;
	return !k || (k->classes && !k->used && !k->by_row && k->classes->max_code >= k->max_code &&
	              (!d->is_coded || (k->dictionary == d->dictionary &&
	                                k->classes->max_code >= g->head.n_codes - 1)));
}

static uint32_t tag_of(uint64_t owner)
{
	return (uint32_t)(owner >> 33);
}

static void question_witness(const struct preagg_key *k, uint64_t owner)
{
	const struct preagg_classes *c = k->classes;
	const uint32_t offset = k->dictionary ? 0 : (uint32_t)(k->min / k->unit);
	struct witness w = witnesses[owner % SLOTS];
	uint32_t code = w.value - offset;
	if (w.owner == tag_of(owner)) {
		w.was_dropped |= code && code <= c->max_code && c->map[code] == PREAGG_DROPPED;
		witnesses[owner % SLOTS] = w;
		return;
	}
	for (code = 1; code <= c->max_code && c->map[code] == PREAGG_DROPPED;)
		code++;
	if (code <= c->max_code)
		witnesses[owner % SLOTS] = (struct witness){ .owner = tag_of(owner) & INT32_MAX,
			                                     .value = code + offset };
}

static bool has_narrow_lookup(const struct preagg_dimension *d)
{
	const struct preagg_key *k = d->key;
	return k && preagg_key_has_lookup(k) && k->classes && k->classes->map && !k->used &&
	       !k->by_row && preagg_keeps_few(k->classes->keeps);
}

bool preagg_lesson_has_varied(const struct preagg_summarizer *x, const struct preagg_file *f,
                              size_t dimension)
{
	const uint64_t owner = owner_of(x, f, dimension);
	const struct witness w = witnesses[owner % SLOTS];
	return w.owner == tag_of(owner) && w.was_dropped;
}

void preagg_lessons_learn(struct preagg_summarizer *x)
{
	const struct preagg_file *missed = NULL;
	for (const struct preagg_file *f = x->files.v; f != vec_end(&x->files); f++)
		missed = f->rows && !f->is_taken && !missed ? f : missed;
	for (size_t i = 0; missed && i < x->n_dimensions; i++) {
		struct preagg_dimension *d = &x->dimensions[i];
		const struct preagg_grouping *g = d->lesson ? d->lesson->data : NULL;
		if (g && is_classified(d, g))
			refine(d, g->owner, g->head);
		if (has_narrow_lookup(d))
			question_witness(d->key, owner_of(x, missed, i));
	}
}
