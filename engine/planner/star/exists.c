/* DuckDB decorrelates EXISTS with a condition other than equalities by reading the outer rows twice: the subquery joins their distinct
 * values, its domain. If the subquery's tables are small, the condition returns to the join instead, which can then be a lookup. */
#include "engine/planner/rel/copy.h"
#include "engine/planner/star/preagg.h"
#include "engine/planner/star/star.h"

enum { ROWS_PER_MEMBER = 8, EXPRESSION_MAX = 1000 };

struct correlation {
	struct rel_query *q;
	const struct rel *join;
	const struct rel_expr **outer; /* Each column's value in terms of the outer row, or NULL. */
	struct rel_exprs where;        /* The conditions that depend on the outer row. */
	bool failed;
};

/* Returns the aggregate that n refers to, if it only groups the outer rows; else NULL. */
static const struct rel *domain_of(const struct correlation *c, const struct rel *n)
{
	const struct rel *agg = n->op == REL_REF ? c->q->ctes[n->number]->kids[0] : NULL;
	if (!agg || agg->op != REL_AGG || agg->n_aggs || agg->n_sets || agg->n_groupings)
		return NULL;
	const struct rel *rows = agg->kids[0];
	return rows->op == REL_REF && rows->number == c->join->kids[0]->number ? agg : NULL;
}

/* NOLINTNEXTLINE(misc-no-recursion): bounded by REL_DEPTH_MAX */
static bool reads_domain(const struct correlation *c, const struct rel *n)
{
	bool any = domain_of(c, n);
	for (size_t i = 0; !any && i < n->n_kids; i++)
		any = reads_domain(c, n->kids[i]);
	return any;
}

static uint32_t origin_of(const struct rel *ref, uint32_t col)
{
	return ref->maps[0].v[rel_cols_find(&ref->cols, col)];
}

/* Returns whether the join pairs each outer row with its own values in the domain n, and notes the pairs of columns. */
static bool match_domain(struct correlation *c, const struct rel *n)
{
	const struct rel *join = c->join, *domain = domain_of(c, n);
	if (!domain || n->cols.n != join->n_eq)
		return false;
	for (const struct rel_eq *e = join->eq; e < join->eq + join->n_eq; e++) {
		if (!e->nulls || !rel_cols_has(&n->cols, e->right) || c->outer[e->right] ||
		    origin_of(domain->kids[0], origin_of(n, e->right)) !=
		            origin_of(join->kids[0], e->left))
			return false;
		c->outer[e->right] = rel_new_column(c->q, e->left);
	}
	return true;
}

static bool reads_outer(const struct correlation *c, const struct rel_expr *e)
{
	bool any = false;
	for (size_t i = 0; i < e->uses.n; i++)
		any |= c->outer[e->uses.v[i]] != NULL;
	return any;
}

/* NOLINTNEXTLINE(misc-no-recursion): bounded as expr.h says */
static const struct rel_expr *correlated(struct correlation *c, const struct rel_expr *e)
{
	if (!reads_outer(c, e))
		return e;
	if (e->kind == REL_EXPR_COLUMN)
		return c->outer[e->column];
	struct rel_expr copy = *e;
	copy.args = (struct rel_exprs){ 0 };
	for (size_t i = 0; i < e->args.n; i++)
		rel_exprs_push(c->q, &copy.args, correlated(c, e->args.v[i]));
	e = rel_expr_new(c->q, copy);
	c->failed |= e->size > EXPRESSION_MAX;
	return e;
}

/* Moves the expressions that read the outer row from an operator to c, and the others to `copy`. Without a copy, all move to c. */
static void pull_up(struct correlation *c, const struct rel *n, struct rel *copy)
{
	struct rel_query *q = c->q;
	for (size_t i = 0; i < n->n_eq; i++) {
		const struct rel_eq *eq = &n->eq[i];
		const struct rel_expr *e =
			rel_new_compare(q, eq->nulls ? REL_NOT_DISTINCT_FROM : REL_EQUAL,
		                        rel_new_column(q, eq->left), rel_new_column(q, eq->right));
		if (copy && !reads_outer(c, e))
			copy->eq[copy->n_eq++] = *eq;
		else
			rel_exprs_push(q, &c->where, correlated(c, e));
	}
	for (size_t i = 0; i < n->where.n; i++) {
		const struct rel_expr *e = n->where.v[i];
		rel_exprs_push(q, copy && !reads_outer(c, e) ? &copy->where : &c->where,
		               correlated(c, e));
	}
	for (size_t i = 0; i < n->n_made; i++) {
		if (copy && !reads_outer(c, n->made[i].expr))
			rel_project(q, copy, n->made[i].col, n->made[i].expr);
		else
			c->outer[n->made[i].col] = correlated(c, n->made[i].expr);
	}
}

/* Returns the subquery without its domain, or NULL if nothing is left. It does not change n.
 * NOLINTNEXTLINE(misc-no-recursion): bounded by REL_DEPTH_MAX */
