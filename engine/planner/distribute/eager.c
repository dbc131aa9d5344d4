/* Eager aggregation. Facts that are grouped by attributes of a dimension are first grouped by its key. */
#include <string.h>

#include "engine/parser/functions/aggregates.h"
#include "engine/planner/distribute/spread.h"

#define ROWS_MIN 200000
#define ROWS_PER_GROUP 4

static bool is_mergeable(const struct spreader *s, const struct rel *n)
{
	bool all = n->op == REL_AGG && !n->partial && !rel_is_volatile(n);
	for (size_t i = 0; all && i < n->n_aggs; i++) {
		const struct plan_aggregate *a = plan_aggregate(n->aggs[i].function, 1);
		all = a && a->how != PLAN_MERGE_MEAN && n->aggs[i].plain &&
		      s->q->columns[n->aggs[i].col].type;
	}
	return all;
}

static bool has_arguments(const struct rel *agg, const struct rel *side)
{
	bool all = true;
	for (size_t i = 0; i < agg->n_aggs; i++)
		all &= rel_expr_within(agg->aggs[i].call, &side->cols);
	return all;
}

static void need(bool *needed, const struct rel_expr *e)
{
	for (uint32_t i = 0; i < e->n_holes; i++)
		needed[e->holes[i].col] = true;
}

/* Whether the aggregate may go down to n's first input. Adds the columns that the operator reads. */
static bool pass(const struct rel *agg, const struct rel *n, bool *needed)
{
	bool join = n->op == REL_JOIN && (n->join == REL_INNER || n->join == REL_LEFT);
	if ((!join && n->op != REL_PROJECT) || rel_is_volatile(n) ||
	    !has_arguments(agg, n->kids[0]))
		return false;
	for (size_t i = 0; i < n->n_eq; i++)
		needed[n->eq[i].left] = true;
	for (size_t i = 0; i < n->where.n; i++)
		need(needed, n->where.v[i]);
	for (size_t i = 0; i < n->n_made; i++)
		need(needed, n->made[i].expr);
	return true;
}

/* NULL: there is no column to group by, or one whose equal values can be told apart. */
static struct rel *grouped(struct spreader *s, const struct rel *agg, struct rel *input,
                           const bool *needed)
{
	struct rel *n = rel_new(s->q, REL_AGG, 1);
	n->kids[0] = input;
	n->partial = true;
	n->cols = rel_cols_new(s->q, NULL, 0, input->cols.n + agg->n_aggs);
	n->groups = rel_alloc(s->q, (input->cols.n + 1) * sizeof(*n->groups));
	for (const uint32_t *col = input->cols.v; col < input->cols.v + input->cols.n; col++) {
		const char *type = s->q->columns[*col].type;
		if (!needed[*col] || rel_cols_has(&n->cols, *col))
			continue;
		if (!type || strstr(type, "DOUBLE") || strstr(type, "FLOAT") ||
		    strstr(type, "INTERVAL"))
			return NULL;
		n->groups[n->n_groups++] = (struct rel_group){ *col, *col };
		rel_cols_push(&n->cols, *col);
	}
	plan_estimate(s, n);
	return n->n_groups ? n : NULL;
}

/* Moves the call into `first`, and leaves what merges its results. */
static void split_call(struct rel_query *q, struct rel_agg *a, struct rel *first)
{
	const struct plan_aggregate *how = plan_aggregate(a->function, 1);
	const char *type = q->columns[a->col].type;
	_cleanup_(rel_text_free) struct rel_text t = REL_TEXT_INIT;
	struct rel_agg *partial = &first->aggs[first->n_aggs++];
	*partial = *a;
	partial->col = rel_column_new(q, type);
	rel_cols_push(&first->cols, partial->col);
	rel_text_col(&t, partial->col);
	*a = (struct rel_agg){
		.col = a->col, .function = how->merge, .arg = rel_text_take(&t, q), .plain = true
	};
	(void)buf_addf(&t.sql, "%s(", how->merge);
	rel_text_expr(&t, a->arg);
	(void)buf_addf(&t.sql, ")::%s", type);
	a->call = rel_text_take(&t, q);
}

static void insert(struct rel_query *q, struct rel *agg, struct rel *first)
{
	first->aggs = rel_alloc(q, (agg->n_aggs + 1) * sizeof(*first->aggs));
	for (size_t i = 0; i < agg->n_aggs; i++)
		split_call(q, &agg->aggs[i], first);
	struct rel **at = &agg->kids[0];
	for (; *at != first->kids[0]; at = &(*at)->kids[0]) {
		(*at)->rows = -1;
		(*at)->cols = rel_cols_new(q, (*at)->cols.v, (*at)->cols.n, first->n_aggs);
		for (size_t i = 0; i < first->n_aggs; i++)
			rel_cols_push(&(*at)->cols, first->aggs[i].col);
	}
	*at = first;
}

/* A merged count of no rows would be NULL. */
static bool counts_nothing(const struct rel *n)
{
	bool counts = false;
	for (size_t i = 0; i < n->n_aggs; i++)
		counts |= strcmp(n->aggs[i].function, "count") == 0;
	return counts && (!n->n_groups || n->n_sets);
}

void plan_aggregate_early(struct spreader *s, struct rel *n)
{
	for (size_t i = 0; !n->recursive && i < n->n_kids; i++)
		plan_aggregate_early(s, n->kids[i]);
	if (!is_mergeable(s, n) || counts_nothing(n))
		return;
	plan_estimate(s, n);
	bool *needed = rel_alloc(s->q, s->q->n_columns);
	for (size_t i = 0; i < n->n_groups; i++)
		needed[n->groups[i].from] = true;
	struct rel *best = NULL;
	double rows = n->kids[0]->rows;
	for (struct rel *above = n->kids[0]; pass(n, above, needed); above = above->kids[0]) {
		struct rel *first =
			above->op == REL_JOIN ? grouped(s, n, above->kids[0], needed) : NULL;
		if (first &&
		    (s->random ? plan_dice(s, 2) > 0
		               : rows > ROWS_MIN && rows > first->kids[0]->rows / 2 &&
		                         first->rows * ROWS_PER_GROUP < rows &&
		                         (!best || first->rows < ROWS_PER_GROUP * best->rows)))
			best = first;
	}
	if (best)
		insert(s->q, n, best);
}
