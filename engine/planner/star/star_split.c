/* An aggregate's calls as measures of the scan, and as expressions over its result.
 *
 * What is constant within a row of that result leaves the measure: sum(CASE WHEN quarter = 1 THEN amount * rate END) becomes
 * CASE WHEN quarter = 1 THEN sum(amount) * rate END, which is then summed again. */
#include <math.h>

#include "engine/common/types/types.h"
#include "engine/planner/star/star_factor.h"
#include "engine/planner/star/star_trim.h"
#include "lib/data/json.h"

enum { FEW_BRANCHES = 4, BRANCHES_MAX = 512 };

enum function { SUM, COUNT, MIN, MAX, AVG, OTHER, VARIANCE, COMPOSITE, WIDE_SUM };
static const char *const functions[] = { "sum", "count", "min", "max", "avg" };

struct call {
	enum function function;
	const struct rel_expr *node, *arg; /* expanded; arg includes the FILTER */
	const char *type;
	const struct rel_expr *partial, *count; /* count: of an average or a variance */
	const struct rel_expr *squares, *parts[PLAN_STAR_PARTS_MAX];
};

struct split {
	struct plan_star *x;
	enum function function;
	const char *type; /* The type of the function's result. */
	bool has_factor;
	/* True if the sum may exceed 64 bits despite has_factor, since every row's overflow is detected. */
	bool may_be_wide;
	bool in_long_case; /* whose branches had better share their measures */
};

static const struct rel_expr *split(struct split s, const struct rel_expr *e);

static const char *result_type(struct rel_query *q, enum function function, const char *of)
{
	const struct xchg_column type = plan_star_type(of);
	if (function != SUM)
		return function == COUNT ? "BIGINT"
		       : function == AVG ? "DOUBLE"
		                         : plan_star_step_type(of);
	if (type.type != XCHG_DECIMAL)
		return plan_star_is_exact(&type)      ? "HUGEINT"
		       : plan_star_is_real(type.type) ? "DOUBLE"
		                                      : NULL;
	return plan_star_decimal(q, TYPES_DECIMAL_MAX, type.scale);
}

/* json is stolen. */
static const struct rel_expr *measure(struct plan_star *x, const char *type, json_t *json)
{
	_cleanup_json_ json_t *owned = json;
	DATA_EACH(known, x->measures)
		if (json_equal(known, json))
			return rel_new_column(x->q, x->measured.v[known_at]);
	if (x->measured.n == PREAGG_MEASURES_MAX)
		plan_star_decline(x, "it has more than %d different measures", PREAGG_MEASURES_MAX);
	json_array_append(x->measures, owned);
	vec_push(&x->measured, rel_column_new(x->q, type));
	return rel_new_column(x->q, x->measured.v[x->measured.n - 1]);
}

static const struct rel_expr *rows(struct plan_star *x)
{
	return measure(x, "BIGINT", json_pack("{s:s}", "op", "rows"));
}

static const struct rel_expr *conjunction(struct rel_query *q, struct rel_exprs all)
{
	return all.n == 1 ? all.v[0] : plan_star_node(q, REL_EXPR_AND, NULL, "BOOLEAN", all);
}

/* Periods are compared once for each date, however many columns a pivot has. */
static bool is_row_condition(const struct plan_star *x, const struct rel_expr *e)
{
	return plan_star_computes(x, e) &&
	       !(e->uses.n == 1 &&
	         plan_star_type(x->q->columns[e->uses.v[0]].type).type == XCHG_DATE);
}

/* The conjuncts of a condition that are evaluated for each row, or the others. */
static struct rel_exprs conjuncts(struct plan_star *x, const struct rel_expr *when, bool of_rows)
{
	const struct rel_exprs all = when->kind == REL_EXPR_AND ? when->args : REL_ARGS(when);
	struct rel_exprs some = { 0 };
	for (size_t i = 0; i < all.n; i++)
		if (is_row_condition(x, all.v[i]) == of_rows)
			rel_exprs_push(x->q, &some, all.v[i]);
	return some;
}

