/* The expressions that a scan computes for each row, as steps of engine/common/exec/preagg.h. */
#include "engine/planner/distribute/star.h"
#include "lib/base/str.h"
#include "lib/data/json.h"

enum { LESS = 1, EQUAL = 2, GREATER = 4, LIST_MAX = 8 };

static const int orders[REL_NOT_DISTINCT_FROM + 1] = {
	[REL_EQUAL] = EQUAL,     [REL_NOT_EQUAL] = LESS | GREATER, [REL_LESS] = LESS,
	[REL_GREATER] = GREATER, [REL_AT_MOST] = LESS | EQUAL,     [REL_AT_LEAST] = GREATER | EQUAL
};

bool plan_star_is_exact(const struct xchg_column *type)
{
	return (type->type >= XCHG_TINYINT && type->type <= XCHG_HUGEINT) ||
	       type->type == XCHG_DECIMAL;
}

static bool is_named(const struct rel_expr *e, const char *name)
{
	return (e->kind == REL_EXPR_CALL || e->kind == REL_EXPR_OPERATOR) &&
	       strcmp(e->name, name) == 0;
}

/* Roost's own operators differ from DuckDB's only when they overflow, which the scan rules out. */
const char *plan_star_operator(const struct rel_expr *e)
{
	static const char *const names[][3] = { { "+", "roost_plus", "roost_plus_large" },
		                                { "-", "roost_minus", "roost_minus_large" },
		                                { "*", "roost_times", "roost_times_large" } };
	for (size_t i = 0; e->args.n == 2 && i < ARRAY_LEN(names); i++)
		for (size_t k = 0; k < ARRAY_LEN(names[i]); k++)
			if (is_named(e, names[i][k]))
				return names[i][0];
	return "";
}

static bool is_number(const struct xchg_column *type)
{
	return plan_star_is_exact(type) || type->type == XCHG_DOUBLE;
}

static bool is_storable(const char *name)
{
	const struct xchg_column type = plan_star_type(name);
	return is_number(&type) || type.type == XCHG_BOOLEAN || type.type == XCHG_DATE ||
	       type.type == XCHG_TIMESTAMP;
}

static bool is_constant(const struct rel_expr *e, bool zero)
{
	return e->kind == REL_EXPR_CONSTANT && e->name && (strtod(e->name, NULL) == 0) == zero;
}

/* A constant, or nullif(x, 0), as the binder writes a divisor. */
static bool is_never_zero(const struct rel_expr *e)
{
	if (e->kind == REL_EXPR_CAST && plan_star_type(e->type).type == XCHG_DOUBLE)
		e = e->args.v[0];
	if (e->kind != REL_EXPR_CASE || e->args.n != 3)
		return is_constant(e, false);
	const struct rel_expr *when = e->args.v[0], *then = e->args.v[1];
	return when->compare == REL_EQUAL && is_constant(when->args.v[1], true) &&
	       rel_expr_same(when->args.v[0], e->args.v[2]) && then->kind == REL_EXPR_CONSTANT &&
	       !then->name;
}

static bool is_division(const struct rel_expr *e, const struct xchg_column *type)
{
	autofree char *exact = xasprintf("roost_divide_%u", type->scale);
	return e->args.n == 2 &&
	       (is_named(e, exact) ||
	        (type->type == XCHG_DOUBLE && is_named(e, "/") && is_never_zero(e->args.v[1])));
}

/* Also round() to the scale of its result. */
static bool is_conversion(const struct rel_expr *e, const struct xchg_column *type)
{
	int64_t places = 0;
	if (!is_named(e, "round") || type->type != XCHG_DECIMAL)
		return e->kind == REL_EXPR_CAST;
	return (e->args.n == 1 || (e->args.v[1]->kind == REL_EXPR_CONSTANT &&
	                           str_to_i64(str_of(e->args.v[1]->name), &places) == 0)) &&
	       places == type->scale;
}

/* The step for a call, a cast or an operator; "" if there is none. */
static const char *arithmetic_of(const struct rel_expr *e)
{
	const struct xchg_column type = plan_star_type(e->type);
	if (is_named(e, "COALESCE"))
		return "coalesce";
	if (is_conversion(e, &type)) {
		const struct xchg_column from = plan_star_type(e->args.v[0]->type);
		return is_number(&type) && (plan_star_is_exact(&from) || from.type == XCHG_BOOLEAN)
		               ? "cast"
		               : "";
	}
	for (size_t i = 0; i < e->args.n; i++) {
		const struct xchg_column from = plan_star_type(e->args.v[i]->type);
		if (!is_number(&type) || !is_number(&from) ||
		    plan_star_is_exact(&type) != plan_star_is_exact(&from))
			return "";
	}
	if (is_division(e, &type))
		return "/";
	if (e->args.n == 1)
		return is_named(e, "-") ? "negate" : is_named(e, "abs") ? "abs" : "";
	return plan_star_operator(e);
}

