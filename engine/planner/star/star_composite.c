/* Aggregates that follow from several measures: variance, covariance and correlation in floating point, max_by and min_by. */
#include "engine/planner/star/star.h"
#include "lib/data/json.h"

enum kind { VARIANCE, DEVIATION, COVARIANCE, CORRELATION, AT_MAX, AT_MIN };
enum { COUNT, MEAN_X, MEAN_Y, XX, YY, XY }; /* the parts of moments */
enum { VALUE, ORDER };                      /* and of a chosen row */

static const struct composite {
	const char *name;
	enum kind kind;
	bool of_sample;
} composites[] = {
	{ "var_pop", VARIANCE, false },     { "var_samp", VARIANCE, true },
	{ "stddev_pop", DEVIATION, false }, { "stddev_samp", DEVIATION, true },
	{ "covar_pop", COVARIANCE, false }, { "covar_samp", COVARIANCE, true },
	{ "corr", CORRELATION, false },     { "arg_max_null", AT_MAX, false },
	{ "arg_min_null", AT_MIN, false },
};

static const struct composite *composite_of(const struct rel_expr *call)
{
	for (size_t i = 0; i < ARRAY_LEN(composites); i++)
		if (strcmp(call->name, composites[i].name) == 0)
			return &composites[i];
	return NULL;
}

const struct rel_expr *plan_star_filter_of(const struct rel_expr *call)
{
	const struct rel_expr *last = call->args.n ? call->args.v[call->args.n - 1] : NULL;
	return last && last->kind == REL_EXPR_FILTER ? last->args.v[0] : NULL;
}

bool plan_star_is_composite(struct plan_star *x, const struct rel_expr *call)
{
	const struct composite *c = call->flags || !call->args.n ? NULL : composite_of(call);
	const size_t n = c && c->kind >= COVARIANCE ? 2 : 1;
	const struct rel_expr *filter = plan_star_filter_of(call);
	if (!c || call->args.n != n + (filter != NULL) ||
	    (filter && !plan_star_computes_with_lookups(x, filter)))
		return false;
	const struct rel_expr *first = call->args.v[0], *last = call->args.v[n - 1];
	if (c->kind >= AT_MAX)
		return first->kind == REL_EXPR_COLUMN && plan_star_is_fact(x, first->column) &&
		       plan_star_type(first->type).type && last->type &&
		       plan_star_computes_with_lookups(x, last);
	return plan_star_type(first->type).type == XCHG_DOUBLE &&
	       plan_star_type(last->type).type == XCHG_DOUBLE &&
	       plan_star_computes_with_lookups(x, first) &&
	       plan_star_computes_with_lookups(x, last);
}

const struct rel_expr *plan_star_only(struct rel_query *q, const struct rel_expr *when,
                                      const struct rel_expr *e)
{
	return when ? plan_star_case(q, e->type, when, e, NULL) : e;
}

static const struct rel_expr *moment(struct plan_star *x, const char *op, const struct rel_expr *a,
                                     const struct rel_expr *b)
{
	return plan_star_measure(x, op, "DOUBLE", a,
	                         json_pack("{s:I}", "other", (json_int_t)plan_star_step(x, b)));
}

void plan_star_composite_parts(struct plan_star *x, const struct rel_expr *call,
                               const struct rel_expr **parts)
{
	struct rel_query *q = x->q;
	const enum kind kind = composite_of(call)->kind;
	const struct rel_expr *first = call->args.v[0],
			      *last = plan_star_only(q, plan_star_filter_of(call),
	                                             call->args.v[kind >= COVARIANCE]);
	if (kind >= AT_MAX) {
		parts[VALUE] = plan_star_measure(
			x, kind == AT_MAX ? "at_max" : "at_min", first->type, last,
			json_pack("{s:s}", "of", q->columns[first->column].name));
		parts[ORDER] = plan_star_measure(x, kind == AT_MAX ? "max" : "min",
		                                 plan_star_step_type(last->type), last, NULL);
		return;
	}
	/* Only pairs count. */
	const struct rel_expr *a = last, *b = last;
	if (kind >= COVARIANCE) {
		a = plan_star_only(q, plan_star_not_null(q, last), first);
		b = plan_star_only(q, plan_star_not_null(q, first), last);
	}
	parts[COUNT] = plan_star_measure(x, "count", "BIGINT", a, NULL);
	parts[MEAN_X] = moment(x, "mean", a, b);
	parts[MEAN_Y] = moment(x, "other_mean", a, b);
	parts[XY] = moment(x, "comoment", a, b);
	if (kind != CORRELATION)
		return;
	parts[XX] = moment(x, "comoment", a, a);
	parts[YY] = moment(x, "comoment", b, b);
}

static const struct rel_expr *merged(const struct plan_star *x, const struct rel_expr *const *parts,
                                     size_t which)
{
	if (!x->regrouped)
		return parts[which];
	return rel_new_aggregate(x->q, "roost_comoment",
	                         REL_ARGS(parts[COUNT], parts[which == YY ? MEAN_Y : MEAN_X],
	                                  parts[which == XX ? MEAN_X : MEAN_Y], parts[which]),
	                         NULL, 0);
}

static const struct rel_expr *root(struct rel_query *q, const struct rel_expr *e)
{
	return rel_new_call(q, "sqrt", REL_ARGS(e));
}

const struct rel_expr *plan_star_composite(const struct plan_star *x, const struct rel_expr *call,
                                           const struct rel_expr *const *parts)
{
	struct rel_query *q = x->q;
	const struct composite *c = composite_of(call);
	if (c->kind >= AT_MAX)
		return x->regrouped
		               ? rel_new_aggregate(q, c->name, REL_ARGS(parts[VALUE], parts[ORDER]),
		                                   NULL, 0)
		               : parts[VALUE];
	const struct rel_expr *zero = rel_new_constant(q, NULL, "0"),
			      *products = merged(x, parts, XY);
	if (c->kind == CORRELATION) {
		const struct rel_expr *scaled = rel_new_operator(
			q, "*", root(q, merged(x, parts, XX)), root(q, merged(x, parts, YY)));
		return plan_star_case(q, "DOUBLE", rel_new_compare(q, REL_EQUAL, scaled, zero),
		                      rel_new_constant(q, "DOUBLE", "nan"),
		                      rel_new_operator(q, "/", products, scaled));
	}
	const struct rel_expr *n =
		x->regrouped ? rel_new_aggregate(q, "sum", REL_ARGS(parts[COUNT]), NULL, 0)
			     : parts[COUNT];
	n = rel_new_cast(q, n, "DOUBLE", 0);
	n = c->of_sample ? rel_new_operator(q, "-", n, rel_new_constant(q, NULL, "1")) : n;
	const struct rel_expr *e =
		rel_new_operator(q, "/", products, rel_new_call(q, "nullif", REL_ARGS(n, zero)));
	return c->kind == DEVIATION ? root(q, e) : e;
}
