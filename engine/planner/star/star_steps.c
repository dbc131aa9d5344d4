/* The expressions that a scan computes for each row, as steps of engine/common/exec/preagg.h. */
#include "engine/planner/star/star_factor.h"
#include "lib/base/str.h"
#include "lib/data/json.h"

enum { LESS = 1, EQUAL = 2, GREATER = 4, LIST_MAX = 8, PLACES_MAX = 15 };

static const int orders[REL_NOT_DISTINCT_FROM + 1] = {
	[REL_EQUAL] = EQUAL,     [REL_NOT_EQUAL] = LESS | GREATER, [REL_LESS] = LESS,
	[REL_GREATER] = GREATER, [REL_AT_MOST] = LESS | EQUAL,     [REL_AT_LEAST] = GREATER | EQUAL
};

bool plan_star_is_exact(const struct xchg_column *type)
{
	return (type->type >= XCHG_TINYINT && type->type <= XCHG_HUGEINT) ||
	       type->type == XCHG_DECIMAL;
}

bool plan_star_is_named(const struct rel_expr *e, const char *name)
{
	return (e->kind == REL_EXPR_CALL || e->kind == REL_EXPR_OPERATOR) &&
	       strcmp(e->name, name) == 0;
}

/* Roost's own operators differ from DuckDB's only when they overflow, which the scan rules out. */
const char *plan_star_operator(const struct rel_expr *e)
{
	static const char *const names[][5] = {
		{ "+", "roost_plus", "roost_plus_large", "roost_exact_add", "add" },
		{ "-", "roost_minus", "roost_minus_large", "roost_exact_subtract", "subtract" },
		{ "*", "roost_times", "roost_times_large", "roost_exact_multiply" },
	};
	for (size_t i = 0; e->args.n >= 2 && i < ARRAY_LEN(names); i++)
		for (size_t k = 0; k < ARRAY_LEN(names[i]) && names[i][k]; k++)
			if (plan_star_is_named(e, names[i][k]))
				return names[i][0];
	return "";
}

bool plan_star_is_real(enum xchg_type type)
{
	return type == XCHG_FLOAT || type == XCHG_DOUBLE;
}

/* A FLOAT is held as a DOUBLE. Rounding each result gives the same bits as arithmetic in 32 bits. */
const char *plan_star_step_type(const char *name)
{
	return plan_star_type(name).type == XCHG_FLOAT ? "DOUBLE" : name;
}

static bool is_number(const struct xchg_column *type)
{
	return plan_star_is_exact(type) || plan_star_is_real(type->type);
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
	if (e->kind == REL_EXPR_CAST && plan_star_is_real(plan_star_type(e->type).type))
		e = e->args.v[0];
	if (e->kind != REL_EXPR_CASE || e->args.n != 3)
		return is_constant(e, false);
	const struct rel_expr *when = e->args.v[0], *then = e->args.v[1];
	return when->compare == REL_EQUAL && is_constant(when->args.v[1], true) &&
	       rel_expr_same(when->args.v[0], e->args.v[2]) && plan_star_is_null(then);
}

static bool is_division(const struct rel_expr *e, const struct xchg_column *type)
{
	autofree char *exact = xasprintf("roost_divide_%u", type->scale);
	return e->args.n >= 2 && (plan_star_is_named(e, exact) ||
	                          (plan_star_is_real(type->type) && plan_star_is_named(e, "/") &&
	                           is_never_zero(e->args.v[1])));
}

int64_t plan_star_places(const struct rel_expr *e)
{
	int64_t places = 0;
	bool known = e->args.n == 1 || (e->args.v[1]->kind == REL_EXPR_CONSTANT &&
	                                str_to_i64(str_of(e->args.v[1]->name), &places) == 0);
	return known ? places : -1;
}

/* Also round() to the scale of its result. */
static bool is_conversion(const struct rel_expr *e, const struct xchg_column *type)
{
	if (type->type == XCHG_DECIMAL && plan_star_is_named(e, "roost_exact_round"))
		return plan_star_places(e) == type->scale;
	return e->kind == REL_EXPR_CAST ||
	       (type->type == XCHG_DECIMAL && plan_star_is_named(e, "roost_exact_fit"));
}

/* The step that rounds to an integer as e does; NULL if e does not. */
static const char *rounding_of(const struct rel_expr *e)
{
	static const char *const names[][2] = { { "floor", "roost_exact_floor" },
		                                { "ceil", "roost_exact_ceil" },
		                                { "round", "roost_exact_round" } };
	for (size_t i = 0; i < ARRAY_LEN(names); i++)
		if (e->args.n == 1 ? plan_star_is_named(e, names[i][0])
		                   : plan_star_is_named(e, names[i][1]) &&
		                             is_constant(e->args.v[1], true) &&
		                             !plan_star_type(e->type).scale)
			return names[i][0];
	return NULL;
}

