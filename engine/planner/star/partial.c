#include "engine/planner/star/partial.h"

#include <string.h>

#include "engine/common/types/names.h"
#include "engine/parser/functions/aggregates.h"
#include "engine/planner/rel/copy.h"
#include "engine/planner/star/preagg.h"
#include "engine/planner/star/star.h"

enum { COLUMNS_MAX = 1 << 13 }; /* Copying stops once the query has this many columns. */

static void need(bool *needed, const struct rel_expr *e)
{
	for (size_t i = 0; i < e->uses.n; i++)
		needed[e->uses.v[i]] = true;
}

void plan_partial_need(const struct rel *n, bool *needed)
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

const struct rel_expr *plan_partial_pivoted(const struct rel_agg *a)
{
	const struct rel_expr *e = a->arg;
	if (!e || a->filter || strcmp(a->function, "sum") != 0 || e->kind != REL_EXPR_CASE ||
	    e->args.n != 3)
		return NULL;
	const struct rel_expr *when = e->args.v[0], *then = e->args.v[1], *other = e->args.v[2];
	bool neutral = other->kind == REL_EXPR_CONSTANT &&
	               (!other->name || !other->name[strspn(other->name, "0.")]);
	return neutral && when->uses.n && then->kind == REL_EXPR_COLUMN ? then : NULL;
}

/* Returns whether e is NULL when its columns are.
 * NOLINTNEXTLINE(misc-no-recursion): bounded as expr.h says */
static bool is_strict(const struct rel_expr *e)
{
	if (*plan_star_operator(e))
		return is_strict(e->args.v[0]) || is_strict(e->args.v[1]);
	return e->kind == REL_EXPR_CAST ? is_strict(e->args.v[0]) : e->kind == REL_EXPR_COLUMN;
}

/* Returns whether e only compares, chooses and converts values. A conversion that can fail is accepted only with `any_cast`.
 * NOLINTNEXTLINE(misc-no-recursion): bounded as expr.h says */
static bool only_chooses(const struct rel_expr *e, bool any_cast)
{
	bool all = e->kind < REL_EXPR_CAST ||
	           (e->kind == REL_EXPR_CAST && (any_cast || e->flags & REL_TRY)) ||
	           (e->kind == REL_EXPR_CALL && strcasecmp(e->name, "coalesce") == 0);
	for (size_t i = 0; all && i < e->args.n; i++)
		all = only_chooses(e->args.v[i], any_cast);
	return all;
}

bool plan_partial_may_fail(const struct rel *agg)
{
	bool any = false;
	for (size_t i = 0; i < agg->n_aggs; i++) {
		const struct rel_agg *a = &agg->aggs[i];
		any |= a->arg && !only_chooses(a->arg, false);
		any |= a->filter && !only_chooses(a->filter, false);
	}
	return any;
}

static bool is_call(const struct rel_agg *a, const char *function)
{
	return strcmp(a->function, function) == 0;
}

static bool can_merge(const struct rel_agg *a, bool outer)
{
	if (!a->plain || !a->call->type || !plan_aggregate(a->function, 1))
		return false;
	if (is_call(a, "avg") && types_parse(a->call->type).kind != TYPES_DOUBLE)
		return false;
	const bool basic = is_call(a, "sum") || is_call(a, "count") || is_call(a, "avg") ||
	                   is_call(a, "min") || is_call(a, "max");
	return !outer || (basic && !a->filter &&
	                  (!a->arg || is_strict(a->arg) || only_chooses(a->arg, true)));
}

bool plan_partial_splits(const struct rel *agg, const struct rel *input, bool outer, bool *needed)
{
	for (size_t i = 0; i < agg->n_aggs; i++) {
		const struct rel_agg *a = &agg->aggs[i];
		if (a->distinct) {
			need(needed, a->call);
		} else if (!can_merge(a, outer)) {
			return false;
		} else if (!rel_expr_within(a->call, &input->cols)) {
			const struct rel_expr *value = plan_partial_pivoted(a);
			if (!value || !rel_cols_has(&input->cols, value->column))
				return false;
			need(needed, a->arg->args.v[0]);
		}
	}
	return true;
}

struct rel *plan_partial_new(struct distributor *s, struct rel *input, const bool *needed)
{
	struct rel *n = rel_new(s->q, REL_AGG, 1);
	n->kids[0] = input;
	n->partial = true;
	n->cols = rel_cols_new(s->q, NULL, 0, input->cols.n);
	n->groups = rel_alloc(s->q, (input->cols.n + 1) * sizeof(*n->groups));
	for (const uint32_t *col = input->cols.v; col != vec_end(&input->cols); col++) {
		const char *type = s->q->columns[*col].type;
		if (!needed[*col] || rel_cols_has(&n->cols, *col))
			continue;
		if (!type || types_holds(type, TYPES_DOUBLE) || types_holds(type, TYPES_FLOAT) ||
		    types_holds(type, TYPES_INTERVAL))
			return NULL;
		n->groups[n->n_groups++] = (struct rel_group){ *col, *col };
		rel_cols_push(&n->cols, *col);
	}
	plan_estimate(s, n);
	return n;
}

