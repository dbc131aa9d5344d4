/* Aggregates: where the groups lie, or in two steps, or after the rows have moved. */
#include <math.h>
#include <string.h>

#include "engine/planner/distribute/spread.h"
#include "engine/parser/functions/aggregates.h"

#define FEW_GROUPS 20000
#define FEW_PARTIAL_ROWS 200000
/* A key with so many values for each node spreads rows evenly; more keys only cost. */
#define MANY_VALUES 50
#define PARTIALS_MAX 4 /* of one aggregate */

/* Of an aggregate with a single partial result; else NULL. */
static const struct plan_aggregate *split_of(const char *function)
{
	const struct plan_aggregate *a = plan_aggregate(function, 1);
	return a && a->how != PLAN_MERGE_MEAN ? a : NULL;
}

static bool is_average(const struct spreader *s, const struct rel_agg *a)
{
	const char *type = s->q->columns[a->col].type;
	return strcmp(a->function, "avg") == 0 && type && strcmp(type, "DOUBLE") == 0;
}

/* The sum of squared deviations, from each node's count ($0), variance ($1), mean ($2) and minimum ($3). A plain sum of squares
 * would cancel for values far from 0. Equal values give exactly 0, however their means were rounded. */
#define SQUARES                                                                               \
	"(sum($0 * $1) + CASE WHEN max($1) = 0 AND min($3) = max($3) THEN 0 ELSE "            \
	"list_sum(list_transform(list([$0, $2]), lambda p: p[1] * pow(p[2] - sum($0 * $2) / " \
	"sum($0), 2))) END)"

static const char *variance_merge(const char *function)
{
	static const char *const merges[][2] = {
		{ "var_pop", SQUARES " / sum($0)" },
		{ "var_samp", SQUARES " / nullif(sum($0) - 1, 0)" },
		{ "stddev_pop", "sqrt(" SQUARES " / sum($0))" },
		{ "stddev_samp", "sqrt(" SQUARES " / nullif(sum($0) - 1, 0))" },
	};
	for (size_t i = 0; i < ARRAY_LEN(merges); i++)
		if (strcmp(function, merges[i][0]) == 0)
			return merges[i][1];
	return NULL;
}

/* Merging variances keeps a list for each group, so many groups are shuffled instead. */
static bool can_split(const struct spreader *s, const struct rel *n, bool few_groups)
{
	for (size_t i = 0; i < n->n_aggs; i++) {
		const struct rel_agg *a = &n->aggs[i];
		if (!a->plain || !(split_of(a->function) || is_average(s, a) ||
		                   (few_groups && variance_merge(a->function))))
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
	if (a->arg)
		rel_text_expr(&t, a->arg);
	else
		rel_text_add(&t, "*");
	rel_text_add(&t, ")");
	if (a->filter) {
		rel_text_add(&t, " FILTER (WHERE ");
		rel_text_expr(&t, a->filter);
		rel_text_add(&t, ")");
	}
	p->call = rel_text_take(&t, s->q);
	rel_text_free(&t);
	rel_cols_push(&first->cols, p->col);
	return p->col;
}

static void combine_variance(struct spreader *s, struct rel *first, const struct rel_agg *a,
                             struct rel_text *t)
{
	static const char *const calls[PARTIALS_MAX] = { "count", "var_pop", "favg", "min" };
	uint32_t cols[PARTIALS_MAX];
	for (size_t i = 0; i < PARTIALS_MAX; i++)
		cols[i] = partial(s, first, calls[i], i ? "DOUBLE" : "BIGINT", a);
	for (const char *c = variance_merge(a->function); *c; c++) {
		if (*c == '$')
			rel_text_col(t, cols[*++c - '0']);
		else
			rel_text_add(t, (char[]){ *c, 0 });
	}
}

static void combine(struct spreader *s, struct rel *first, struct rel_agg *a)
{
	const char *type = s->q->columns[a->col].type;
	const struct plan_aggregate *split = split_of(a->function);
	struct rel_text t = REL_TEXT_INIT;
	rel_text_add(&t, type ? "CAST(" : "");
	if (split) {
		bool counts = split->how == PLAN_MERGE_COUNT;
		uint32_t col = partial(s, first, split->name, counts ? "BIGINT" : type, a);
		rel_text_add(&t, counts ? "coalesce(" : "");
		rel_text_add(&t, split->merge);
		rel_text_add(&t, "(");
		rel_text_col(&t, col);
		rel_text_add(&t, counts ? "), 0)" : ")");
	} else if (variance_merge(a->function)) {
		combine_variance(s, first, a, &t);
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
	first->groups = rel_alloc(s->q, (n->n_groups + 1) * sizeof(*first->groups));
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
		if (!a->distinct || a->filter || !split_of(a->function) ||
		    !rel_expr_column(a->arg, i ? &other : &col) || (i && other != col))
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
	if (d->lie != PLAN_PART || (!n->n_sets && plan_is_together(d, &groups))) {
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
	if (can_split(s, n, few || !n->n_groups) && (shrinks || !n->n_groups))
		return in_two_steps(s, n, gather);
	if (gather && n->n_groups && !n->n_sets && kid->rows > FEW_GROUPS && !s->random)
		gather = false;
	struct rel_cols keys = gather ? (struct rel_cols){ 0 } : moving_keys(s, n, kid);
	n->kids[0] = plan_move_to(s, kid, gather ? PLAN_ONE : PLAN_PART, gather ? NULL : &keys);
	n->spread = n->kids[0]->spread;
	return n;
}