/* Only conversions that are exact, or that round in one way. */
static bool can_cast(const struct rel_expr *e, const struct xchg_column *to)
{
	const struct xchg_column from = plan_star_type(e->type);
	if (from.type == XCHG_DOUBLE && to->type == XCHG_DECIMAL)
		return true;
	/* No exact number is beyond the range of a FLOAT. */
	if (from.type == XCHG_DOUBLE && to->type == XCHG_FLOAT && e->kind == REL_EXPR_CAST) {
		const struct xchg_column source = plan_star_type(e->args.v[0]->type);
		return plan_star_is_exact(&source);
	}
	if (plan_star_is_real(from.type))
		return to->type == XCHG_DOUBLE ? from.type == XCHG_FLOAT
		                               : plan_star_is_exact(to) &&
		                                         to->type != XCHG_DECIMAL && rounding_of(e);
	if (to->type == XCHG_FLOAT)
		return from.type >= XCHG_TINYINT && from.type <= XCHG_INTEGER;
	return is_number(to) && (plan_star_is_exact(&from) || from.type == XCHG_BOOLEAN);
}

/* The scan's arithmetic is either exact or floating-point throughout. */
static bool has_uniform_numbers(const struct rel_expr *e, const struct xchg_column *type)
{
	for (size_t i = 0; i < e->args.n; i++) {
		const struct xchg_column from = plan_star_type(e->args.v[i]->type);
		if (!is_number(type) || !is_number(&from) ||
		    plan_star_is_exact(type) != plan_star_is_exact(&from))
			return false;
	}
	return true;
}

static const char *operation_of(const struct rel_expr *e, const struct xchg_column *type)
{
	if (is_division(e, type))
		return "/";
	if (e->args.n == 2 && plan_star_is_exact(type) && type->type != XCHG_DECIMAL &&
	    is_never_zero(e->args.v[1]) &&
	    (plan_star_is_named(e, "//") || plan_star_is_named(e, "%")))
		return e->name;
	if (rounding_of(e))
		return rounding_of(e);
	if (e->args.n == 1 && plan_star_is_named(e, "abs"))
		return "abs";
	return e->args.n == 1 && plan_star_is_named(e, "-") ? "negate" : plan_star_operator(e);
}

/* The step for a call, a cast or an operator; "" if there is none. */
static const char *arithmetic_of(const struct rel_expr *e)
{
	const struct xchg_column type = plan_star_type(e->type);
	if (plan_star_is_named(e, "COALESCE"))
		return "coalesce";
	if (plan_star_is_named(e, PLAN_STAR_SUMMAND))
		return "summand";
	if (is_conversion(e, &type))
		return can_cast(e->args.v[0], &type) ? "cast" : "";
	if (!plan_star_is_named(e, "round"))
		return has_uniform_numbers(e, &type) ? operation_of(e, &type) : "";
	const int64_t places = plan_star_places(e);
	return plan_star_is_real(type.type) && places >= 0 && places <= PLACES_MAX ? "round" : "";
}

bool plan_star_is_bin(const struct rel_expr *e)
{
	const struct xchg_column type = plan_star_type(e->type);
	if (!plan_star_is_exact(&type) || type.scale)
		return false;
	while (e->kind == REL_EXPR_CAST || plan_star_is_named(e, "roost_exact_fit") ||
	       rounding_of(e))
		e = e->args.v[0];
	return e->args.n >= 2 && !e->args.v[1]->uses.n && strchr(arithmetic_of(e), '/');
}

/* Equal floating-point values can be told apart. */
static bool is_extreme(const struct rel_expr *e)
{
	return (plan_star_is_named(e, "greatest") || plan_star_is_named(e, "least")) &&
	       e->args.n == 2 && !plan_star_is_real(plan_star_type(e->type).type) &&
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
	return is_storable(e->type) && !plan_star_computes(x, e) &&
	                       !plan_star_is_named(e, PLAN_STAR_SUMMAND)
	               ? plan_star_lookup_of(x, &e->uses)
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
	if (x->failed)
		return 0;
	DATA_EACH(known, x->program)
		if (json_equal(known, step))
			return known_at;
	if (json_array_size(x->program) == PREAGG_STEPS_MAX)
		plan_star_decline(x, "its expressions need more than %d steps", PREAGG_STEPS_MAX);
	else
		json_array_append(x->program, owned);
	return json_array_size(x->program) - 1;
}

static json_t *step_of(const char *op, const char *type, const size_t *args, size_t n)
{
	json_t *list = json_array();
	for (size_t i = 0; i < n; i++)
		json_array_append_new(list, json_integer((json_int_t)args[i]));
	return json_pack("{s:s, s:s, s:o}", "op", op, "type", plan_star_step_type(type), "args",
	                 list);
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
	size_t loses =
		compared(x, first, second, plan_star_is_named(e, "least") ? REL_GREATER : REL_LESS);
	size_t chosen = add(x, step_of("if", e->type, (size_t[]){ loses, second, first }, 3));
	return pair(x, "coalesce", e->type, chosen, second);
}