bool plan_partial_has_scan_calls(const struct rel *agg)
{
	static const char *const names[] = { "sum", "count", "min",
		                             "max", "avg",   "roost_decimal_sum" };
	size_t known = 0;
	for (size_t i = 0; i < agg->n_aggs; i++)
		for (size_t k = 0; k < ARRAY_LEN(names); k++)
			known += strcmp(agg->aggs[i].function, names[k]) == 0;
	return known == agg->n_aggs;
}

/* NOLINTNEXTLINE(misc-no-recursion): bounded by REL_DEPTH_MAX */
bool plan_partial_can_copy(const struct distributor *s, const struct rel *n)
{
	bool all = !s->p->pin && s->q->n_columns < COLUMNS_MAX && !rel_is_volatile(n) &&
	           n->op != REL_SORT && n->op != REL_WINDOW && n->join != REL_ASOF &&
	           n->join != REL_ASOF_LEFT && plan_partial_has_scan_calls(n) &&
	           (n->op != REL_SCAN || plan_is_plain_scan(&s->p->q->scans[n->number]));
	for (size_t i = 0; i < n->n_aggs; i++) /* the last digits of a sum may differ */
		all &= !plan_star_is_real(plan_star_type(n->aggs[i].call->type).type);
	for (size_t i = 0; all && i < n->n_kids; i++)
		all = plan_partial_can_copy(s, n->kids[i]);
	return all;
}

struct rel *plan_partial_union(struct rel_query *q, const struct rel_cols *cols, size_t branches)
{
	struct rel *n = rel_new(q, REL_SETOP, branches);
	n->setop = "UNION ALL";
	n->cols = *cols;
	n->maps = rel_alloc(q, branches * sizeof(*n->maps));
	return n;
}

/* ---- calls ---- */

struct splitter {
	struct rel_query *q;
	struct rel *partial, *merging;
	struct rel *finish; /* a projection of the merged results */
	bool outer;
};

struct rel_agg plan_partial_call(struct rel_query *q, const char *type, const char *function,
                                 const struct rel_expr *arg, const struct rel_expr *filter)
{
	const struct rel_expr *call = rel_new_aggregate(
		q, function, arg ? REL_ARGS(arg) : (struct rel_exprs){ 0 }, filter, 0);
	return (struct rel_agg){ .function = function,
		                 .arg = arg,
		                 .filter = filter,
		                 .call = rel_new_cast(q, call, type, REL_POSTFIX),
		                 .plain = true };
}

/* Adds a call to the aggregate n unless it is already there, and returns the call's column. */
static const struct rel_expr *add_call(struct rel_query *q, struct rel *n, struct rel_agg call)
{
	for (size_t i = 0; i < n->n_aggs; i++)
		if (rel_expr_same(n->aggs[i].call, call.call))
			return rel_new_column(q, n->aggs[i].col);
	call.col = rel_column_new(q, call.call->type);
	n->aggs[n->n_aggs++] = call;
	rel_cols_push(&n->cols, call.col);
	return rel_new_column(q, call.col);
}

/* NOLINTNEXTLINE(misc-no-recursion): bounded as expr.h says */
static const struct rel_expr *over_nulls(struct rel_query *q, const struct rel_expr *e)
{
	if (e->kind == REL_EXPR_COLUMN)
		return rel_new_constant(q, q->columns[e->column].type, NULL);
	struct rel_expr copy = *e;
	copy.args = (struct rel_exprs){ 0 };
	for (size_t i = 0; i < e->args.n; i++)
		rel_exprs_push(q, &copy.args, over_nulls(q, e->args.v[i]));
	return rel_expr_new(q, copy);
}

static const struct rel_expr *if_null(struct rel_query *q, const struct rel_expr *tested,
                                      const struct rel_expr *then, const struct rel_expr *otherwise)
{
	return rel_new_list(
		q, REL_EXPR_CASE,
		REL_ARGS(rel_new_list(q, REL_EXPR_IS_NULL, REL_ARGS(tested)), then, otherwise));
}

/* A row without a match has no partial result. It counts as one input row of NULLs. */
static const struct rel_expr *or_unmatched(const struct splitter *x, const struct rel_agg *a,
                                           const struct rel_expr *result)
{
	struct rel_query *q = x->q;
	const struct rel_expr *one = rel_new_constant(q, NULL, "1"),
			      *value = a->arg ? over_nulls(q, a->arg) : one;
	if (is_call(a, "count"))
		return if_null(q, result, if_null(q, value, rel_new_constant(q, NULL, "0"), one),
		               result);
	if (a->arg && is_strict(a->arg))
		return result;
	return if_null(q,
	               add_call(q, x->partial, plan_partial_call(q, "BIGINT", "count", NULL, NULL)),
	               rel_new_cast(q, value, a->call->type, 0), result);
}