static const struct rel_expr *case_of(struct rel_query *q, const char *type, struct rel_exprs args)
{
	return args.n == 1 ? args.v[0] : plan_star_node(q, REL_EXPR_CASE, NULL, type, args);
}

/* The CASE without its first `skipped` arguments. */
static const struct rel_expr *rest_of(struct rel_query *q, const struct rel_expr *e, size_t skipped)
{
	return case_of(q, e->type,
	               (struct rel_exprs){ e->args.v + skipped, e->args.n - skipped, 0 });
}

/* For the first n arguments of a CASE, whose conditions are all on keys: pairs of WHEN and THEN with one branch for each different
 * THEN. One attribute chooses among them, so a mapping of many accounts to a few signs has few classes. */
static struct rel_exprs merge_branches(struct plan_star *x, const struct rel_expr *e, size_t n)
{
	struct rel_exprs values = { 0 }, choice = { 0 }, branches = { 0 };
	for (size_t i = 0; i < n && values.n <= BRANCHES_MAX; i += 2) {
		size_t at = 0;
		while (at < values.n && !rel_expr_same(values.v[at], e->args.v[i + 1]))
			at++;
		if (at == values.n)
			rel_exprs_push(x->q, &values, e->args.v[i + 1]);
		rel_exprs_push(x->q, &choice, e->args.v[i]);
		rel_exprs_push(x->q, &choice, plan_star_integer(x->q, (int)at));
	}
	if (values.n > BRANCHES_MAX)
		plan_star_decline(x, "a CASE has more than %d different results", BRANCHES_MAX);
	rel_exprs_push(x->q, &choice, rel_new_constant(x->q, "INTEGER", NULL));
	const struct rel_expr *chosen = plan_star_lift(x, case_of(x->q, "INTEGER", choice));
	if (chosen->args.n) { /* of several keys */
		uint32_t col = rel_column_new(x->q, "INTEGER");
		plan_star_compute(x, col, chosen);
		chosen = rel_new_column(x->q, col);
	}
	for (size_t i = 0; i < values.n; i++) {
		rel_exprs_push(
			x->q, &branches,
			rel_new_compare(x->q, REL_EQUAL, chosen, plan_star_integer(x->q, (int)i)));
		rel_exprs_push(x->q, &branches, values.v[i]);
	}
	return branches;
}

/* Splits each branch of a CASE, unless its first condition is one for each row. */
static const struct rel_expr *split_case(struct split s, const struct rel_expr *e)
{
	/* A mapping of keys to numbers is one attribute, however many branches it has. */
	const bool is_mapping = e->args.n > 2 * (size_t)FEW_BRANCHES + 1 &&
	                        plan_star_is_factor(s.x, e) && plan_star_lookup_of(s.x, &e->uses);
	if (e->kind != REL_EXPR_CASE || is_mapping)
		return NULL;
	struct rel_query *q = s.x->q;
	struct rel_exprs out = { 0 };
	size_t n = 0;
	while (n + 1 < e->args.n && !conjuncts(s.x, e->args.v[n], true).n)
		n += 2;
	if (n > 2 * (size_t)FEW_BRANCHES) {
		s.in_long_case = true;
		out = merge_branches(s.x, e, n);
	}
	for (size_t i = 0; n <= 2 * (size_t)FEW_BRANCHES && i < n; i++)
		rel_exprs_push(q, &out, i % 2 ? e->args.v[i] : plan_star_lift(s.x, e->args.v[i]));
	if (!n) { /* the rest is needed twice */
		const struct rel_exprs of_keys = conjuncts(s.x, e->args.v[0], false);
		if (!of_keys.n)
			return NULL;
		n = 2;
		plan_star_spend(s.x, e->args.n > 3 ? e->size : e->args.v[2]->size - 1);
		rel_exprs_push(q, &out, plan_star_lift(s.x, conjunction(q, of_keys)));
		rel_exprs_push(q, &out,
		               plan_star_case(q, e->type,
		                              conjunction(q, conjuncts(s.x, e->args.v[0], true)),
		                              e->args.v[1], rest_of(q, e, n)));
	}
	for (size_t i = 1; i < out.n; i += 2)
		out.v[i] = split(s, out.v[i]);
	rel_exprs_push(q, &out, split(s, rest_of(q, e, n)));
	return case_of(q, s.type, out);
}

