/* The variance of integers and decimals as (n * sum(x * x) - sum(x) * sum(x)) / n / (n - 1). The sums are exact, so nothing cancels. */
#include "engine/planner/star/star.h"

enum { SCALE_MAX = 9 };
#define ROWS_MAX 2e9 /* a square has 64 bits, and the numerator 38 digits */

static const struct variant {
	const char *name;
	bool of_sample, is_root;
} variants[] = {
	{ "var_pop", false, false },   { "var_samp", true, false },   { "variance", true, false },
	{ "stddev_pop", false, true }, { "stddev_samp", true, true }, { "stddev", true, true },
};

static const struct variant *variant_of(const struct rel_expr *call)
{
	for (size_t i = 0; i < ARRAY_LEN(variants); i++)
		if (strcmp(call->name, variants[i].name) == 0)
			return &variants[i];
	return NULL;
}

bool plan_star_is_variance(struct plan_star *x, const struct rel_expr *call)
{
	if (call->flags || call->args.n != 1 || !variant_of(call) ||
	    call->args.v[0]->kind != REL_EXPR_CAST ||
	    plan_star_type(call->args.v[0]->type).type != XCHG_DOUBLE)
		return false;
	const struct rel_expr *value = call->args.v[0]->args.v[0];
	const struct xchg_column type = plan_star_type(value->type);
	return plan_star_is_exact(&type) && type.scale <= SCALE_MAX && value->uses.n &&
	       plan_table_rows(x->s, x->scan) < ROWS_MAX &&
	       plan_star_computes_with_lookups(x, value);
}

const struct rel_expr *plan_star_square(struct rel_query *q, const struct rel_expr *e)
{
	const struct xchg_column type = plan_star_type(e->type);
	const char *name =
		type.type == XCHG_DECIMAL ? plan_star_decimal(q, 38, 2 * type.scale) : "HUGEINT";
	return plan_star_node(q, REL_EXPR_OPERATOR, "*", name, REL_ARGS(e, e));
}

const struct rel_expr *plan_star_variance(struct rel_query *q, const struct rel_expr *call,
                                          const struct rel_expr *count, const struct rel_expr *sum,
                                          const struct rel_expr *squares)
{
	const struct variant *v = variant_of(call);
	const struct rel_expr *n = rel_new_cast(q, count, "DOUBLE", 0),
			      *zero = rel_new_constant(q, NULL, "0");
	const struct rel_expr *numerator = rel_new_operator(
		q, "-", rel_new_operator(q, "*", squares, rel_new_cast(q, count, "BIGINT", 0)),
		rel_new_operator(q, "*", sum, sum));
	const struct rel_expr *freedom =
		v->of_sample ? rel_new_operator(q, "-", n, rel_new_constant(q, NULL, "1")) : n;
	const struct rel_expr *divisor =
		rel_new_call(q, "nullif", REL_ARGS(rel_new_operator(q, "*", n, freedom), zero));
	const struct rel_expr *variance =
		rel_new_operator(q, "/", rel_new_cast(q, numerator, "DOUBLE", 0), divisor);
	return v->is_root ? rel_new_call(q, "sqrt", REL_ARGS(variance)) : variance;
}
