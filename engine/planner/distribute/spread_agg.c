/* Aggregates: where the groups lie, or in two steps, or after the rows have moved. */
#include <math.h>
#include <string.h>

#include "engine/planner/distribute/spread.h"
#include "engine/parser/functions/aggregates.h"

#define FEW_GROUPS 20000
#define FEW_PARTIAL_ROWS 200000
/* A key with so many values for each node spreads rows evenly; more keys only cost. */
#define MANY_VALUES 50
#define PARTIALS_MAX 2 /* of one aggregate */

/* Of an aggregate with a single partial result; else NULL. */
static const struct plan_aggregate *split_of(const char *function)
{
	const struct plan_aggregate *a = plan_aggregate(function, 1);
	return a && a->how != PLAN_MERGE_MEAN ? a : NULL;
}

static bool is_average(const struct spreader *s, const struct rel_agg *a)
{
	const char *type = s->q->columns[a->col].type;
	return strcmp(a->function, "avg") == 0 && type && strcmp(type, "DOUBLE") == 0 &&
	       !a->call->is_volatile;
}

/* Its values become further groups of the first step. */
static bool is_of_values(const struct rel_agg *a)
{
	return a->distinct && !a->filter;
}

static bool has_values(const struct rel *n)
{
	bool any = false;
	for (size_t i = 0; i < n->n_aggs; i++)
		any |= is_of_values(&n->aggs[i]);
	return any;
}

static bool can_split(const struct spreader *s, const struct rel *n)
{
	double rows_per_state = s->random       ? HUGE_VAL
	                        : has_values(n) ? 1
	                                        : n->kids[0]->rows / n->rows / (double)s->n_workers;
	for (size_t i = 0; i < n->n_aggs; i++) {
		const struct rel_agg *a = &n->aggs[i];
		if (!is_of_values(a) &&
		    !(a->plain && (split_of(a->function) || is_average(s, a))) &&
		    !(a->signature && rows_per_state >= plan_aggregate_state(a->function)))
			return false;
	}
	return true;
}

/* One aggregate of the first step; gives its column. */
static uint32_t partial(struct spreader *s, struct rel *first, const char *call, const char *type,
                        const struct rel_agg *a)
{
	struct rel_text t = REL_TEXT_INIT;
	struct rel_agg *p = &first->aggs[first->n_aggs++];
	*p = (struct rel_agg){ .col = rel_column_new(s->q, type), .function = a->function };
	rel_text_add(&t, call);
	rel_text_add(&t, "(");
	if (a->signature || a->arg)
		rel_text_expr(&t, a->signature ? a->arguments : a->arg);
	else
		rel_text_add(&t, "*");
	rel_text_add(&t, ")");
	if (a->filter) {
		rel_text_add(&t, " FILTER (WHERE ");
		rel_text_expr(&t, a->filter);
		rel_text_add(&t, ")");
	}
	rel_text_add(&t, a->signature ? " EXPORT_STATE" : "");
	p->call = rel_text_take(&t, s->q);
	rel_text_free(&t);
	rel_cols_push(&first->cols, p->col);
	return p->col;
}

static uint32_t add_group(struct spreader *s, struct rel *first, const struct rel_agg *a)
{
	uint32_t col;
	if (!rel_expr_column(a->arg, &col)) {
		struct rel *kid = first->kids[0],
			   *p = first->kids[0] = rel_new(s->q, REL_PROJECT, 1);
		col = rel_column_new(s->q, a->arg_type);
		p->kids[0] = kid;
		p->spread = kid->spread;
		p->made = rel_alloc(s->q, sizeof(*p->made));
		p->made[p->n_made++] = (struct rel_made){ col, a->arg };
		p->cols = rel_cols_new(s->q, kid->cols.v, kid->cols.n, 1);
		rel_cols_push(&p->cols, col);
		plan_estimate(s, p);
	}
	if (!rel_cols_has(&first->cols, col)) {
		first->groups[first->n_groups++] = (struct rel_group){ col, col };
		rel_cols_push(&first->cols, col);
	}
	return col;
}

