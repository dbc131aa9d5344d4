/* Chooses groupings. Values share a class if the planner's proposal, this query and the previous grouping all treat them alike. */
#include <errno.h>

#include "engine/common/types/value.h"
#include "engine/executor/preagg/compound.h"
#include "engine/executor/preagg/summary_priv.h"
#include "lib/data/json.h"

/* Without its literals, a lookup in a table of grants pairs each value with each of its users. */
enum { PROPOSAL_REPEATS_MAX = 1 << 18 };

bool preagg_draft_propose(const struct preagg_summarizer *x, size_t dimension, int64_t until_us,
                          struct preagg_draft *draft)
{
	const struct preagg_key *own = x->dimensions[dimension].key, *k = &draft->key;
	struct preagg_job job = x->preagg->job;
	if (!own || !preagg_key_has_lookup(own) || draft->by_lesson)
		return true;
	const json_t *json = json_object_get(own->json, "grouping");
	struct preagg_key *p = &draft->proposal;
	*p = (struct preagg_key){ .json = json ? json : own->json,
		                  .column = k->column,
		                  .step = k->step,
		                  .about = own->about,
		                  .dictionary = k->dictionary,
		                  .min = k->min,
		                  .unit = k->unit,
		                  .max_code = k->max_code,
		                  .nulls = k->nulls,
		                  .most_repeats = PROPOSAL_REPEATS_MAX };
	job.select = job.select_anew;
	if (own->compound) {
		preagg_compound_propose(own, p, &job);
		return true;
	}
	/* The query's own classes cover a dictionary, but perhaps not all numbers of these files. */
	const bool covered =
		k->dictionary || (!x->dimensions[dimension].filters.n && own->min <= k->min &&
	                          own->min + (__int128)own->max_code * own->unit >=
	                                  k->min + (__int128)k->max_code * k->unit);
	return (!json && covered) || preagg_proposal_continue(draft, &job, until_us);
}

static uint64_t month_of(int64_t days)
{
	int year = 0, month = 0, day = 0;
	types_date_of(days, &year, &month, &day);
	return (uint64_t)year * 12 + (uint64_t)month;
}

/* Reports ask for whole months, or else for any days. */
static bool keeps_months(const struct preagg_dimension *d, const struct preagg_draft *draft,
                         const struct preagg_grouping_head *head)
{
	enum { DAYS_MAX = 3000000 };
	struct preagg_dimension filters = *d;
	filters.key = NULL;
	bool all = !d->is_coded && d->filters.n && draft->key.about->type.id == XCHG_DATE &&
	           head->min > -DAYS_MAX && head->min < DAYS_MAX;
	int32_t before = 0;
	for (uint32_t code = 1; all && code < head->n_codes; code++) {
		const int32_t own = preagg_treat(&filters, head, code);
		all = code == 1 || own == before ||
		      month_of(head->min + code - 1) != month_of(head->min + code - 2);
		before = own;
	}
	return all;
}

static uint64_t previous_class(const struct preagg_grouping *g,
                               const struct preagg_grouping_head *head, uint32_t code)
{
	const __int128 distance = g && head->unit ? (__int128)head->min - g->head.min : 0,
		       at = code + (head->unit > 1 ? distance / head->unit : distance);
	return g && at > 0 && at < g->head.n_codes ? g->classes[at] : PREAGG_NO_CLASS;
}

static uint64_t mix(uint64_t label, uint64_t more)
{
	return segment_hash_int((int64_t)(segment_hash_int((int64_t)(label + 1)) + more));
}

