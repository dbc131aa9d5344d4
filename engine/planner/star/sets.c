/* A scan serves grouping sets by grouping by all their keys at once. If that leaves about as many groups as rows, each set becomes an
 * aggregate with a scan of its own, in which distinct values are counted too. */
#include "engine/planner/rel/copy.h"
#include "engine/planner/star/partial.h"
#include "engine/planner/star/preagg.h"
#include "engine/planner/star/star.h"

enum { SETS_MAX = 16, ROWS_PER_GROUP = 4, GROUPING_COLUMNS_MAX = 30 };

/* Estimates the groups of a single scan. The values of distinct counts are among its keys. */
static double combined_groups(const struct distributor *s, struct rel *agg)
{
	plan_estimate(s, agg);
	double groups = agg->rows / (double)agg->n_sets;
	for (size_t call = 0; call < agg->n_aggs; call++) {
		const struct rel_agg *a = &agg->aggs[call];
		for (size_t i = 0; a->distinct && i < a->arg->uses.n; i++)
			groups *= plan_distinct(agg->kids[0], a->arg->uses.v[i]);
	}
	return groups;
}

static bool is_worth_splitting(const struct distributor *s, struct rel *n)
{
	return n->op == REL_AGG && n->n_sets > 1 && n->n_sets <= SETS_MAX && !rel_is_volatile(n) &&
	       plan_partial_has_scan_calls(n) && plan_preagg_plain_star(s, n) &&
	       plan_partial_can_copy(s, n->kids[0]) &&
	       combined_groups(s, n) * (double)ROWS_PER_GROUP > n->kids[0]->rows;
}

static bool has_short_groupings(const struct rel *agg)
{
	bool all = true;
	for (size_t i = 0; i < agg->n_groupings; i++)
		all &= agg->groupings[i].expr->args.n <= GROUPING_COLUMNS_MAX;
	return all;
}

/* GROUPING() has a bit for each argument that the set lacks. The last argument has the lowest. */
static const struct rel_expr *grouping_in(struct rel_query *q, const struct rel_cols *set,
                                          const struct rel_expr *call)
{
	int bits = 0;
	for (size_t i = 0; i < call->args.n; i++)
		bits = 2 * bits + !rel_expr_within(call->args.v[i], set);
	return rel_new_cast(q, plan_star_integer(q, bits), "BIGINT", 0);
}

/* Returns the rows of one set under the aggregate's columns. The result shares the aggregate's input. */
static struct rel *rows_of_set(struct rel_query *q, const struct rel *agg,
                               const struct rel_cols *set)
{
	struct rel *one = rel_copy_node(q, agg);
	one->n_sets = one->n_groupings = 0;
	one->cols = rel_cols_new(q, set->v, set->n, agg->n_aggs);
	one->groups = rel_alloc(q, (set->n + 1) * sizeof(*one->groups));
	for (one->n_groups = 0; one->n_groups < set->n; one->n_groups++)
		one->groups[one->n_groups] =
			(struct rel_group){ set->v[one->n_groups], set->v[one->n_groups] };
	for (size_t i = 0; i < agg->n_aggs; i++)
		rel_cols_push(&one->cols, agg->aggs[i].col);
	struct rel *rows = rel_new_projection(q, one);
	for (size_t i = 0; i < agg->n_groups; i++) {
		const struct rel_group *g = &agg->groups[i];
		rel_project(q, rows, g->col,
		            rel_cols_has(set, g->from)
		                    ? rel_new_column(q, g->from)
		                    : rel_new_constant(q, q->columns[g->col].type, NULL));
	}
	for (size_t i = 0; i < agg->n_groupings; i++)
		rel_project(q, rows, agg->groupings[i].col,
		            grouping_in(q, set, agg->groupings[i].expr));
	return rows;
}

static bool has_plain_groups(const struct rel_query *q, const struct rel *agg)
{
	bool all = true;
	for (size_t i = 0; i < agg->n_groups; i++)
		all &= plan_star_type(q->columns[agg->groups[i].col].type).type != 0;
	return all;
}

bool plan_preagg_split_sets(struct distributor *s, struct rel *n)
{
	if (!is_worth_splitting(s, n) || !has_short_groupings(n) || !has_plain_groups(s->q, n))
		return false;
	struct rel *all = plan_partial_union(s->q, &n->cols, n->n_sets);
	for (size_t i = 0; i < n->n_sets; i++) {
		const struct rel *rows = rows_of_set(s->q, n, &n->sets[i]);
		struct rel_copier c = rel_copier_new(s->q);
		all->kids[i] = rel_copy(&c, rows);
		all->maps[i] = rel_copy_columns(&c, &n->cols);
	}
	*n = *all;
	return true;
}
