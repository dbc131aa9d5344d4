/* The proof that a summary answers a query. */
#include "engine/executor/preagg/summary_priv.h"
#include "engine/executor/scan/value.h"

static bool passes(const struct preagg_dimension *d, uint32_t code, __int128 number)
{
	struct str value = { code ? (const char *)&number : NULL, sizeof(number) };
	if (code && d->is_coded) {
		value = preagg_values_get(preagg_dictionary_values(d->dictionary), code);
		if (d->key && d->key->about->type.kind == SEGMENT_INT) {
			number = segment_load_signed(sizeof(int64_t), value.p);
			value = (struct str){ (const char *)&number, sizeof(number) };
		}
	}
	for (size_t i = 0; i < d->filters.n; i++)
		if (!scan_predicate_passes(d->filters.v[i], value))
			return false;
	return true;
}

int32_t preagg_treat(const struct preagg_dimension *d, const struct preagg_grouping_head *head,
                     uint32_t code)
{
	const struct preagg_key *k = d->key;
	const __int128 number = head->min + (__int128)((int64_t)code - 1) * head->unit;
	if (d->filters.n && !passes(d, code, number))
		return PREAGG_DROPPED;
	if (!k)
		return d->step == SIZE_MAX || (code && number) ? 0 : PREAGG_DROPPED;
	if (code && !d->is_coded) {
		const __int128 distance = number - k->min;
		if (distance < 0 || distance >= (__int128)k->max_code * k->unit)
			return PREAGG_UNSEEN;
		/* A division would take most of the time of a proof. */
		code = (uint32_t)(k->unit > 1 ? (int64_t)distance / k->unit : distance) + 1;
	}
	if (!code && !k->nulls)
		return PREAGG_UNSEEN;
	return k->classes && k->classes->map ? k->classes->map[code] : (int32_t)code - !k->nulls;
}

/* Returns a code up to which the query treats the codes from this one on alike. Ranges are then tested only at their bounds. */
static uint32_t same_until(const struct preagg_dimension *d,
                           const struct preagg_grouping_head *head, uint32_t code)
{
	const __int128 number = (__int128)head->min + code - 1;
	if (!code || d->key || !d->filters.n || head->unit != 1 || number > INT64_MAX)
		return code;
	__int128 further = head->n_codes - 1 - code;
	for (size_t i = 0; i < d->filters.n; i++) {
		const __int128 own =
			scan_predicate_same_until(d->filters.v[i], (int64_t)number) - number;
		further = own < further ? own : further;
	}
	return code + (uint32_t)further;
}

/* No row that passes has an unseen value, so a class of only those is dropped. In a class that is kept, such a value is harmless
 * only if the file cannot have it. */
static void try_proof(const struct preagg_dimension *d, struct preagg_proof *proof)
{
	const struct preagg_grouping *g = proof->grouping;
	const size_t n = g->head.n_classes;
	autofree bool *has_unseen = xcalloc(n + 1, sizeof(*has_unseen));
	int32_t *to = proof->to = xreallocarray(proof->to, n + 1, sizeof(*to));
	for (size_t class = 0; class < n; class ++)
		to[class] = PREAGG_UNSEEN;
	proof->holds = true;
	proof->needs_all_groups = false;
	proof->kept.n = 0;
	int32_t own = PREAGG_UNSEEN;
	for (uint32_t code = 0, next = 0; proof->holds && code < g->head.n_codes; code++) {
		const uint16_t class = g->classes[code];
		if (class == PREAGG_NO_CLASS)
			continue;
		if (code >= next) {
			own = preagg_treat(d, &g->head, code);
			next = same_until(d, &g->head, code) + 1;
		}
		if (own == PREAGG_UNSEEN)
			has_unseen[class] = true;
		else if (to[class] == PREAGG_UNSEEN)
			to[class] = own;
		else
			proof->holds = to[class] == own;
	}
	for (size_t class = 0; class < n; class ++) {
		to[class] = to[class] == PREAGG_UNSEEN ? PREAGG_DROPPED : to[class];
		if (to[class] == PREAGG_DROPPED)
			continue;
		vec_push(&proof->kept, (uint16_t)class);
		proof->needs_all_groups |= has_unseen[class];
	}
}

bool preagg_prove(const struct preagg_summarizer *x, const struct preagg_file *f)
{
	for (size_t i = 0; f->block && i < x->n_dimensions; i++) {
		const struct preagg_dimension *d = &x->dimensions[i];
		struct preagg_proof *proof = f->proofs[i];
		if (!preagg_file_needs(f, i))
			continue;
		/* A key is classified again only for more codes. */
		const uint32_t stamp =
			d->key && d->key->classes ? d->key->classes->max_code + 1 : 0;
		if (!proof->to || proof->stamp != stamp)
			try_proof(d, proof);
		proof->stamp = stamp;
		if (!proof->holds || (proof->needs_all_groups && !f->is_whole))
			return false;
	}
	return f->block != NULL;
}