/* Moves the call into the partial aggregate, and returns the call that merges its results. */
static struct rel_agg split_call(const struct splitter *x, struct rel_agg a)
{
	struct rel_query *q = x->q;
	const struct rel_expr *result;
	if (a.arg && !rel_expr_within(a.call, &x->partial->kids[0]->cols)) {
		result = add_call(
			q, x->partial,
			plan_partial_call(q, a.call->type, "sum", plan_partial_pivoted(&a), NULL));
		result = rel_new_list(q, REL_EXPR_CASE,
		                      REL_ARGS(a.arg->args.v[0], result, a.arg->args.v[2]));
	} else {
		result = add_call(q, x->partial, a);
		result = x->outer ? or_unmatched(x, &a, result) : result;
	}
	return plan_partial_call(q, a.call->type, plan_aggregate(a.function, 1)->merge, result,
	                         NULL);
}

/* Returns the merged result of a function of the call's argument. */
static const struct rel_expr *merged(const struct splitter *x, const char *type,
                                     const char *function, const struct rel_agg *a)
{
	return add_call(x->q, x->merging,
	                split_call(x, plan_partial_call(x->q, type, function, a->arg, a->filter)));
}

static void split_aggregate(const struct splitter *x, const struct rel_agg *a)
{
	struct rel_query *q = x->q;
	struct rel *n = x->merging;
	if (a->plain && is_call(a, "avg")) {
		/* Partial sums of integers stay exact, because they may cancel out. */
		const enum xchg_type of = plan_star_type(a->arg_type).type;
		const char *type = of >= XCHG_TINYINT && of <= XCHG_HUGEINT ? "HUGEINT" : "DOUBLE";
		const struct rel_expr *sum =
			rel_new_cast(q, merged(x, type, "sum", a), "DOUBLE", 0);
		rel_made_push(q, x->finish, a->col,
		              rel_new_operator(q, "/", sum, merged(x, "BIGINT", "count", a)));
	} else if (a->plain && is_call(a, "count") && (!n->n_groups || n->n_sets)) {
		/* The sum of no partial counts is NULL. */
		const struct rel_expr *count = merged(x, "BIGINT", "count", a);
		rel_made_push(q, x->finish, a->col,
		              if_null(q, count, rel_new_constant(q, NULL, "0"), count));
	} else {
		n->aggs[n->n_aggs] = a->distinct ? *a : split_call(x, *a);
		n->aggs[n->n_aggs++].col = a->col;
	}
}

/* Lets the operators from *at down to the partial aggregate's input return its results. Returns the place of that input, or NULL.
 * NOLINTNEXTLINE(misc-no-recursion): bounded by REL_DEPTH_MAX */
static struct rel **pass_results(struct rel_query *q, struct rel **at, const struct rel *partial)
{
	struct rel *n = *at, **found = NULL;
	if (n == partial->kids[0])
		return at;
	for (size_t i = 0; !found && i < n->n_kids; i++)
		found = pass_results(q, &n->kids[i], partial);
	if (!found)
		return NULL;
	const struct rel_cols had = n->cols;
	n->rows = -1;
	n->cols = rel_cols_new(q, NULL, 0, had.n + partial->n_aggs);
	for (size_t i = 0; i < had.n; i++)
		if (rel_cols_has(&partial->cols, had.v[i]) ||
		    !rel_cols_has(&partial->kids[0]->cols, had.v[i]))
			rel_cols_push(&n->cols, had.v[i]);
	for (size_t i = 0; i < partial->n_aggs; i++)
		rel_cols_push(&n->cols, partial->aggs[i].col);
	return found;
}

struct rel **plan_partial_insert(struct rel_query *q, struct rel *agg, struct rel *partial,
                                 bool outer)
{
	const struct splitter x = { q, partial, rel_copy_node(q, agg), rel_new(q, REL_PROJECT, 1),
		                    outer };
	/* An average has two calls, and unmatched rows need a count. */
	const size_t bytes = (2 * agg->n_aggs + 1) * sizeof(*agg->aggs);
	partial->aggs = rel_alloc(q, bytes);
	x.merging->aggs = rel_alloc(q, bytes);
	x.merging->n_aggs = 0;
	x.merging->cols = rel_cols_new(q, agg->cols.v, agg->cols.n, 1);
	for (size_t i = 0; i < agg->n_aggs; i++)
		split_aggregate(&x, &agg->aggs[i]);
	for (size_t i = 0; i < x.finish->n_made; i++) {
		struct rel_cols *cols = &x.merging->cols;
		const size_t at = rel_cols_find(cols, x.finish->made[i].col);
		if (at < cols->n)
			cols->v[at] = cols->v[--cols->n];
	}
	x.finish->kids[0] = x.merging;
	x.finish->cols = agg->cols;
	struct rel **at = pass_results(q, x.merging->kids, partial);
	*at = partial;
	*agg = x.finish->n_made ? *x.finish : *x.merging;
	return at;
}