static size_t operand(struct plan_star *x, struct plan_star_key *k, const struct rel_expr *e)
{
	if (plan_star_type(e->type).type == XCHG_FLOAT)
		e = rel_new_cast(x->q, e, "DOUBLE", 0);
	uint32_t col = plan_star_lookup(x, k, e);
	size_t at = rel_cols_find(&k->operands, col);
	if (at == k->operands.n) {
		k->operands = rel_cols_new(x->q, k->operands.v, at, 1);
		rel_cols_push(&k->operands, col);
	}
	return add(x, json_pack("{s:s, s:s, s:I, s:I}", "op", "operand", "type", e->type, "key",
	                        (json_int_t)(k - x->keys), "position", (json_int_t)at));
}

/* A decimal kernel, whose last two arguments are its type. The scan adds only values of one scale. */
static size_t kernel(struct plan_star *x, const struct rel_expr *e, const char *op)
{
	size_t operands[2];
	for (size_t i = 0; i < ARRAY_LEN(operands); i++) {
		operands[i] = plan_star_step(x, e->args.v[i]);
		if (*op != '*')
			operands[i] = add(x, step_of("cast", e->type, &operands[i], 1));
	}
	return pair(x, op, e->type, operands[0], operands[1]);
}

static size_t leaf(struct plan_star *x, const struct rel_expr *e)
{
	bool single = plan_star_type(e->type).type == XCHG_FLOAT, stored = is_storable(e->type);
	if (e->kind == REL_EXPR_CONSTANT) {
		autofree char *widened = single && e->name
		                                 ? xasprintf("%.17g", (double)strtof(e->name, NULL))
		                                 : NULL;
		return add(x, json_pack("{s:s, s:s, s:s*}", "op", "constant", "type",
		                        plan_star_step_type(e->type), "value",
		                        widened ? widened : e->name));
	}
	size_t step = add(x, json_pack("{s:s, s:s, s:s}", "op", stored ? "column" : "presence",
	                               "type", stored ? e->type : "BOOLEAN", "column",
	                               x->q->columns[e->column].name));
	return single ? add(x, step_of("cast", "DOUBLE", &step, 1)) : step;
}

static size_t arithmetic(struct plan_star *x, const struct rel_expr *e)
{
	const char *op = e->kind == REL_EXPR_AND  ? "and"
	                 : e->kind == REL_EXPR_OR ? "or"
	                                          : arithmetic_of(e);
	if (e->args.n > 2 && *plan_star_operator(e))
		return kernel(x, e, op);
	size_t step = plan_star_step(x, e->args.v[0]);
	bool rounds = strcmp(op, "round") == 0,
	     folds = e->kind <= REL_EXPR_OR || strcmp(op, "coalesce") == 0;
	if (e->kind == REL_EXPR_CAST && plan_star_type(e->args.v[0]->type).type == XCHG_FLOAT &&
	    plan_star_type(e->type).type == XCHG_DOUBLE)
		return step;
	if (e->kind == REL_EXPR_CAST && plan_star_type(e->args.v[0]->type).type == XCHG_DOUBLE &&
	    plan_star_type(e->type).type == XCHG_FLOAT)
		return add(x, step_of("single", "DOUBLE", &step, 1));
	if (rounds || strcmp(op, "cast") == 0 || rounding_of(e) || (e->args.n == 1 && !folds)) {
		json_t *json = step_of(op, e->type, &step, 1);
		if (rounds)
			json_object_set_new(json, "places", json_integer(plan_star_places(e)));
		step = add(x, json);
	} else {
		/* A division's third argument concerns overflows, which the scan rules out. */
		for (size_t i = 1; i < (folds ? e->args.n : 2); i++)
			step = pair(x, op, type_of(e), step, plan_star_step(x, e->args.v[i]));
	}
	return !folds && plan_star_type(e->type).type == XCHG_FLOAT
	               ? add(x, step_of("single", "DOUBLE", &step, 1))
	               : step;
}

size_t plan_star_step(struct plan_star *x, const struct rel_expr *e)
{
	if (x->failed)
		return 0;
	struct plan_star_key *key = key_of_operand(x, e);
	if (key)
		return operand(x, key, e);
	if (e->kind == REL_EXPR_COLUMN || e->kind == REL_EXPR_CONSTANT)
		return leaf(x, e);
	if (e->kind == REL_EXPR_CASE)
		return cases(x, e);
	if (is_extreme(e))
		return extreme(x, e);
	return e->kind < REL_EXPR_AND ? condition(x, e) : arithmetic(x, e);
}