static void combine(struct spreader *s, struct rel *first, struct rel_agg *a)
{
	const char *type = s->q->columns[a->col].type;
	const struct plan_aggregate *split = split_of(a->function);
	struct rel_text t = REL_TEXT_INIT;
	rel_text_add(&t, type ? "CAST(" : "");
	if (is_of_values(a)) {
		(void)buf_addf(&t.sql, "%s(DISTINCT ", a->function);
		rel_text_col(&t, add_group(s, first, a));
		rel_text_add(&t, ")");
	} else if (split) {
		bool counts = split->how == PLAN_MERGE_COUNT;
		uint32_t col = partial(s, first, split->name, counts ? "BIGINT" : type, a);
		rel_text_add(&t, counts ? "coalesce(" : "");
		rel_text_add(&t, split->merge);
		rel_text_add(&t, "(");
		rel_text_col(&t, col);
		rel_text_add(&t, counts ? "), 0)" : ")");
	} else if (a->signature) {
		rel_text_add(&t, "finalize(combine_aggr(to_aggregate_state(");
		rel_text_col(&t,
		             partial(s, first, a->function, "VARCHAR", a)); /* it travels as text */
		(void)buf_addf(&t.sql, ", '%s', ", a->function);
		rel_text_expr(&t, a->signature);
		rel_text_add(&t, ")))");
	} else { /* an average */
		uint32_t sum = partial(s, first, "sum", "DOUBLE", a);
		uint32_t count = partial(s, first, "count", "BIGINT", a);
		rel_text_add(&t, "CAST(sum(");
		rel_text_col(&t, sum);
		rel_text_add(&t, ") AS DOUBLE) / sum(");
		rel_text_col(&t, count);
		rel_text_add(&t, ")");
	}
	if (type) {
		rel_text_add(&t, " AS ");
		rel_text_add(&t, type);
		rel_text_add(&t, ")");
	}
	a->call = rel_text_take(&t, s->q);
	a->arg = a->filter = NULL;
	rel_text_free(&t);
}

/* The columns by which groups are told apart quickly enough. */
static struct rel_cols moving_keys(struct spreader *s, const struct rel *n, const struct rel *kid)
{
	struct rel_cols all = rel_cols_new(s->q, NULL, 0, n->n_groups);
	for (size_t i = 0; i < n->n_groups; i++)
		rel_cols_push(&all, n->groups[i].from);
	const struct rel_cols *from = n->parts ? n->parts : &all;
	double best = 0, together = 1;
	size_t at = 0;
	for (size_t i = 0; i < from->n; i++) {
		double d = plan_distinct(kid, from->v[i]);
		together *= d;
		if (d > best)
			best = d, at = i;
	}
	double enough = MANY_VALUES * (double)s->n_workers;
	if (best > enough)
		return rel_cols_new(s->q, &from->v[at], 1, 0);
	return together > enough ? *from : all;
}

static struct rel *in_two_steps(struct spreader *s, struct rel *n, bool gather)
{
	struct rel *kid = n->kids[0], *first = rel_new(s->q, REL_AGG, 1);
	first->kids[0] = kid;
	first->cols = rel_cols_new(s->q, NULL, 0, n->n_groups + PARTIALS_MAX * n->n_aggs);
	first->groups = rel_alloc(s->q, (n->n_groups + n->n_aggs + 1) * sizeof(*first->groups));
	for (size_t i = 0; i < n->n_groups; i++) {
		uint32_t from = n->groups[i].from;
		first->groups[first->n_groups++] = (struct rel_group){ from, from };
		if (!rel_cols_has(&first->cols, from))
			rel_cols_push(&first->cols, from);
	}
	first->aggs = rel_alloc(s->q, (PARTIALS_MAX * n->n_aggs + 1) * sizeof(*first->aggs));
	for (size_t i = 0; i < n->n_aggs; i++)
		combine(s, first, &n->aggs[i]);
	first->spread = kid->spread;
	first->rows = n->rows * (double)s->n_workers < kid->rows ? n->rows * (double)s->n_workers
	                                                         : kid->rows;
	first->known = kid->known;
	first->distinct = kid->distinct;
	struct rel_cols keys = gather ? (struct rel_cols){ 0 } : moving_keys(s, n, kid);
	n->kids[0] = plan_move_to(s, first, gather ? PLAN_ONE : PLAN_PART, gather ? NULL : &keys);
	n->spread = n->kids[0]->spread;
	return n;
}

static bool grouped(const struct rel *n, uint32_t col)
{
	size_t i = 0;
	while (i < n->n_groups && n->groups[i].from != col)
		i++;
	return i < n->n_groups;
}

