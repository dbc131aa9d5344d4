/* Eager aggregation. Facts that are grouped by attributes of a dimension are first grouped by its key. */
#include <string.h>

#include "engine/parser/functions/aggregates.h"
#include "engine/planner/distribute/spread.h"

#define ROWS_MIN 200000
#define ROWS_PER_GROUP 4
#define ROWS_PER_NARROW_GROUP 1.2

static bool is_mergeable(const struct spreader *s, const struct rel *n)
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
static const struct rel_hole *pivoted(const struct rel_agg *a)
{
	const struct rel_expr *e = a->arg;
	if (!e || e->n_holes < 2 || a->filter || strcmp(a->function, "sum") != 0 ||
	    !str_starts(str_of(e->text), "(CASE WHEN "))
		return NULL;
	const struct rel_hole *last = &e->holes[e->n_holes - 1];
	const char *then = strstr(e->text, " THEN ");
	if (!then || then + strlen(" THEN ") != e->text + last->at || strstr(e->text + 2, "CASE"))
		return NULL;
	struct str rest = str_of(e->text + last->at);
	return str_starts(rest, " ELSE NULL::") || str_starts(rest, " ELSE '0'::") ||
	                       str_starts(rest, " ELSE '0.00'::")
	               ? last
	               : NULL;
}

static void need(bool *needed, const struct rel_expr *e)
{
	for (uint32_t i = 0; i < e->n_holes; i++)
		needed[e->holes[i].col] = true;
}

static bool has_arguments(const struct rel *agg, const struct rel *side, bool *needed)
{
	for (const struct rel_agg *a = agg->aggs; agg->n_aggs && a < agg->aggs + agg->n_aggs; a++) {
		if (rel_expr_within(a->call, &side->cols))
			continue;
		const struct rel_hole *value = pivoted(a);
		if (!value || !rel_cols_has(&side->cols, value->col))
			return false;
		for (const struct rel_hole *h = a->arg->holes; h < value; h++)
			needed[h->col] = true;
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
static struct rel *grouped(struct spreader *s, size_t n_aggs, struct rel *input, const bool *needed)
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
		if (!type || strstr(type, "DOUBLE") || strstr(type, "FLOAT") ||
		    strstr(type, "INTERVAL"))
			return NULL;
		n->groups[n->n_groups++] = (struct rel_group){ *col, *col };
		rel_cols_push(&n->cols, *col);
	}
	plan_estimate(s, n);
	return n->n_groups ? n : NULL;
}

static void set_call(struct rel_query *q, struct rel_agg *a, const char *function,
                     struct rel_text *argument)
{
	*a = (struct rel_agg){ .col = a->col,
		               .function = function,
		               .arg = rel_text_take(argument, q),
		               .plain = true };
	(void)buf_addf(&argument->sql, "%s(", function);
	rel_text_expr(argument, a->arg);
	(void)buf_addf(&argument->sql, ")::%s", q->columns[a->col].type);
	a->call = rel_text_take(argument, q);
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
	_cleanup_(rel_text_free) struct rel_text t = REL_TEXT_INIT;
	struct rel_agg partial = *a;
	if (rel_expr_within(a->call, &first->kids[0]->cols)) {
		rel_text_col(&t, add_partial(q, first, partial));
	} else {
		rel_text_col(&t, a->arg->holes[a->arg->n_holes - 1].col);
		set_call(q, &partial, "sum", &t);
		rel_text_expr(&t, a->arg);
		t.holes[t.n - 1].col = add_partial(q, first, partial);
	}
	set_call(q, a, plan_aggregate(a->function, 1)->merge, &t);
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

/* Without ALL, a set operation needs each row of an input once. */
static void deduplicate_inputs(struct spreader *s, struct rel *setop)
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

void plan_aggregate_early(struct spreader *s, struct rel *n)
{
	if (n->op == REL_SETOP)
		deduplicate_inputs(s, n);
	for (size_t i = 0; !n->recursive && i < n->n_kids; i++)
		plan_aggregate_early(s, n->kids[i]);
	if (!is_mergeable(s, n) || counts_nothing(n))
		return;
	plan_estimate(s, n);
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