/* Equal floating-point values can be told apart. */
static bool is_extreme(const struct rel_expr *e)
{
	return (is_named(e, "greatest") || is_named(e, "least")) && e->args.n == 2 &&
	       plan_star_type(e->type).type != XCHG_DOUBLE &&
	       str_eq(str_of(e->type), str_of(e->args.v[0]->type)) &&
	       str_eq(str_of(e->type), str_of(e->args.v[1]->type));
}

static bool is_supported(const struct plan_star *x, const struct rel_expr *e)
{
	switch (e->kind) {
	case REL_EXPR_COLUMN:
		return plan_star_is_fact(x, e->column);
	case REL_EXPR_COMPARE:
		return orders[e->compare];
	case REL_EXPR_IN:
		return e->args.n <= LIST_MAX;
	case REL_EXPR_CONSTANT:
	case REL_EXPR_BETWEEN:
	case REL_EXPR_IS_NULL:
	case REL_EXPR_NOT:
	case REL_EXPR_AND:
	case REL_EXPR_OR:
	case REL_EXPR_CASE:
		return true;
	default:
		return is_extreme(e) || *arithmetic_of(e);
	}
}

/* Nodes that are conditions by their kind may lack a type. */
static const char *type_of(const struct rel_expr *e)
{
	return e->kind >= REL_EXPR_COMPARE && e->kind <= REL_EXPR_OR ? "BOOLEAN" : e->type;
}

bool plan_star_computes(const struct plan_star *x, const struct rel_expr *e)
{
	bool all = is_storable(type_of(e)) && is_supported(x, e);
	if (e->kind == REL_EXPR_IS_NULL && e->args.v[0]->kind == REL_EXPR_COLUMN)
		return is_supported(x, e->args.v[0]);
	for (size_t i = 0; all && i < e->args.n; i++)
		all = plan_star_computes(x, e->args.v[i]);
	return all;
}

/* NULL unless the expression is an operand. */
static struct plan_star_key *key_of_operand(struct plan_star *x, const struct rel_expr *e)
{
	return is_storable(e->type) && !plan_star_computes(x, e) ? plan_star_lookup_of(x, &e->uses)
	                                                         : NULL;
}

bool plan_star_computes_with_lookups(struct plan_star *x, const struct rel_expr *e)
{
	if (plan_star_computes(x, e) || key_of_operand(x, e))
		return true;
	bool all = is_storable(type_of(e)) && is_supported(x, e);
	for (size_t i = 0; all && i < e->args.n; i++)
		all = plan_star_computes_with_lookups(x, e->args.v[i]);
	return all;
}

/* step is stolen. Equal steps are computed once. */
static size_t add(struct plan_star *x, json_t *step)
{
	_cleanup_json_ json_t *owned = step;
	DATA_EACH(known, x->program)
		if (json_equal(known, step))
			return known_at;
	x->failed |= json_array_size(x->program) == PREAGG_STEPS_MAX;
	if (!x->failed)
		json_array_append(x->program, owned);
	return json_array_size(x->program) - 1;
}

static json_t *step_of(const char *op, const char *type, const size_t *args, size_t n)
{
	json_t *list = json_array();
	for (size_t i = 0; i < n; i++)
		json_array_append_new(list, json_integer((json_int_t)args[i]));
	return json_pack("{s:s, s:s, s:o}", "op", op, "type", type, "args", list);
}

static size_t pair(struct plan_star *x, const char *op, const char *type, size_t a, size_t b)
{
	return add(x, step_of(op, type, (size_t[]){ a, b }, 2));
}

static size_t compared(struct plan_star *x, size_t left, size_t right, enum rel_compare compare)
{
	const size_t args[] = { left, right };
	json_t *step = step_of("compare", "BOOLEAN", args, ARRAY_LEN(args));
	json_object_set_new(step, "orders", json_integer(orders[compare]));
	return add(x, step);
}