/* DISTINCT aggregates of one column: of its values in each group, which are groups themselves. */
static bool by_values(struct spreader *s, struct rel *n)
{
	uint32_t col = 0, other;
	for (size_t i = 0; i < n->n_aggs; i++) {
		const struct rel_agg *a = &n->aggs[i];
		if (!is_of_values(a) || !rel_expr_column(a->arg, i ? &other : &col) ||
		    (i && other != col))
			return false;
	}
	if (!n->n_aggs || n->n_sets || n->n_groupings)
		return false;
	struct rel *values = rel_new(s->q, REL_AGG, 1);
	values->kids[0] = n->kids[0];
	values->groups = rel_alloc(s->q, (n->n_groups + 2) * sizeof(*values->groups));
	values->cols = rel_cols_new(s->q, NULL, 0, n->n_groups + 1);
	for (size_t i = 0; i <= n->n_groups; i++) {
		uint32_t from = i < n->n_groups ? n->groups[i].from : col;
		if (rel_cols_has(&values->cols, from))
			continue;
		values->groups[values->n_groups++] = (struct rel_group){ from, from };
		rel_cols_push(&values->cols, from);
	}
	for (size_t i = 0; i < n->n_aggs; i++) {
		struct rel_agg *a = &n->aggs[i];
		const char *type = s->q->columns[a->col].type;
		struct rel_text t = REL_TEXT_INIT;
		rel_text_add(&t, type ? "CAST(" : "");
		rel_text_add(&t, a->function);
		rel_text_add(&t, "(");
		rel_text_expr(&t, a->arg);
		rel_text_add(&t, type ? ") AS " : ")");
		rel_text_add(&t, type ? type : "");
		rel_text_add(&t, type ? ")" : "");
		a->call = rel_text_take(&t, s->q);
		rel_text_free(&t);
		a->plain = true;
		a->distinct = false;
	}
	/* Then the groups lie together already. */
	if (n->n_groups) {
		values->parts = rel_alloc(s->q, sizeof(*values->parts));
		*values->parts =
			rel_cols_new(s->q, values->cols.v, values->cols.n - !grouped(n, col), 0);
	}
	n->kids[0] = values;
	return true;
}

struct rel *plan_spread_agg(struct spreader *s, struct rel *n)
{
	struct rel_cols groups = rel_cols_new(s->q, NULL, 0, n->n_groups);
	for (size_t i = 0; i < n->n_groups; i++)
		rel_cols_push(&groups, n->groups[i].from);
	n->kids[0] = plan_spread_node(s, n->kids[0]);
	const struct plan_spread *d = n->kids[0]->spread;
	if (d->lie != PLAN_PART || n->partial || plan_is_pinned(s, n) ||
	    (!n->n_sets && plan_is_together(d, &groups))) {
		n->spread = d;
		return n;
	}
	if (by_values(s, n))
		n->kids[0] = plan_spread_node(s, n->kids[0]);
	struct rel *kid = n->kids[0];
	if (kid->spread->lie != PLAN_PART ||
	    (!n->n_sets && plan_is_together(kid->spread, &groups))) {
		n->spread = kid->spread;
		return n;
	}
	bool few = s->random ? plan_dice(s, 2)
	                     : n->rows < FEW_GROUPS || fmin(n->rows * (double)s->n_workers,
	                                                    kid->rows) < FEW_PARTIAL_ROWS;
	bool gather = n->n_sets || !n->n_groups || few;
	/* Whatever the estimate: rows that lie together are often of one group, and a row costs several times more to move than to group. */
	bool shrinks = !s->random || plan_dice(s, 3) > 0;
	bool splits = can_split(s, n) && (shrinks || !n->n_groups);
	if ((!splits || has_values(n)) && n->n_groups && !n->n_sets && kid->rows > FEW_GROUPS &&
	    !s->random)
		gather = false;
	if (splits)
		return in_two_steps(s, n, gather);
	struct rel_cols keys = gather ? (struct rel_cols){ 0 } : moving_keys(s, n, kid);
	n->kids[0] = plan_move_to(s, kid, gather ? PLAN_ONE : PLAN_PART, gather ? NULL : &keys);
	n->spread = n->kids[0]->spread;
	return n;
}
