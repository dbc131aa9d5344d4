/* A scan cannot aggregate through UNION ALL, or through an outer join that extends its rows with NULLs. A partial aggregate below
 * them gives it one that it can compute. So does one below an operator that ignores duplicates. */
#include "engine/parser/functions/aggregates.h"
#include "engine/planner/star/preagg.h"
#include "engine/planner/star/star.h"
#include "lib/base/str.h"

enum { ROWS_PER_GROUP = 8, ROWS_PER_MATCH = 32, ROWS_PER_GUESSED_MATCH = 2 };

static void need(bool *needed, const struct rel_expr *e)
{
	for (size_t i = 0; i < e->uses.n; i++)
		needed[e->uses.v[i]] = true;
}

static void need_inputs(bool *needed, const struct rel *n)
{
	for (size_t i = 0; i < n->n_eq; i++)
		needed[n->eq[i].left] = needed[n->eq[i].right] = true;
	for (size_t i = 0; i < n->where.n; i++)
		need(needed, n->where.v[i]);
	for (size_t i = 0; i < n->n_made; i++)
		need(needed, n->made[i].expr);
	for (size_t i = 0; i < n->n_groups; i++)
		needed[n->groups[i].from] = true;
}

/* Whether it is NULL when its columns are. */
static bool is_strict(const struct rel_expr *e)
{
	if (*plan_star_operator(e))
		return is_strict(e->args.v[0]) || is_strict(e->args.v[1]);
	return e->kind == REL_EXPR_CAST ? is_strict(e->args.v[0]) : e->kind == REL_EXPR_COLUMN;
}

static bool can_split(const struct rel *agg, const struct rel *input, bool outer)
{
	bool all = true;
	for (size_t i = 0; all && i < agg->n_aggs; i++) {
		const struct rel_agg *a = &agg->aggs[i];
		bool counts = strcmp(a->function, "count") == 0;
		/* A merged count of no rows would be NULL. */
		all = counts ? agg->n_groups && !agg->n_sets
		             : strcmp(a->function, "sum") == 0 || strcmp(a->function, "min") == 0 ||
		                       strcmp(a->function, "max") == 0;
		all &= a->plain && !a->filter && a->call->type &&
		       rel_expr_within(a->call, &input->cols) &&
		       (!outer || !a->arg || is_strict(a->arg));
	}
	return all;
}

static struct rel *new_partial(struct rel_query *q, struct rel *input,
                               const struct rel_cols *groups, size_t n_aggs)
{
	struct rel *n = rel_new(q, REL_AGG, 1);
	n->kids[0] = input;
	n->partial = true;
	n->cols = rel_cols_new(q, NULL, 0, groups->n + n_aggs);
	n->groups = rel_alloc(q, groups->n * sizeof(*n->groups));
	n->aggs = rel_alloc(q, (n_aggs + 1) * sizeof(*n->aggs));
	for (size_t i = 0; i < groups->n; i++) {
		if (rel_cols_has(&n->cols, groups->v[i]))
			continue;
		n->groups[n->n_groups++] = (struct rel_group){ groups->v[i], groups->v[i] };
		rel_cols_push(&n->cols, groups->v[i]);
	}
	return n;
}

static struct rel_agg new_call(struct rel_query *q, uint32_t col, const char *function,
                               const struct rel_expr *arg)
{
	const struct rel_expr *call = rel_new_aggregate(
		q, function, arg ? REL_ARGS(arg) : (struct rel_exprs){ 0 }, NULL, 0);
	return (struct rel_agg){ .col = col,
		                 .function = function,
		                 .arg = arg,
		                 .call = rel_new_cast(q, call, q->columns[col].type, 0),
		                 .plain = true };
}

static uint32_t add_call(struct rel_query *q, struct rel *partial, const struct rel_agg *like,
                         const struct rel_expr *arg)
{
	uint32_t col = rel_column_new(q, like->call->type);
	partial->aggs[partial->n_aggs++] = new_call(q, col, like->function, arg);
	rel_cols_push(&partial->cols, col);
	return col;
}

