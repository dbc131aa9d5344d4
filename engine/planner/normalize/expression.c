/* The properties of an expression that decide whether it may be moved or copied. */
#include "engine/parser/ast/call.h"
#include "engine/parser/translate/macro.h"
#include "engine/planner/normalize/normalize_priv.h"

/* This limit counts levels of JSON nesting. */
enum { LEVELS_MAX = 128 };

static bool is_one_of(const char *name, const char *const *names)
{
	while (*names && strcmp(*names, name) != 0)
		names++;
	return *names;
}

static bool repeats_operand(const json_t *e)
{
	static const char *const types[] = { "COMPARE_BETWEEN", "COMPARE_IN", "COMPARE_NOT_IN",
		                             NULL };
	return is_one_of(ast_type(e), types) || sql_repeats_operand(ast_str(e, "function_name"));
}

/* NOLINTNEXTLINE(misc-no-recursion): `levels` limits the depth */
static void weigh(size_t *total, json_t *node, size_t copies, int levels)
{
	if (!json_is_object(node) && !json_is_array(node))
		return;
	/* Each level of lambda functions doubles DuckDB's time for their bodies. */
	*total += !levels                  ? NORMALIZE_WEIGHT_MAX
	          : ast_is(node, "LAMBDA") ? copies * SQL_WEIGHT_MAX
	          : *ast_class(node)       ? copies
	                                   : 0;
	if (*total >= NORMALIZE_WEIGHT_MAX || ast_is(node, "TYPE"))
		return;
	copies *= repeats_operand(node) ? 2 : 1;
	DATA_EACH(item, node)
		weigh(total, item, copies, levels - 1);
	for (void *at = json_object_iter(node); at; at = json_object_iter_next(node, at))
		weigh(total, json_object_iter_value(at), copies, levels - 1);
}

size_t normalize_weight(json_t *e)
{
	_cleanup_json_ json_t *expanded = ast_lower(e, NULL, 0);
	size_t total = 0;
	weigh(&total, expanded, 1, LEVELS_MAX);
	return total < NORMALIZE_WEIGHT_MAX ? total : NORMALIZE_WEIGHT_MAX;
}

/* NOLINTNEXTLINE(misc-no-recursion): depth.h limits a bound tree */
bool normalize_is_strict(const json_t *e)
{
	static const char *const strict[] = { "+", "-", "*", "lower", "upper", "trim", NULL };
	const char *relation, *column;
	if (ast_is(e, "CAST"))
		return normalize_is_strict(json_object_get(e, "child"));
	if (ast_is(e, "FUNCTION") && is_one_of(ast_str(e, "function_name"), strict))
		return normalize_is_strict(ast_argument(e, 0)) ||
		       normalize_is_strict(ast_argument(e, 1));
	return ast_column(e, &relation, &column);
}

static int stop_at_row(void *arg, json_t *node, struct err *err)
{
	(void)arg;
	(void)err;
	return -(ast_is(node, "COLUMN_REF") || ast_is(node, "ARGUMENT") ||
	         ast_is(node, "SUBQUERY"));
}

static bool is_total(const json_t *e)
{
	static const char *const classes[] = {
		"",     "COLUMN_REF", "COMPARISON", "CONJUNCTION", "BETWEEN", "CASE",
		"CALL", "ARGUMENT",   "CONSTANT",   "TYPE",        NULL
	};
	static const char *const operators[] = { "COMPARE_IN",
		                                 "COMPARE_NOT_IN",
		                                 "OPERATOR_NOT",
		                                 "OPERATOR_IS_NULL",
		                                 "OPERATOR_IS_NOT_NULL",
		                                 "OPERATOR_COALESCE",
		                                 NULL };
	static const char *const functions[] = { "year",       "quarter", "month", "day",
		                                 "date_trunc", "lower",   "upper", "trim",
		                                 "~~",         "!~~",     NULL };
	if (ast_is(e, "SUBQUERY"))
		return !data_is(e, "subquery_type", "SCALAR");
	if (ast_is(e, "CAST"))
		return data_get_bool(e, "try_cast", false) ||
		       data_is(e, "type_expr.type_name", "VARCHAR");
	return is_one_of(ast_class(e), classes) || is_one_of(ast_type(e), operators) ||
	       (ast_is(e, "FUNCTION") && is_one_of(ast_str(e, "function_name"), functions));
}

/* A constant fails for every row or for none. */
static int stop_at_failure(void *arg, json_t *node, struct err *err)
{
	if (is_total(node))
		return 0;
	return ast_walk(node, stop_at_row, arg, err) < 0 ? -1 : AST_SKIP;
}

bool normalize_may_fail(json_t *tree)
{
	return ast_walk(tree, stop_at_failure, NULL, NULL) < 0;
}
