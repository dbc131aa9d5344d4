#include "engine/planner/star/star_trim.h"

#include <sys/param.h>

#include "engine/common/types/types.h"
#include "engine/planner/star/star_factor.h"

enum {
	NODES_MAX = 256,
	POWER_MAX = 18,   /* of ten, by which a step can multiply */
	MANY_PLACES = 12, /* fewer rarely exceed 64 bits */
};

/* The same value without places that are always zero, or e. No type gains integer digits, so the scan rules out the same
 * overflows. Those above 38 digits get at most 38. Only for steps: the result is not valid SQL. */
static const struct rel_expr *trim(struct rel_query *q, const struct rel_expr *e);

static bool is_wide(const struct rel_expr *e)
{
	return e->type && types_parse(e->type).kind == TYPES_DECIMAL256;
}

static int scale_of(const struct rel_expr *e)
{
	return plan_star_type(e->type).scale;
}

/* 2 for the constants 100 and 100.0; -1 for anything but a power of ten. */
static int zeros_of(const struct rel_expr *e)
{
	if (e->kind != REL_EXPR_CONSTANT || !e->name || *e->name != '1' ||
	    e->name[1 + strspn(e->name + 1, "0.")])
		return -1;
	return (int)strspn(e->name + 1, "0");
}

static bool rounds_to_its_scale(const struct rel_expr *e, const char *name)
{
	return plan_star_is_named(e, name) && plan_star_places(e) == scale_of(e);
}

/* node takes the place of e, with that scale. */
static const struct rel_expr *replaced(struct rel_query *q, const struct rel_expr *e,
                                       struct rel_expr node, int scale)
{
	const int dropped = scale_of(e) - scale,
		  precision = MIN(plan_star_type(e->type).precision - dropped, TYPES_DECIMAL_MAX);
	if (dropped < 0 || (dropped > POWER_MAX && !is_wide(e)) || precision < MAX(scale, 1))
		return e;
	node.type = plan_star_decimal(q, precision, scale);
	return rel_expr_new(q, node);
}

static const struct rel_expr *quotient(struct rel_query *q, const struct rel_expr *e)
{
	const struct rel_expr *a = trim(q, e->args.v[0]), *b = e->args.v[1];
	const int zeros = scale_of(e) < MANY_PLACES ? -1 : zeros_of(b),
		  scale = zeros < 0 ? scale_of(e) : MIN(scale_of(e), scale_of(a) + zeros);
	if ((a == e->args.v[0] && scale == scale_of(e) && !is_wide(e)) ||
	    scale + scale_of(b) - scale_of(a) > POWER_MAX)
		return e;
	autofree char *name = xasprintf("roost_divide_%d", scale);
	return replaced(q, e,
	                (struct rel_expr){ .kind = e->kind, .name = name, .args = REL_ARGS(a, b) },
	                scale);
}

static const struct rel_expr *kernel(struct rel_query *q, const struct rel_expr *e)
{
	const struct rel_expr *a = trim(q, e->args.v[0]), *b = trim(q, e->args.v[1]);
	const bool multiplies = *plan_star_operator(e) == '*';
	if ((a == e->args.v[0] && b == e->args.v[1] && !is_wide(e)) ||
	    (!multiplies && abs(scale_of(a) - scale_of(b)) > POWER_MAX))
		return e;
	const struct rel_expr node = { .kind = e->kind,
		                       .name = e->name,
		                       .args = REL_ARGS(a, b, e->args.v[2], e->args.v[3]) };
	return replaced(q, e, node,
	                multiplies ? scale_of(a) + scale_of(b) : MAX(scale_of(a), scale_of(b)));
}