/* Numbers the labels in the order of their first use. False: there are too many. */
static bool number_labels(const uint64_t *labels, struct preagg_grouping_head *head,
                          uint16_t *classes)
{
	struct preagg_hash h = { .width = 2 };
	uint32_t slots[PREAGG_BATCH];
	uint8_t added[PREAGG_BATCH];
	for (size_t at = 0; at < head->n_codes && h.n <= PREAGG_NO_CLASS; at += PREAGG_BATCH) {
		const size_t n =
			head->n_codes - at < PREAGG_BATCH ? head->n_codes - at : PREAGG_BATCH;
		if (2 * (h.n + n) > h.capacity)
			preagg_hash_resize(&h, 4 * (h.n + n));
		preagg_hash_add(&h, labels + at, n, slots, added);
		for (size_t i = 0; i < n; i++) {
			uint64_t *class = &h.cells[slots[i] * h.width];
			*class = added[i] ? head->n_classes++ : *class;
			classes[at + i] = (uint16_t)*class;
		}
	}
	free(h.cells);
	return h.n <= PREAGG_NO_CLASS;
}

static uint64_t label_of(int32_t own, const struct preagg_grouping *previous,
                         const struct preagg_grouping_head *head, uint32_t code)
{
	return (uint64_t)(uint32_t)own << 16 | previous_class(previous, head, code);
}

void preagg_grouping_refine(const struct preagg_dimension *d,
                            const struct preagg_grouping *previous, struct preagg_grouping *g)
{
	autofree uint64_t *labels = xcalloc(g->head.n_codes, sizeof(*labels));
	for (uint32_t code = 1; code < g->head.n_codes; code++)
		labels[code] = label_of(preagg_treat(d, &g->head, code), previous, &g->head, code)
		                       << 2 |
		               1;
	g->head.n_classes = 0;
	(void)number_labels(labels, &g->head, g->classes);
}

bool preagg_draft_write(const struct preagg_dimension *d, struct preagg_draft *draft,
                        uint32_t first, uint32_t last, const struct preagg_grouping *previous,
                        struct buf *out)
{
	const struct preagg_key *k = &draft->key;
	const int32_t *proposed =
		draft->proposal.classes ? draft->proposal.classes->map : draft->labels;
	struct preagg_grouping_head head = { .n_codes = last + 2 - first };
	if (!d->is_coded) {
		head.min = k->min + (first - 1) * k->unit;
		head.unit = k->unit;
	}
	const bool by_month = keeps_months(d, draft, &head),
		   by_filter = d->filters.n && !by_month && !draft->by_lesson,
		   by_code = draft->by_value || by_filter ||
	                     (d->key ? !preagg_key_has_lookup(d->key) : !d->filters.n);
	previous = draft->by_lesson ? d->lesson->data : previous;
	autofree uint64_t *labels = by_code ? NULL : xcalloc(head.n_codes, sizeof(*labels));
	autofree uint16_t *classes = xcalloc(head.n_codes, sizeof(*classes));
	size_t kept = 0;
	for (uint32_t code = 1; code < head.n_codes; code++) { /* NULL has a class of its own */
		const int32_t own = preagg_treat(d, &head, code);
		kept += own >= 0;
		if (by_code) {
			classes[code] = (uint16_t)code;
			continue;
		}
		uint64_t label = label_of(own, previous, &head, code);
		if (proposed)
			label = mix(label, (uint64_t)proposed[code + first - 1]);
		if (by_month)
			label = mix(label, month_of(head.min + code - 1));
		labels[code] = label << 2 | 1;
	}
	draft->keeps = (double)(kept + 1) / head.n_codes;
	head.n_classes = by_code ? head.n_codes : 0;
	if (by_code ? head.n_classes > PREAGG_NO_CLASS : !number_labels(labels, &head, classes))
		return false;
	(void)buf_add(out, &head, sizeof(head));
	(void)buf_add(out, classes, head.n_codes * sizeof(*classes));
	for (uint32_t code = 1; d->is_coded && code < head.n_codes; code++) {
		const struct str value =
			preagg_values_get(preagg_dictionary_values(d->dictionary), code);
		(void)buf_addle(out, value.len, sizeof(uint32_t));
		(void)buf_add(out, value.p, value.len);
	}
	return !out->overflow;
}