/* Returns the value of e in the row with the least or greatest value before its factors.
 * NOLINTNEXTLINE(misc-no-recursion): plan_star_expand() limits the height */
static const struct rel_expr *extreme_of(struct plan_star *x, enum function function,
                                         const struct rel_expr *e)
{
	const struct rel_expr *product = plan_star_unwidened(e);
	const int at = plan_star_further_factor_of(x, product);
	if (at < 0)
		return split((struct split){ .x = x, .function = function }, e);
	const struct rel_expr *factor = plan_star_lift(x, product->args.v[at]),
			      *value = extreme_of(x, function, product->args.v[!at]);
	return rel_new_cast(x->q, plan_star_times(x->q, product, value, factor), e->type, 0);
}

static struct plan_star_totals totals_of(struct split s, const struct rel_expr *e, bool extremes)
{
	s.has_factor = plan_star_further_factor_of(s.x, plan_star_unwidened(e)) < 0;
	struct plan_star_totals of = { .sum = split(s, e) };
	if (extremes) {
		of.min = extreme_of(s.x, MIN, e);
		of.max = extreme_of(s.x, MAX, e);
	}
	return of;
}

static const struct rel_expr *split_product(struct split s, const struct rel_expr *e)
{
	const int at = s.has_factor ? -1 : plan_star_factor_of(s.x, e);
	if (at < 0)
		return NULL;
	const struct rel_expr *factor = e->args.v[at], *value = e->args.v[!at];
	const bool fits = plan_star_product_fits(e);
	s.may_be_wide = fits || plan_star_expects_wide(s.x, value) ||
	                plan_star_further_factor_of(s.x, plan_star_unwidened(value)) >= 0;
	factor = plan_star_lift(s.x, factor);
	return plan_star_exact_product(s.x->q, e, factor,
	                               totals_of(s, value, s.may_be_wide && !fits));
}

/* Of a value that all rows of a result row share. */
static const struct rel_expr *repeated(struct split s, const struct rel_expr *e)
{
	struct rel_query *q = s.x->q;
	if (s.function == COUNT && e->kind == REL_EXPR_CONSTANT)
		return rows(s.x);
	if (s.function == COUNT) {
		e = plan_star_lift(s.x, plan_star_not_null(q, e));
		return plan_star_case(q, s.type, e, rows(s.x), NULL);
	}
	s.x->assumes_rows = true;
	e = rel_new_cast(q, plan_star_lift(s.x, e), s.type, 0);
	return s.function == SUM ? rel_new_operator(q, "*", e, rows(s.x)) : e;
}

const struct rel_expr *plan_star_measure(struct plan_star *x, const char *op, const char *type,
                                         const struct rel_expr *e, json_t *more)
{
	json_t *json = json_pack("{s:s, s:I, s:s}", "op", op, "step",
	                         (json_int_t)plan_star_step(x, e), "type", type);
	json_object_update_new(json, more);
	return measure(x, type, json);
}

static const struct rel_expr *row_measure(struct split s, const struct rel_expr *e)
{
	return s.function == SUM ? plan_star_sum(s.x, e, s.type, s.has_factor && !s.may_be_wide)
	                         : plan_star_measure(s.x, functions[s.function], s.type, e, NULL);
}

static bool has_small_limit(const struct rel *sort)
{
	return sort && sort->limit > 0 && sort->offset <= PREAGG_TOP_MAX - sort->limit;
}

static const struct rel_expr *measure_without_keys(struct split s, const struct rel_expr *e)
{
	const bool fits = s.x->keeps_groups && e->uses.n && plan_star_computes_with_lookups(s.x, e);
	return fits ? row_measure(s, e) : NULL;
}

static const struct rel_expr *trimmed_sum(struct split s, const struct rel_expr *e)
{
	return plan_star_trimmed_sum(s.x, e, s.type, s.has_factor, has_small_limit(s.x->sort));
}