static const struct rel_expr *trim(struct rel_query *q, const struct rel_expr *e)
{
	if (e->size > NODES_MAX || (plan_star_type(e->type).type != XCHG_DECIMAL && !is_wide(e)))
		return e;
	autofree char *division = xasprintf("roost_divide_%d", scale_of(e));
	if (plan_star_is_named(e, is_wide(e) ? "roost_exact_divide" : division))
		return quotient(q, e);
	if (*plan_star_operator(e) && e->args.n == 4)
		return kernel(q, e);
	const bool truncates = rounds_to_its_scale(e, "roost_exact_truncate");
	const bool narrows = rounds_to_its_scale(e, "roost_exact_fit") && is_wide(e->args.v[0]);
	if (!truncates && !narrows && e->kind != REL_EXPR_CAST &&
	    !rounds_to_its_scale(e, "roost_exact_round"))
		return e;
	const struct rel_expr *a = trim(q, e->args.v[0]);
	const struct xchg_column from = plan_star_type(a->type);
	const bool pads =
		plan_star_is_exact(&from) && scale_of(e) >= MANY_PLACES && from.scale < scale_of(e);
	if (truncates ? from.scale > scale_of(e) : a == e->args.v[0] && !pads)
		return e;
	return replaced(q, e, (struct rel_expr){ .kind = REL_EXPR_CAST, .args = REL_ARGS(a) },
	                MIN(scale_of(e), scale_of(a)));
}

const struct rel_expr *plan_star_sum(struct plan_star *x, const struct rel_expr *e,
                                     const char *type, bool has_factor)
{
	const bool wide = !has_factor && plan_star_type(type).type == XCHG_DECIMAL;
	if (has_factor && plan_star_type(type).type == XCHG_DOUBLE)
		e = plan_star_node(x->q, REL_EXPR_CALL, PLAN_STAR_SUMMAND, type, REL_ARGS(e));
	return plan_star_measure(x, "sum", type, e, wide ? json_pack("{s:b}", "wide", 1) : NULL);
}

/* NULL unless it differs from e, and the scan computes it. */
static const struct rel_expr *trimmed(struct plan_star *x, const struct rel_expr *e)
{
	const struct rel_expr *value = trim(x->q, e);
	return value != e && e->uses.n && plan_star_computes(x, value) ? value : NULL;
}

/* The sum of a trimmed value, with its places restored. */
static const struct rel_expr *padded_sum(struct plan_star *x, const struct rel_expr *value,
                                         int precision, int scale)
{
	struct rel_query *q = x->q;
	const char *own = plan_star_decimal(q, TYPES_DECIMAL_MAX, scale_of(value));
	const struct rel_expr *sum = plan_star_sum(x, value, own, false);
	/* Unlike a cast, the kernel fails with an overflow, after which the statement runs again. */
	return rel_new_call(q, "roost_exact_round",
	                    REL_ARGS(sum, plan_star_integer(q, scale),
	                             plan_star_integer(q, precision), plan_star_integer(q, scale)));
}

const struct rel_expr *plan_star_trimmed_sum(struct plan_star *x, const struct rel_expr *e,
                                             const char *type, bool has_factor, bool plain)
{
	struct rel_query *q = x->q;
	const struct rel_expr *value = trimmed(x, e);
	if (!value)
		return NULL;
	if (has_factor || plain || scale_of(value) == scale_of(e))
		return plan_star_sum(x, rel_new_cast(q, value, e->type, 0), type, has_factor);
	return rel_new_cast(q, padded_sum(x, value, TYPES_DECIMAL_MAX, scale_of(e)), type, 0);
}

const struct rel_expr *plan_star_narrowed(struct plan_star *x, const struct rel_expr *e)
{
	return is_wide(e) ? trimmed(x, e) : NULL;
}

bool plan_star_is_wide_sum(struct plan_star *x, const struct rel_expr *call)
{
	return strcmp(call->name, "roost_decimal_sum_keys") == 0 && !call->flags &&
	       call->args.n == 1 && plan_star_is_named(call->args.v[0], "struct_extract_at") &&
	       plan_star_narrowed(x, call->args.v[0]->args.v[0]);
}

const struct rel_expr *plan_star_wide_sum(struct plan_star *x, const struct rel_expr *call)
{
	const struct rel_expr *e = call->args.v[0]->args.v[0],
			      *sum = padded_sum(x, trim(x->q, e), plan_star_type(e->type).precision,
	                                        scale_of(e));
	return rel_new_call(x->q, "struct_extract_at", REL_ARGS(sum, plan_star_integer(x->q, 1)));
}
