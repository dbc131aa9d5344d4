/* Eager aggregation. Facts that are grouped by attributes of a dimension are first grouped by its key. */
#include <string.h>

#include "engine/parser/functions/aggregates.h"
#include "engine/planner/distribute/distribution.h"
#include "engine/planner/star/preagg.h"
#include "engine/planner/star/partial.h"

#define ROWS_MIN 200000
#define ROWS_PER_GROUP 4
#define ROWS_PER_NARROW_GROUP 1.2

static bool is_mergeable(const struct distributor *s, const struct rel *n)
{
	bool all = n->op == REL_AGG && !rel_is_volatile(n);
	for (size_t i = 0; all && i < n->n_aggs; i++) {
		const struct plan_aggregate *a = plan_aggregate(n->aggs[i].function, 1);
		all = a && a->how != PLAN_MERGE_MEAN && n->aggs[i].plain &&
		      s->q->columns[n->aggs[i].col].type;
	}
	return all;
}

/* Whether the aggregate may go down to n's first input. Adds the columns that the operator reads. */
static bool pass(const struct rel *agg, const struct rel *n, bool *needed)
{
	bool join = n->op == REL_JOIN && (n->join == REL_INNER || n->join == REL_LEFT);
	if ((!join && n->op != REL_PROJECT) || rel_is_volatile(n) ||
	    !plan_partial_splits(agg, n->kids[0], false, needed))
		return false;
	plan_partial_need(n, needed);
	return true;
}

static struct rel *grouped(struct distributor *s, struct rel *input, const bool *needed)
{
	struct rel *n = plan_partial_new(s, input, needed);
	return n && n->n_groups ? n : NULL;
}

/* A merged count of no rows would need a projection above the aggregate. */
static bool counts_nothing(const struct rel *n)
{
	bool counts = false;
	for (size_t i = 0; i < n->n_aggs; i++)
		counts |= strcmp(n->aggs[i].function, "count") == 0;
	return counts && (!n->n_groups || n->n_sets);
}

/* Without ALL, a set operation needs each row of an input once. */
static void deduplicate_inputs(struct distributor *s, struct rel *setop)
{
	for (size_t i = 0; !strstr(setop->setop, "ALL") && i < setop->n_kids; i++) {
		bool *needed = rel_alloc(s->q, s->q->n_columns);
		for (size_t k = 0; k < setop->maps[i].n; k++)
			needed[setop->maps[i].v[k]] = true;
		struct rel *input = setop->kids[i], *once = grouped(s, input, needed);
		if (once && (s->random ? plan_dice(s, 2) > 0
		                       : input->rows > ROWS_MIN &&
		                                 once->rows * ROWS_PER_GROUP < input->rows))
			setop->kids[i] = once;
	}
}

void plan_aggregate_early(struct distributor *s, struct rel *n)
{
	if (n->op == REL_SETOP)
		deduplicate_inputs(s, n);
	for (size_t i = 0; !n->recursive && i < n->n_kids; i++)
		plan_aggregate_early(s, n->kids[i]);
	if (!is_mergeable(s, n) || counts_nothing(n))
		return;
	plan_estimate(s, n);
	if (plan_preagg_joins_all(s, n))
		return;
	bool *needed = rel_alloc(s->q, s->q->n_columns);
	plan_partial_need(n, needed);
	struct rel *best = NULL;
	bool pivots = n->n_aggs > 1 && plan_partial_pivoted(n->aggs);
	double rows = n->kids[0]->rows;
	for (struct rel *above = n->kids[0]; pass(n, above, needed); above = above->kids[0]) {
		struct rel *first =
			above->op == REL_JOIN ? grouped(s, above->kids[0], needed) : NULL;
		/* Grouping by a key is much cheaper than by many of its attributes. */
		double gain = first && n->n_groups > 2 * first->n_groups ? ROWS_PER_NARROW_GROUP
		                                                         : ROWS_PER_GROUP;
		if (first && (s->random ? plan_dice(s, 2) > 0
		                        : rows > ROWS_MIN && rows > first->kids[0]->rows / 2 &&
		                                  first->rows * gain < rows &&
		                                  (!best || pivots ||
		                                   first->rows < ROWS_PER_GROUP * best->rows)))
			best = first;
	}
	if (best)
		(void)plan_partial_insert(s->q, n, best, false);
}
