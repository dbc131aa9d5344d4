#include "engine/planner/bind/typed_quotient.h"

#include <string.h>

#include "engine/common/sqlerr.h"
#include "engine/common/types/parts.h"
#include "engine/parser/ast/ast.h"
#include "engine/parser/ast/call.h"
#include "engine/parser/ast/convert.h"
#include "engine/planner/bind/fitting.h"
#include "engine/planner/query/choices.h"
#include "lib/base/mem.h"
#include "lib/data/json.h"

/* With ENOUGH_PLACES, the product with an amount below a billion is right to a tenth of a cent. */
enum { LONG_PLACES = 18, ENOUGH_PLACES = 12 };

static int stop_at_division(void *arg, json_t *node, struct err *err)
{
	(void)arg;
	(void)err;
	return -data_is(node, "function_name", "/");
}

static bool has_division(json_t *tree)
{
	return ast_walk(tree, stop_at_division, NULL, NULL) < 0;
}

json_t *bind_quotient_keys(const json_t *select)
{
	json_t *keys = json_object_get(select, "group_expressions");
	return has_division(keys) ? json_deep_copy(keys) : NULL;
}

/* == STANDARD_SQL ============================================================================================ */
static int stop_at_quotient(void *arg, json_t *node, struct err *err)
{
	(void)arg;
	(void)err;
	return -bind_is_one_of(ast_str(node, "function_name"), "/ avg");
}

static bool scales_operand(const json_t *e)
{
	return json_object_get(e, "standard") &&
	       bind_is_one_of(ast_is(e, "CALL") ? ast_call_name(e) : ast_str(e, "function_name"),
	                      "* / pow power");
}

void bind_quotient_scale(struct typed *t, struct types_type type)
{
	struct typed_quotients *q = &t->quotients;
	if (type.origin.rounded && (!q->least_places || type.scale < q->least_places))
		q->least_places = type.scale;
}

void bind_quotient_lengthen(const struct typed_call *c, const char *name)
{
	struct typed_quotients *q = &c->t->quotients;
	const bool averages =
		c->n == 1 && strcmp(name, "avg") == 0 && types_is_decimal(c->types[0]);
	/* An average asks for the second pass itself. From a subquery, it is an ordinary factor. */
	if (averages && q->pass == TYPED_FOR_TYPE && !q->least_places)
		q->least_places = LONG_PLACES;
	if (q->pass != TYPED_FOR_VALUE || !(averages || (c->n == 2 && strcmp(name, "/") == 0)))
		return;
	/* Either field gives the quotient these places, and widens a result that might then overflow. */
	if (types_is_decimal(c->types[0]))
		c->types[0].origin.places = LONG_PLACES;
	else
		c->types[1].origin.exponent = LONG_PLACES;
}

static int bind_product(struct typed *t, json_t *e, struct types_type *ret, bind_typed_step bind)
{
	struct typed_quotients *q = &t->quotients;
	_cleanup_json_ json_t *copy =
		ast_walk(e, stop_at_quotient, NULL, NULL) < 0 ? json_deep_copy(e) : NULL;
	q->pass = TYPED_FOR_TYPE;
	q->least_places = 0;
	int rc = bind(t, e, ret);
	if (rc == 0 && copy && q->least_places) {
		struct types_type longer;
		q->pass = TYPED_FOR_VALUE;
		q->least_places = 0;
		rc = bind(t, copy, &longer);
		if (rc == 0 && !types_equal(longer, *ret))
			bind_typed_merge(copy, TYPES_ONE_COLUMN, longer, *ret);
		plan_become(e, TAKE_PTR(copy));
	}
	q->pass = TYPED_ONCE;
	if (rc < 0 || !q->least_places || q->least_places >= ENOUGH_PLACES)
		return rc;
	return err_set(t->err, SQL_ERR(1064),
	               "With STANDARD_SQL, a quotient from a subquery or from GROUP BY has only %d "
	               "decimal places, so it cannot be a "
	               "factor, a divisor or part of a power; write dividend::NUMERIC / divisor "
	               "for more places, or round() it",
	               q->least_places);
}

static int stop_at_dividing_key(void *keys, json_t *node, struct err *err)
{
	(void)err;
	return -(bind_is_group_key(keys, node) && has_division(node));
}

/* round() may change the quotients of its argument unless one of them is part of a key. */
static int bind_round(struct typed *t, json_t *e, struct types_type *ret, bind_typed_step bind)
{
	json_t *keys = t->quotients.keys;
	if (ast_walk(e, stop_at_dividing_key, keys, NULL) == 0)
		t->quotients.keys = NULL;
	const int rc = bind(t, e, ret);
	t->quotients.keys = keys;
	return rc;
}