static const struct rel_expr *measure_of_facts(struct split s, const struct rel_expr *e)
{
	const struct rel_expr *narrowed = s.function == COUNT ? plan_star_narrowed(s.x, e) : NULL;
	if (narrowed)
		return row_measure(s, narrowed);
	if (s.function == COUNT && e->kind == REL_EXPR_COLUMN && plan_star_is_fact(s.x, e->column))
		return row_measure(s, e);
	return e->uses.n && plan_star_computes(s.x, e) ? row_measure(s, e) : NULL;
}

static const struct rel_expr *split_scaled(struct split s, const struct rel_expr *e)
{
	const struct rel_expr *value = s.has_factor ? NULL : plan_star_scaled_value(s.x, e);
	if (!value)
		return NULL;
	return s.function == SUM ? plan_star_scaled_sum(s.x, e, totals_of(s, value, true))
	                         : plan_star_scaled_count(s.x, e, split(s, value));
}

static const struct rel_expr *split_widening(struct split s, const struct rel_expr *e)
{
	const bool widens = !s.has_factor && plan_star_is_widening(e);
	return widens && !plan_star_is_factor(s.x, e) ? split(s, e->args.v[0]) : NULL;
}

/* As an attribute, a number of the facts would multiply the slots. */
static const struct rel_expr *measure_with_lookups(struct split s, const struct rel_expr *e)
{
	const bool varies = !plan_star_is_factor(s.x, e) || plan_star_has_many_values(s.x, e);
	return varies && plan_star_computes_with_lookups(s.x, e) ? row_measure(s, e) : NULL;
}

/* The first rule that returns an expression decides. The last one always does. */
static const struct rule {
	const struct rel_expr *(*apply)(struct split s, const struct rel_expr *e);
	enum function last; /* The rule serves the functions from SUM to this one. */
	bool needs_cast, only_in_long_case;
} rules[] = {
	{ measure_without_keys, .last = MAX },
	{ split_case, .last = MAX },
	{ split_product, .last = SUM, .needs_cast = true, .only_in_long_case = true },
	{ trimmed_sum, .last = SUM },
	{ measure_of_facts, .last = MAX },
	{ split_scaled, .last = COUNT },
	{ split_product, .last = SUM, .needs_cast = true },
	{ split_widening, .last = SUM, .needs_cast = true },
	{ measure_with_lookups, .last = MAX },
	{ repeated, .last = MAX, .needs_cast = true },
};

/* The function over the rows behind one row of the scan's result. A count may be NULL for 0. */
static const struct rel_expr *split(struct split s, const struct rel_expr *e)
{
	s.type = result_type(s.x->q, s.function, e->type);
	if (!s.type || !e->type)
		plan_star_decline(s.x, "%s() of this type is not supported", functions[s.function]);
	plan_star_spend(s.x, 0);
	if (s.x->failed || plan_star_is_null(e))
		return rel_new_constant(s.x->q, s.type, NULL);
	for (const struct rule *r = rules;; r++) {
		const bool serves =
			s.function <= r->last && (s.in_long_case || !r->only_in_long_case);
		const struct rel_expr *out = serves ? r->apply(s, e) : NULL;
		if (out && r->needs_cast && !str_eqs(str_of(out->type), s.type))
			return rel_new_cast(s.x->q, out, s.type, 0);
		if (out)
			return out;
	}
}

/* ---- calls ---- */

static enum function function_of(struct plan_star *x, const struct rel_expr *call, size_t values)
{
	if (plan_star_is_variance(x, call))
		return VARIANCE;
	if (plan_star_is_composite(x, call))
		return COMPOSITE;
	if (plan_star_is_wide_sum(x, call))
		return WIDE_SUM;
	if (call->flags || values > 1 || (values && call->args.v[0]->kind >= REL_EXPR_TUPLE))
		return OTHER;
	enum function function = SUM;
	while (function < OTHER && strcmp(call->name, functions[function]) != 0)
		function++;
	return function;
}