static struct rel *without_domain(struct correlation *c, struct rel *n)
{
	if (!reads_domain(c, n))
		return n;
	if (match_domain(c, n))
		return NULL;
	c->failed |= rel_is_volatile(n) || !(n->op == REL_FILTER || n->op == REL_PROJECT ||
	                                     (n->op == REL_JOIN && n->join == REL_INNER));
	struct rel *copy = rel_new(c->q, n->op, n->n_kids);
	copy->cols = rel_cols_new(c->q, NULL, 0, n->cols.n);
	copy->eq = rel_alloc(c->q, (n->n_eq + 1) * sizeof(*n->eq));
	size_t kept = 0;
	for (size_t i = 0; !c->failed && i < n->n_kids; i++) {
		struct rel *kid = without_domain(c, n->kids[i]);
		for (size_t k = 0; kid && k < kid->cols.n; k++)
			rel_cols_push(&copy->cols, kid->cols.v[k]);
		if (kid)
			copy->kids[kept++] = kid;
	}
	if (c->failed)
		return NULL;
	pull_up(c, n, kept == n->n_kids ? copy : NULL);
	return kept == n->n_kids ? copy : copy->kids[0];
}

/* An equality becomes a key. It must be null-safe, because a MARK join would otherwise treat NULL as IN does. */
static void add_condition(struct rel_query *q, struct rel *join, const struct rel_expr *e)
{
	struct rel *filter = join->kids[1];
	struct rel_eq eq = { .nulls = true };
	for (size_t i = 0; e->compare == REL_EQUAL && i < 2; i++) {
		if (!rel_expr_column(e->args.v[i], &eq.left) ||
		    !rel_expr_column(e->args.v[!i], &eq.right) ||
		    rel_cols_has(&filter->cols, eq.left) || !rel_cols_has(&filter->cols, eq.right))
			continue;
		join->eq[join->n_eq++] = eq;
		rel_exprs_push(q, &filter->where, plan_star_not_null(q, e->args.v[!i]));
		return;
	}
	rel_exprs_push(q, &join->where, e);
}

/* If the scan does not aggregate, a semi join without keys would compare all pairs of rows. DuckDB decorrelates a MARK join again. */
static void semi_to_mark(struct rel_query *q, struct rel *n)
{
	struct rel *join = rel_copy_node(q, n), *filter = rel_new(q, REL_FILTER, 1);
	join->join = REL_MARK;
	join->mark = rel_column_new(q, "BOOLEAN");
	join->cols = rel_cols_new(q, n->cols.v, n->cols.n, 1);
	rel_cols_push(&join->cols, join->mark);
	filter->kids[0] = join;
	filter->cols = n->cols;
	rel_exprs_push(q, &filter->where, rel_new_column(q, join->mark));
	*n = *filter;
}

static bool correlate(struct distributor *s, struct rel *join)
{
	if (join->op != REL_JOIN || (join->join != REL_MARK && join->join != REL_SEMI) ||
	    !join->n_eq || join->where.n || join->kids[0]->op != REL_REF)
		return false;
	struct rel_query *q = s->q;
	struct correlation c = { .q = q, .join = join };
	const struct rel *entry = q->ctes[join->kids[0]->number];
	const double rows = plan_input_rows(s, entry->kids[0]),
		     small = rows / (double)ROWS_PER_MEMBER;
	if (entry->recursive || rows < (double)s->p->in->preagg_rows ||
	    plan_table_rows(s, join->kids[1]) > small || !reads_domain(&c, join->kids[1]))
		return false;
	c.outer = (const struct rel_expr **)rel_alloc(q, q->n_columns * sizeof(struct rel_expr *));
	struct rel *subquery = without_domain(&c, join->kids[1]);
	if (c.failed || !subquery)
		return false;
	plan_estimate(s, subquery);
	if (subquery->rows > small)
		return false;
	struct rel *filter = join->kids[1] = rel_new(q, REL_FILTER, 1);
	filter->kids[0] = subquery;
	filter->cols = subquery->cols;
	join->eq = rel_alloc(q, (c.where.n + 1) * sizeof(*join->eq));
	join->n_eq = 0;
	for (size_t i = 0; i < c.where.n; i++)
		add_condition(q, join, c.where.v[i]);
	if (join->join == REL_SEMI && !join->n_eq)
		semi_to_mark(q, join);
	return true;
}

/* NOLINTNEXTLINE(misc-no-recursion): bounded by REL_DEPTH_MAX */
static bool correlate_all(struct distributor *s, struct rel *n, bool aggregated)
{
	bool changed = false;
	for (size_t i = 0; !n->recursive && i < n->n_kids; i++)
		changed |= correlate_all(s, n->kids[i], aggregated || n->op == REL_AGG);
	return (aggregated && correlate(s, n)) || changed;
}

void plan_preagg_correlate(struct distributor *s)
{
	if (!s->p->in->preagg_rows)
		return;
	const bool has_totals = plan_preagg_totals_first(s, s->q->root);
	if (!correlate_all(s, s->q->root, false) && !has_totals)
		return;
	s->q->root = plan_sink_entries(s->q->root);
	rel_prune(s->q);
}
