/* DuckDB computes the totals of a correlated subquery only for the keys of the outer rows, with a semi join below the aggregate. If most
 * keys occur anyway, the join moves above the aggregate, so that the scan can compute the totals. */
#include "engine/planner/rel/copy.h"
#include "engine/planner/star/preagg.h"

/* The join must keep at least a quarter of the rows. */
enum { KEPT_SHARE = 4 };

/* The rows that the join would have dropped must not fail the query. */
static bool cannot_fail(const struct rel_expr *e)
{
	if (e->kind == REL_EXPR_CAST && str_eqs(str_of(e->type), "DOUBLE") && e->args.v[0]->type &&
	    !str_eqs(str_of(e->args.v[0]->type), "VARCHAR"))
		e = e->args.v[0];
	return e->kind == REL_EXPR_COLUMN || e->kind == REL_EXPR_CONSTANT;
}

static bool groups_by(const struct rel *agg, uint32_t col)
{
	for (size_t i = 0; i < agg->n_groups; i++)
		if (agg->groups[i].from == col && agg->groups[i].col == col)
			return true;
	return false;
}

static bool commutes(const struct rel *agg, const struct rel *join)
{
	bool all = join->op == REL_JOIN && join->join == REL_SEMI && join->n_eq && !join->where.n &&
	           join->kids[1]->op == REL_REF && !agg->n_sets && !agg->n_groupings;
	for (size_t i = 0; all && i < join->n_eq; i++)
		all = groups_by(agg, join->eq[i].left);
	for (const struct rel_agg *a = agg->aggs; all && a < agg->aggs + agg->n_aggs; a++)
		all = a->plain && !a->filter && (!a->arg || cannot_fail(a->arg));
	return all;
}

static bool aggregate_first(struct distributor *s, struct rel *n)
{
	struct rel *join = n->op == REL_AGG ? n->kids[0] : NULL;
	if (!join || !commutes(n, join) || plan_table_rows(s, join) < (double)s->p->in->preagg_rows)
		return false;
	struct rel *totals = rel_copy_node(s->q, n);
	totals->kids[0] = join->kids[0];
	totals->rows = -1;
	plan_estimate(s, join);
	if (join->rows * (double)KEPT_SHARE < join->kids[0]->rows ||
	    !plan_is_small_aggregate(s, totals))
		return false;
	*n = *rel_copy_node(s->q, join);
	n->kids[0] = totals;
	n->cols = rel_cols_new(s->q, totals->cols.v, totals->cols.n, 0);
	n->rows = -1;
	return true;
}

/* NOLINTNEXTLINE(misc-no-recursion): bounded by REL_DEPTH_MAX */
bool plan_preagg_totals_first(struct distributor *s, struct rel *n)
{
	bool changed = false;
	for (size_t i = 0; !n->recursive && i < n->n_kids; i++)
		changed |= plan_preagg_totals_first(s, n->kids[i]);
	return aggregate_first(s, n) || changed;
}