static struct call read_call(struct plan_star *x, const struct rel_agg *a)
{
	const struct rel_expr *all = plan_star_expand(x, a->call);
	struct call c = { .node = all->kind == REL_EXPR_CAST ? all->args.v[0] : all };
	if (c.node->kind != REL_EXPR_AGGREGATE)
		plan_star_decline(x, "an aggregate is not supported");
	const struct rel_expr *filter = plan_star_filter_of(c.node);
	const size_t values = c.node->args.n - (filter != NULL);
	c.function = x->failed ? OTHER : function_of(x, c.node, values);
	c.arg = values ? c.node->args.v[0] : plan_star_integer(x->q, 1);
	if (c.function < OTHER) {
		c.arg = plan_star_only(x->q, filter, c.arg);
		c.type = result_type(x->q, c.function, c.arg->type);
	}
	c.type = all != c.node ? all->type : c.type;
	return c;
}

/* Then the call itself can read the scan's result. min(x, n) and max(x, n) return n values, with their duplicates. */
static bool ignores_duplicates(const struct rel_expr *call)
{
	static const char *const names[] = { "min", "max", "any_value", "bool_and", "bool_or" };
	bool ignores = call->flags & REL_DISTINCT,
	     unary = call->args.n < 2 || call->args.v[1]->kind >= REL_EXPR_TUPLE;
	for (size_t i = 0; unary && i < ARRAY_LEN(names); i++)
		ignores |= strcmp(call->name, names[i]) == 0;
	return ignores;
}

static bool counts_values(struct plan_star *x, const struct call *c)
{
	const struct rel_expr *guard = plan_star_guard(c->arg),
			      *value = guard ? c->arg->args.v[1] : c->arg;
	return c->node->flags == REL_DISTINCT && strcmp(c->node->name, "count") == 0 &&
	       c->node->args.n == 1 && value->kind == REL_EXPR_COLUMN &&
	       plan_star_is_fact(x, value->column) && plan_star_may_be_key(x, value->column) &&
	       (!guard || plan_star_computes_with_lookups(x, guard));
}

static const struct rel_expr *distinct_count(struct plan_star *x, const struct rel_expr *arg)
{
	const struct rel_expr *guard = plan_star_guard(arg), *value = guard ? arg->args.v[1] : arg;
	json_t *step = guard ? json_integer((json_int_t)plan_star_step(x, guard)) : NULL;
	return measure(x, "BIGINT",
	               json_pack("{s:s, s:s, s:o*}", "op", "distinct", "column",
	                         x->q->columns[value->column].name, "step", step));
}

/* Whether each group is one row of the scan's result. Equal floating-point values may have different bytes. */
static bool is_complete(const struct plan_star *x, const struct rel *agg)
{
	struct rel_cols groups = rel_cols_new(x->q, NULL, 0, agg->n_groups);
	bool complete = !agg->n_sets && !agg->n_groupings;
	for (const struct rel *n = x->above; n != x->result; n = n->kids[0])
		complete &= n->op == REL_PROJECT;
	for (size_t i = 0; i < agg->n_groups; i++) {
		enum xchg_type type = plan_star_type(x->q->columns[agg->groups[i].from].type).type;
		complete &= !plan_star_is_real(type) && agg->groups[i].col == agg->groups[i].from;
		rel_cols_push(&groups, agg->groups[i].from);
	}
	for (const struct plan_star_key *k = x->keys; k < x->keys + x->n_keys; k++)
		for (size_t i = 0; i < k->attributes.n; i++)
			complete &= rel_cols_has(&groups, k->attributes.v[i]);
	return complete;
}

static const struct rel_expr *merged(const struct plan_star *x, enum function function,
                                     const struct rel_expr *partial)
{
	if (x->regrouped)
		partial = rel_new_aggregate(x->q, functions[function == COUNT ? SUM : function],
		                            REL_ARGS(partial), NULL, 0);
	return function == COUNT && partial->kind != REL_EXPR_COLUMN /* a measure is never NULL */
	               ? rel_new_call(x->q, "coalesce",
	                              REL_ARGS(partial, rel_new_constant(x->q, NULL, "0")))
	               : partial;
}