static const struct rel_expr *in_branch(struct rel_query *q, const struct rel *all, size_t branch,
                                        const struct rel_expr *e)
{
	if (!e || !e->uses.n)
		return e;
	if (e->kind == REL_EXPR_COLUMN)
		return rel_new_column(q, all->maps[branch].v[rel_cols_find(&all->cols, e->column)]);
	struct rel_expr copy = *e;
	copy.args = (struct rel_exprs){ 0 };
	for (size_t i = 0; i < e->args.n; i++)
		rel_exprs_push(q, &copy.args, in_branch(q, all, branch, e->args.v[i]));
	return rel_expr_new(q, copy);
}

/* Moves the aggregate into each branch of its input. */
static struct rel *below_union(struct rel_query *q, const struct rel *partial)
{
	struct rel *all = partial->kids[0];
	for (size_t k = 0; k < all->n_kids; k++) {
		struct rel_cols map = rel_cols_new(q, NULL, 0, partial->cols.n);
		for (size_t i = 0; i < partial->n_groups; i++)
			rel_cols_push(
				&map,
				all->maps[k].v[rel_cols_find(&all->cols, partial->groups[i].from)]);
		all->kids[k] = new_partial(q, all->kids[k], &map, partial->n_aggs);
		for (size_t i = 0; i < partial->n_aggs; i++)
			rel_cols_push(&map, add_call(q, all->kids[k], &partial->aggs[i],
			                             in_branch(q, all, k, partial->aggs[i].arg)));
		all->maps[k] = map;
	}
	all->cols = partial->cols;
	all->rows = -1;
	return all;
}

static struct rel **larger_input(const struct distributor *s, struct rel *n)
{
	return &n->kids[plan_larger_input(s, n)];
}

/* NULL unless it leaves far fewer rows. Equal floating-point values can be told apart. */
static struct rel *grouped(struct distributor *s, struct rel *input, const bool *needed,
                           size_t n_aggs)
{
	struct rel_cols groups = rel_cols_new(s->q, NULL, 0, input->cols.n);
	for (const uint32_t *col = input->cols.v; col < input->cols.v + input->cols.n; col++) {
		if (!needed[*col])
			continue;
		enum xchg_type type = plan_star_type(s->q->columns[*col].type).type;
		if (!type || type == XCHG_FLOAT || type == XCHG_DOUBLE)
			return NULL;
		rel_cols_push(&groups, *col);
	}
	if (!groups.n)
		return NULL;
	struct rel *n = new_partial(s->q, input, &groups, n_aggs);
	plan_estimate(s, n);
	bool shrinks = n->rows * (double)ROWS_PER_GROUP < input->rows;
	n->rows = -1;
	return shrinks ? n : NULL;
}

static void split_calls(struct distributor *s, struct rel *agg, struct rel *partial)
{
	struct rel_query *q = s->q;
	for (size_t i = 0; i < agg->n_aggs; i++) {
		struct rel_agg *a = &agg->aggs[i];
		uint32_t col = add_call(q, partial, a, a->arg);
		const struct rel_expr *arg = rel_new_column(q, col);
		if (strcmp(a->function, "count") == 0) /* count(*) includes a row without a match */
			arg = rel_new_call(
				q, "coalesce",
				REL_ARGS(arg, rel_new_constant(q, NULL, a->arg ? "0" : "1")));
		*a = new_call(q, a->col, plan_aggregate(a->function, 1)->merge, arg);
		for (struct rel *n = agg->kids[0]; n != partial->kids[0]; n = *larger_input(s, n)) {
			n->cols = rel_cols_new(q, n->cols.v, n->cols.n, 1);
			rel_cols_push(&n->cols, col);
			n->rows = -1;
		}
	}
}

