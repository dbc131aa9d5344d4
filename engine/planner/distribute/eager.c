/* Eager aggregation. Facts that are grouped by attributes of a dimension are first grouped by its key. */
#include <string.h>

#include "engine/parser/functions/aggregates.h"
#include "engine/planner/distribute/distribution.h"
#include "engine/planner/star/preagg.h"
#include "engine/common/types/names.h"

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

/* Of sum(CASE WHEN … THEN column END), as pivots have it, the column: it can be summed before the condition is known. Else NULL. */
static const struct rel_expr *pivoted(const struct rel_agg *a)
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

static void need(bool *needed, const struct rel_expr *e)
{
	for (size_t i = 0; i < e->uses.n; i++)
		needed[e->uses.v[i]] = true;
}

static bool has_arguments(const struct rel *agg, const struct rel *side, bool *needed)
{
	for (const struct rel_agg *a = agg->aggs; agg->n_aggs && a < agg->aggs + agg->n_aggs; a++) {
		if (rel_expr_within(a->call, &side->cols))
			continue;
		const struct rel_expr *value = pivoted(a);
		if (!value || !rel_cols_has(&side->cols, value->column))
			return false;
		need(needed, a->arg->args.v[0]);
	}
	return true;
}

/* Whether the aggregate may go down to n's first input. Adds the columns that the operator reads. */
static bool pass(const struct rel *agg, const struct rel *n, bool *needed)
{
	bool join = n->op == REL_JOIN && (n->join == REL_INNER || n->join == REL_LEFT);
	if ((!join && n->op != REL_PROJECT) || rel_is_volatile(n) ||
	    !has_arguments(agg, n->kids[0], needed))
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
static struct rel *grouped(struct distributor *s, size_t n_aggs, struct rel *input,
                           const bool *needed)
{
	struct rel *n = rel_new(s->q, REL_AGG, 1);
	n->kids[0] = input;
	n->partial = true;
	n->cols = rel_cols_new(s->q, NULL, 0, input->cols.n + n_aggs);
	n->groups = rel_alloc(s->q, (input->cols.n + 1) * sizeof(*n->groups));
	for (const uint32_t *col = input->cols.v; col < input->cols.v + input->cols.n; col++) {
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
	return n->n_groups ? n : NULL;
}

static void set_call(struct rel_query *q, struct rel_agg *a, const char *function,
                     const struct rel_expr *arg)
{
	const struct rel_expr *call = rel_new_aggregate(q, function, REL_ARGS(arg), NULL, 0);
	*a = (struct rel_agg){ .col = a->col,
		               .function = function,
		               .arg = arg,
		               .call = rel_new_cast(q, call, q->columns[a->col].type, REL_POSTFIX),
		               .plain = true };
}

static uint32_t add_partial(struct rel_query *q, struct rel *first, struct rel_agg call)
{
	for (size_t i = 0; i < first->n_aggs; i++)
		if (rel_expr_same(first->aggs[i].call, call.call))
			return first->aggs[i].col;
	call.col = rel_column_new(q, q->columns[call.col].type);
	first->aggs[first->n_aggs++] = call;
	rel_cols_push(&first->cols, call.col);
	return call.col;
}

/* Moves the call into `first`, and leaves what merges its results. */
static void split_call(struct rel_query *q, struct rel_agg *a, struct rel *first)
{
	struct rel_agg partial = *a;
	bool pivots = !rel_expr_within(a->call, &first->kids[0]->cols);
	if (pivots)
		set_call(q, &partial, "sum", pivoted(a));
	const struct rel_expr *arg = rel_new_column(q, add_partial(q, first, partial));
	if (pivots)
		arg = rel_new_list(q, REL_EXPR_CASE,
		                   REL_ARGS(a->arg->args.v[0], arg, a->arg->args.v[2]));
	set_call(q, a, plan_aggregate(a->function, 1)->merge, arg);
}

static void insert(struct rel_query *q, struct rel *agg, struct rel *first)
{
	first->aggs = rel_alloc(q, (agg->n_aggs + 1) * sizeof(*first->aggs));
	for (size_t i = 0; i < agg->n_aggs; i++)
		split_call(q, &agg->aggs[i], first);
	struct rel **at = &agg->kids[0];
	for (; *at != first->kids[0]; at = &(*at)->kids[0]) {
		(*at)->rows = -1;
		const struct rel_cols had = (*at)->cols;
		(*at)->cols = rel_cols_new(q, NULL, 0, had.n + first->n_aggs);
		for (size_t i = 0; i < had.n; i++)
			if (rel_cols_has(&first->cols, had.v[i]) ||
			    !rel_cols_has(&first->kids[0]->cols, had.v[i]))
				rel_cols_push(&(*at)->cols, had.v[i]);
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

/* Without ALL, a set operation needs each row of an input once. */
static void deduplicate_inputs(struct distributor *s, struct rel *setop)
{
	for (size_t i = 0; !strstr(setop->setop, "ALL") && i < setop->n_kids; i++) {
		bool *needed = rel_alloc(s->q, s->q->n_columns);
		for (size_t k = 0; k < setop->maps[i].n; k++)
			needed[setop->maps[i].v[k]] = true;
		struct rel *input = setop->kids[i], *once = grouped(s, 0, input, needed);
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
	for (size_t i = 0; i < n->n_groups; i++)
		needed[n->groups[i].from] = true;
	struct rel *best = NULL;
	bool pivots = n->n_aggs > 1 && pivoted(n->aggs);
	double rows = n->kids[0]->rows;
	for (struct rel *above = n->kids[0]; pass(n, above, needed); above = above->kids[0]) {
		struct rel *first = above->op == REL_JOIN
		                            ? grouped(s, n->n_aggs, above->kids[0], needed)
		                            : NULL;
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
		insert(s->q, n, best);
}