static const struct rel_expr *finished(const struct plan_star *x, const struct call *c)
{
	const struct rel_expr *e = c->node;
	if (c->function == AVG)
		e = rel_new_operator(x->q, "/",
		                     rel_new_cast(x->q, merged(x, SUM, c->partial), "DOUBLE", 0),
		                     merged(x, SUM, c->count));
	else if (c->function == VARIANCE)
		e = plan_star_variance(x->q, c->node, merged(x, COUNT, c->count),
		                       merged(x, SUM, c->partial), merged(x, SUM, c->squares));
	else if (c->function == COMPOSITE)
		e = plan_star_composite(x, c->node, c->parts);
	else if (c->function == WIDE_SUM)
		e = x->regrouped ? rel_new_aggregate(x->q, e->name, REL_ARGS(c->partial), NULL, 0)
		                 : c->partial;
	else if (c->function != OTHER)
		e = merged(x, c->function, c->partial);
	/* DuckDB looks each cast's type up in its catalog. */
	bool is_typed =
		e->kind == REL_EXPR_COLUMN && e->type && c->type && !strcmp(e->type, c->type);
	return is_typed ? e : rel_new_cast(x->q, e, c->type, 0);
}

/* A pivot's conditions as keys would multiply so many groups, which DuckDB would then aggregate again. */
static bool has_many_groups(const struct plan_star *x, const struct rel *agg)
{
	enum { MANY_GROUPS = 32768, ROWS_PER_GROUP = 128 };
	double least = fmax(MANY_GROUPS, plan_table_rows(x->s, x->scan) / (double)ROWS_PER_GROUP);
	bool many = false;
	for (const struct rel_group *g = agg->groups; g < agg->groups + agg->n_groups; g++)
		many |= plan_star_is_fact(x, g->from) && plan_star_values(x, g->from) > least;
	return many;
}

static void split_variance(struct plan_star *x, struct call *c)
{
	const struct rel_expr *value = c->arg->args.v[0], *square = plan_star_square(x->q, value);
	c->count = plan_star_measure(x, "count", "BIGINT", value, NULL);
	c->partial = plan_star_sum(x, value, result_type(x->q, SUM, value->type), true);
	c->squares = plan_star_sum(x, square, square->type, true);
}

static void add_measures(struct plan_star *x, struct call *c)
{
	if (c->function == AVG) {
		c->count = split((struct split){ .x = x, .function = COUNT }, c->arg);
		c->partial = split((struct split){ .x = x, .function = SUM }, c->arg);
	} else if (c->function < AVG) {
		c->partial = split((struct split){ .x = x, .function = c->function }, c->arg);
	} else if (c->function == VARIANCE) {
		split_variance(x, c);
	} else if (c->function == COMPOSITE) {
		plan_star_composite_parts(x, c->node, c->parts);
	} else if (c->function == WIDE_SUM) {
		c->partial = plan_star_wide_sum(x, c->node);
	}
}

/* In complete groups, the scan counts distinct values. Otherwise the call itself reads the scan's result. */
static void place_other_call(struct plan_star *x, struct call *c, bool complete)
{
	if (complete) {
		c->function = COUNT;
		c->type = c->type ? c->type : "BIGINT";
		c->partial = distinct_count(x, c->arg);
		return;
	}
	if (!ignores_duplicates(c->node))
		plan_star_decline(x, "the aggregate %s() is not supported", c->node->name);
	for (size_t i = 0; i < c->node->uses.n; i++)
		plan_star_need(x, c->node->uses.v[i]);
}

/* Returns whether each group is one row of the scan's result. */
static bool split_calls(struct plan_star *x, const struct rel *agg, struct call *calls)
{
	bool counted = true;
	x->keeps_groups = has_many_groups(x, agg) && plan_star_allows_operands(x);
	for (struct call *c = calls; !x->failed && c < calls + agg->n_aggs; c++) {
		*c = read_call(x, &agg->aggs[c - calls]);
		x->keeps_groups |= c->function == OTHER;
		counted &= c->function != OTHER || (!x->failed && counts_values(x, c));
	}
	x->keeps_groups &= counted && is_complete(x, agg);
	for (struct call *c = calls; !x->failed && c < calls + agg->n_aggs; c++)
		add_measures(x, c);
	const bool complete = counted && is_complete(x, agg);
	for (struct call *c = calls; !x->failed && c < calls + agg->n_aggs; c++)
		if (c->function == OTHER)
			place_other_call(x, c, complete);
	return complete;
}