/* Visits each argument once, or nesting would take exponential time. */
static size_t condition(struct plan_star *x, const struct rel_expr *e)
{
	size_t value = plan_star_step(x, e->args.v[0]), step = value;
	if (e->kind == REL_EXPR_COMPARE)
		return compared(x, value, plan_star_step(x, e->args.v[1]), e->compare);
	if (e->kind == REL_EXPR_BETWEEN) {
		step = compared(x, value, plan_star_step(x, e->args.v[1]),
		                e->flags & REL_LOWER_OPEN ? REL_GREATER : REL_AT_LEAST);
		return pair(x, "and", "BOOLEAN", step,
		            compared(x, value, plan_star_step(x, e->args.v[2]),
		                     e->flags & REL_UPPER_OPEN ? REL_LESS : REL_AT_MOST));
	}
	if (e->kind == REL_EXPR_IN)
		step = compared(x, value, plan_star_step(x, e->args.v[1]), REL_EQUAL);
	for (size_t i = 2; e->kind == REL_EXPR_IN && i < e->args.n; i++)
		step = pair(x, "or", "BOOLEAN", step,
		            compared(x, value, plan_star_step(x, e->args.v[i]), REL_EQUAL));
	if (e->kind == REL_EXPR_IS_NULL)
		step = add(x, step_of("is_null", "BOOLEAN", &step, 1));
	return e->kind == REL_EXPR_NOT || e->flags & REL_NEGATED
	               ? add(x, step_of("not", "BOOLEAN", &step, 1))
	               : step;
}

static size_t cases(struct plan_star *x, const struct rel_expr *e)
{
	size_t step = plan_star_step(x, e->args.v[e->args.n - 1]);
	for (size_t i = e->args.n - 1; i >= 2; i -= 2) {
		size_t when = plan_star_step(x, e->args.v[i - 2]);
		size_t then = plan_star_step(x, e->args.v[i - 1]);
		step = add(x, step_of("if", e->type, (size_t[]){ when, then, step }, 3));
	}
	return step;
}

/* DuckDB's greatest() and least() skip NULLs. */
static size_t extreme(struct plan_star *x, const struct rel_expr *e)
{
	size_t first = plan_star_step(x, e->args.v[0]), second = plan_star_step(x, e->args.v[1]);
	size_t loses = compared(x, first, second, is_named(e, "least") ? REL_GREATER : REL_LESS);
	size_t chosen = add(x, step_of("if", e->type, (size_t[]){ loses, second, first }, 3));
	return pair(x, "coalesce", e->type, chosen, second);
}

static size_t operand(struct plan_star *x, struct plan_star_key *k, const struct rel_expr *e)
{
	uint32_t col = plan_star_look_up(x, k, e);
	size_t at = rel_cols_find(&k->operands, col);
	if (at == k->operands.n) {
		k->operands = rel_cols_new(x->q, k->operands.v, at, 1);
		rel_cols_push(&k->operands, col);
	}
	return add(x, json_pack("{s:s, s:s, s:I, s:I}", "op", "operand", "type", e->type, "key",
	                        (json_int_t)(k - x->keys), "position", (json_int_t)at));
}

size_t plan_star_step(struct plan_star *x, const struct rel_expr *e)
{
	struct plan_star_key *key = key_of_operand(x, e);
	if (key)
		return operand(x, key, e);
	if (e->kind == REL_EXPR_COLUMN) {
		bool stored = is_storable(e->type);
		return add(x, json_pack("{s:s, s:s, s:s}", "op", stored ? "column" : "presence",
		                        "type", stored ? e->type : "BOOLEAN", "column",
		                        x->q->columns[e->column].name));
	}
	if (e->kind == REL_EXPR_CONSTANT)
		return add(x, json_pack("{s:s, s:s, s:s*}", "op", "constant", "type", e->type,
		                        "value", e->name));
	if (e->kind == REL_EXPR_CASE)
		return cases(x, e);
	if (is_extreme(e))
		return extreme(x, e);
	if (e->kind < REL_EXPR_AND)
		return condition(x, e);
	const char *op = e->kind == REL_EXPR_AND  ? "and"
	                 : e->kind == REL_EXPR_OR ? "or"
	                                          : arithmetic_of(e);
	size_t step = plan_star_step(x, e->args.v[0]);
	if (strcmp(op, "cast") == 0)
		return add(x, step_of(op, e->type, &step, 1));
	for (size_t i = 1; i < e->args.n; i++)
		step = pair(x, op, type_of(e), step, plan_star_step(x, e->args.v[i]));
	bool unary = e->args.n == 1 && e->kind > REL_EXPR_OR && !is_named(e, "COALESCE");
	return unary ? add(x, step_of(op, e->type, &step, 1)) : step;
}