int bind_quotient_value(struct typed *t, json_t *e, struct types_type *ret, bind_typed_step bind)
{
	struct typed_quotients *q = &t->quotients;
	if (!q->keys || !bind_is_group_key(q->keys, e)) {
		if (q->keys && data_is(e, "function_name", "round"))
			return bind_round(t, e, ret, bind);
		return q->pass == TYPED_ONCE && scales_operand(e) ? bind_product(t, e, ret, bind)
		                                                  : bind(t, e, ret);
	}
	/* A key has the same form everywhere, whatever other keys it contains. */
	const struct typed_quotients outer = *q;
	q->pass = TYPED_ONCE;
	q->keys = NULL;
	const int rc = scales_operand(e) ? bind_product(t, e, ret, bind) : bind(t, e, ret);
	*q = outer;
	q->latest_key = e;
	return rc;
}

/* == round() ================================================================================================= */
static bool is_free_quotient(const struct typed *t, const json_t *e)
{
	const struct str name = str_of(ast_str(e, "function_name"));
	return e != t->quotients.latest_key &&
	       (str_eqs(name, "roost_exact_divide") || str_starts(name, "roost_divide_"));
}

struct types_type bind_quotient_direct(const struct typed_call *c, enum plan_exact kernel,
                                       struct types_type result)
{
	json_t *e = c->args[0];
	/* A quotient such as amount / 100 is exact already, and the scan can compute its floor. */
	const bool is_exact = !c->types[0].origin.rounded && ast_is(ast_argument(e, 1), "CONSTANT");
	if (!is_free_quotient(c->t, e) || is_exact)
		return c->types[0];
	plan_become(e, plan_exact_directed_quotient(kernel, ast_arg(e, 0), ast_arg(e, 1), result));
	return result;
}

static void divide_to_places(json_t *e, struct types_type type, int places)
{
	const struct str name = str_of(ast_str(e, "function_name"));
	const bool is_wide = str_eqs(name, "roost_exact_divide");
	json_t *arguments = json_pack("[o,o]", ast_arg(e, 0), ast_arg(e, 1));
	if (is_wide) {
		json_array_append_new(arguments, ast_arg(e, 2));
		json_array_append_new(arguments, ast_new_int(places));
	} else if (ast_arg_count(e) > 2 ||
	           places > type.scale) { /* An overflow is an error, as it is for round(). */
		json_array_append_new(arguments, ast_new_int(1));
	}
	autofree char *function = is_wide ? str_dup(name) : xasprintf("roost_divide_%d", places);
	plan_become(e, ast_new_function(function, arguments));
}

/* Returns a new array of the operands of which e returns one, at most with another sign. */
static json_t *passed_operands(const json_t *e)
{
	if (ast_arg_count(e) == 1 && bind_is_one_of(ast_str(e, "function_name"), "- abs"))
		return json_pack("[o]", ast_arg(e, 0));
	return plan_choices_of(e);
}

/* Returns the zeros of a literal power of ten such as 100 or 100.0, or -1. */
static int zeros_of(const json_t *e)
{
	const char *text = plan_constant(e, plan_constant(e, "INTEGER") ? "INTEGER" : "NUMERIC");
	return text && *text == '1' && !text[1 + strspn(text + 1, "0.")]
	               ? (int)strspn(text + 1, "0")
	               : -1;
}

/* Reports guard a share as coalesce(a / b, 0), or with CASE, and multiply it by 100. The rounded quotient keeps its type.
 * NOLINTNEXTLINE(misc-no-recursion): depth.h limits a bound tree */
static void round_choices(json_t *e, struct types_type type, int places)
{
	if (places >= type.scale)
		return;
	for (size_t i = 0; data_is(e, "function_name", "roost_exact_multiply") && i < 2; i++)
		if (zeros_of(ast_argument(e, i)) >= 0)
			round_choices(ast_argument(e, !i), plan_exact_operand_type(e, !i),
			              places + zeros_of(ast_argument(e, i)));
	if (type.kind == TYPES_DECIMAL &&
	    str_starts(str_of(ast_str(e, "function_name")), "roost_divide_")) {
		autofree char *text = types_text(type);
		divide_to_places(e, type, places);
		plan_cast(e, text);
		return;
	}
	_cleanup_json_ json_t *operands = passed_operands(e);
	DATA_EACH(operand, operands)
		round_choices(operand, type, places);
}

struct types_type bind_quotient_round(const struct typed_call *c, int places)
{
	json_t *e = c->args[0];
	struct types_type type = c->types[0];
	if (is_free_quotient(c->t, e)) {
		divide_to_places(e, type, places);
		type.scale = places;
	} else if (places < type.scale && !c->t->quotients.keys) {
		plan_become(e, json_deep_copy(e)); /* A condition may share the quotient's node. */
		round_choices(e, type, places);
	}
	return type;
}
