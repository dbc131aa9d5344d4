/* Expressions in terms of the scan's columns, and keys with few values that stand for a column with many. */
#include "engine/planner/star/star.h"
#include "lib/base/stack.h"

enum { HEIGHT_MAX = 200, SMALL = 32 };

bool plan_star_is_factor(const struct plan_star *x, const struct rel_expr *e)
{
	for (size_t i = 0; i < e->uses.n; i++) {
		const struct xchg_column type = plan_star_type(x->q->columns[e->uses.v[i]].type);
		if (plan_star_is_fact(x, e->uses.v[i]) &&
		    (plan_star_is_exact(&type) || plan_star_is_real(type.type)))
			return false;
	}
	return true;
}

/* Whether an expanded definition is better computed once than at each of its uses. Steps share their results anyway. */
static bool stays_shared(struct plan_star *x, const struct rel_expr *e)
{
	if (!e->args.n || !e->uses.n || plan_star_computes(x, e))
		return false;
	e = plan_star_coarsen(x, e);
	for (size_t i = 0; i < e->uses.n; i++)
		if (plan_star_is_instant(x, e->uses.v[i])) /* its readers may need only the day */
			return false;
	return (e->size > SMALL && plan_star_is_factor(x, e)) || plan_star_lookup_of(x, &e->uses);
}

/* NOLINTNEXTLINE(misc-no-recursion): it checks the stack */
static const struct rel_expr *substitute(struct plan_star *x, const struct rel_expr *e)
{
	if (e->is_volatile)
		plan_star_decline(x, "an expression is not deterministic");
	if (stack_is_low())
		plan_star_decline(x, PLAN_STAR_TOO_LARGE);
	if (x->failed || !e->uses.n)
		return e;
	if (e->kind != REL_EXPR_COLUMN)
		return plan_star_map(x, e, substitute);
	const struct plan_star_column c = *plan_star_column(x, e->column);
	if (c.is_expanded)
		plan_star_spend(x, c.definition->size - 1);
	if (!c.definition || c.is_expanded)
		return c.definition ? c.definition : e;
	const struct rel_expr *expanded = plan_star_expand(x, c.definition);
	if (!x->failed && stays_shared(x, expanded)) {
		plan_star_compute(x, e->column, plan_star_coarsen(x, expanded));
		return e;
	}
	plan_star_column(x, e->column)->is_expanded = true;
	return plan_star_column(x, e->column)->definition = expanded;
}

/* NOLINTNEXTLINE(misc-no-recursion): as above */
const struct rel_expr *plan_star_expand(struct plan_star *x, const struct rel_expr *e)
{
	const struct rel_expr *expanded = substitute(x, e);
	if (expanded->height > HEIGHT_MAX)
		plan_star_decline(x, PLAN_STAR_TOO_LARGE);
	return x->failed ? e : plan_star_truncate(x, expanded);
}

const struct rel_expr *plan_star_coarsen(struct plan_star *x, const struct rel_expr *e)
{
	if (!e->args.n || !plan_star_has_many_values(x, e))
		return e;
	if (plan_star_type(e->type).type == XCHG_BOOLEAN
	            ? plan_star_computes(x, e)
	            : plan_star_is_bin(e) && plan_star_computes(x, e) &&
	                      !plan_star_lookup_of(x, &e->uses))
		return plan_star_derive(x, e, 0);
	return plan_star_map(x, e, plan_star_coarsen);
}

const struct rel_expr *plan_star_integer(struct rel_query *q, int n)
{
	autofree char *text = xasprintf("%d", n);
	return rel_new_constant(q, "INTEGER", text);
}

const char *plan_star_decimal(struct rel_query *q, int precision, int scale)
{
	autofree char *name = xasprintf("DECIMAL(%d,%d)", precision, scale);
	return rel_strndup(q, name, strlen(name));
}

const struct rel_expr *plan_star_node(struct rel_query *q, enum rel_expr_kind kind,
                                      const char *name, const char *type, struct rel_exprs args)
{
	return rel_expr_new(q, (struct rel_expr){ kind, .name = name, .type = type, .args = args });
}

bool plan_star_is_null(const struct rel_expr *e)
{
	return e->kind == REL_EXPR_CONSTANT && !e->name;
}

const struct rel_expr *plan_star_case(struct rel_query *q, const char *type,
                                      const struct rel_expr *when, const struct rel_expr *then,
                                      const struct rel_expr *otherwise)
{
	otherwise = otherwise ? otherwise : rel_new_constant(q, type, NULL);
	return plan_star_node(q, REL_EXPR_CASE, NULL, type, REL_ARGS(when, then, otherwise));
}

const struct rel_expr *plan_star_not_null(struct rel_query *q, const struct rel_expr *e)
{
	return rel_expr_new(q, (struct rel_expr){ .kind = REL_EXPR_IS_NULL,
	                                          .flags = REL_NEGATED,
	                                          .type = "BOOLEAN",
	                                          .args = REL_ARGS(e) });
}

const struct rel_expr *plan_star_guard(const struct rel_expr *e)
{
	const bool guards =
		e->kind == REL_EXPR_CASE && e->args.n == 3 && plan_star_is_null(e->args.v[2]);
	return guards ? e->args.v[0] : NULL;
}