static bool split(struct distributor *s, struct rel *agg)
{
	bool *needed = rel_alloc(s->q, s->q->n_columns), outer = false;
	struct rel **at = &agg, *n = agg;
	for (; !outer && n->op != REL_SETOP; n = *at) {
		bool commutes = n == agg ||
		                (n->op != REL_CTE && n->op != REL_UNNEST && plan_star_below(s, n));
		outer = !commutes && n->op == REL_JOIN &&
		        (n->join == REL_LEFT || n->join == REL_RIGHT);
		if ((!commutes && !outer) || rel_is_volatile(n))
			return false;
		need_inputs(needed, n);
		at = larger_input(s, n);
	}
	if ((!outer && strcmp(n->setop, "UNION ALL") != 0) ||
	    plan_table_rows(s, n) < (double)s->p->in->preagg_rows || !can_split(agg, n, outer))
		return false;
	struct rel *partial = grouped(s, n, needed, agg->n_aggs);
	if (!partial)
		return false;
	/* Selective joins above would lose their runtime filters. */
	plan_estimate(s, agg->kids[0]);
	if (agg->kids[0]->rows * (double)ROWS_PER_MATCH < n->rows)
		return false;
	split_calls(s, agg, partial);
	*at = outer ? partial : below_union(s->q, partial);
	return true;
}

static bool ignores_duplicates(const struct distributor *s, const struct rel *n, size_t input)
{
	if (n->op == REL_SETOP)
		return !str_ends(str_of(n->setop), " ALL");
	return n->op == REL_JOIN && input == 1 && !plan_star_below(s, n) && !rel_is_volatile(n) &&
	       (n->join == REL_SEMI || n->join == REL_ANTI || n->join == REL_MARK);
}

/* Without a sample, the estimate of a condition on a name or a number is far too high. */
static bool filters_many_values(const struct distributor *s, const struct rel *n)
{
	bool any = false;
	for (size_t i = 0; i < n->where.n; i++) {
		const struct rel_cols *uses = &n->where.v[i]->uses;
		const struct rel_column *c = uses->n == 1 ? &s->q->columns[uses->v[0]] : NULL;
		any |= c && c->home && s->kept[c->home->number] < 0 &&
		       plan_table_distinct(s, c->home->number, c->name) > (double)ROWS_PER_MATCH;
	}
	for (size_t i = 0; !any && i < n->n_kids; i++)
		any = filters_many_values(s, n->kids[i]);
	return any;
}

/* As for the accounts that have no postings. */
static bool deduplicate(struct distributor *s, struct rel *n, size_t input)
{
	const struct rel *scan =
		ignores_duplicates(s, n, input) ? plan_star_scan(s, n->kids[input]) : NULL;
	if (!scan || plan_table_rows(s, scan) < (double)s->p->in->preagg_rows)
		return false;
	bool *needed = rel_alloc(s->q, s->q->n_columns);
	need_inputs(needed, n);
	for (size_t i = 0; n->op == REL_SETOP && i < n->maps[input].n; i++)
		needed[n->maps[input].v[i]] = true;
	struct rel *distinct = grouped(s, n->kids[input], needed, 0);
	if (!distinct)
		return false;
	/* A join with few of the values would lose its runtime filter. */
	plan_estimate(s, n->kids[0]);
	plan_estimate(s, distinct);
	double factor =
		filters_many_values(s, n->kids[0]) ? ROWS_PER_GUESSED_MATCH : ROWS_PER_MATCH;
	if (n->op == REL_JOIN && n->kids[0]->rows * factor < distinct->rows)
		return false;
	n->kids[input] = distinct;
	return true;
}

static bool split_all(struct distributor *s, struct rel *n)
{
	bool changed = n->op == REL_AGG && split(s, n);
	for (size_t i = 0; !n->recursive && i < n->n_kids; i++) {
		changed |= deduplicate(s, n, i);
		changed |= split_all(s, n->kids[i]);
	}
	return changed;
}

void plan_preagg_expose(struct distributor *s)
{
	if (s->p->in->preagg_rows && split_all(s, s->q->root))
		rel_prune(s->q);
}