/* The scan's `top`; NULL unless the groups are first ordered by a measure, or not at all. */
static json_t *top_of(const struct plan_star *x, const struct rel *agg, const struct call *calls)
{
	const struct rel *sort = x->sort;
	if (x->regrouped || !has_small_limit(sort))
		return NULL;
	json_int_t first = sort->limit + sort->offset;
	if (!sort->order)
		return json_pack("{s:I}", "rows", first);
	const struct rel_expr *order = sort->order->args.v[0];
	const struct rel_cols measured = { .v = x->measured.v, .n = x->measured.n };
	uint32_t by, col;
	for (size_t i = 0; rel_expr_column(order->args.v[0], &by) && i < agg->n_aggs; i++)
		if (agg->aggs[i].col == by && calls[i].function < AVG &&
		    rel_expr_column(calls[i].partial, &col) && rel_cols_has(&measured, col))
			return json_pack("{s:I, s:I, s:b, s:b, s:b}", "rows", first, "measure",
			                 (json_int_t)rel_cols_find(&measured, col), "descending",
			                 (order->flags & REL_DESCENDING) != 0, "nulls_first",
			                 (order->flags & REL_NULLS_FIRST) != 0, "ties",
			                 sort->order->args.n > 1);
	return NULL;
}

static void need_groups(struct plan_star *x, const struct rel *agg)
{
	for (const struct rel_group *g = agg->groups; g < agg->groups + agg->n_groups; g++) {
		x->selects_first_groups = has_small_limit(x->sort) && x->sort->order &&
		                          plan_star_is_nearly_unique(x, g->from);
		x->has_unique_key |= x->selects_first_groups;
		plan_star_need(x, g->from);
	}
	x->selects_first_groups = false;
	for (const struct plan_star_key *k = x->keys; k < x->keys + x->n_keys; k++)
		if (k->unnests &&
		    k->lookup == k->dictionary) /* or it would be left out as unused */
			plan_star_need(x, k->col);
}

struct rel *plan_star_aggregate(struct plan_star *x, const struct rel *agg)
{
	struct call *calls = rel_alloc(x->q, (agg->n_aggs + 1) * sizeof(*calls));
	need_groups(x, agg);
	x->regrouped = !split_calls(x, agg, calls) || (!agg->n_groups && x->assumes_rows);
	if (x->failed)
		return NULL;
	bool has_columns = false;
	for (size_t i = 0; i < x->n_keys; i++)
		has_columns |= x->keys[i].is_needed;
	if (!agg->n_groups && !x->regrouped)
		(void)measure(x, "BIGINT", json_pack("{s:s}", "op", "total_rows"));
	else if (!has_columns)
		(void)rows(x);
	x->top = top_of(x, agg, calls);
	if (x->has_unique_key && !x->top)
		plan_star_decline(x, "it has nearly as many groups as rows");
	struct rel *n = rel_new(x->q, REL_PROJECT, 1), **kids = n->kids;
	if (x->regrouped) {
		*n = *agg;
		n->aggs = rel_alloc(x->q, (agg->n_aggs + 1) * sizeof(*n->aggs));
	} else {
		n->made = rel_alloc(x->q, (agg->n_aggs + 1) * sizeof(*n->made));
	}
	for (size_t i = 0; i < agg->n_aggs; i++) {
		const struct rel_expr *e = finished(x, &calls[i]);
		if (x->regrouped)
			n->aggs[i] = (struct rel_agg){ .col = agg->aggs[i].col, .call = e };
		else
			n->made[n->n_made++] = (struct rel_made){ agg->aggs[i].col, e };
	}
	n->cols = agg->cols;
	n->kids = kids;
	n->kids[0] = x->above;
	return n;
}
