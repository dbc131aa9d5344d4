#include "engine/planner/query/kernels.h"

#include "engine/parser/ast/ast.h"
#include "engine/parser/ast/call.h"
#include "engine/parser/ast/convert.h"
#include "engine/parser/ast/exact.h"
#include "engine/parser/ast/real_cast.h"
#include "engine/parser/translate/macro.h"
#include "engine/planner/query/correlated.h"
#include "engine/planner/query/exact_json.h"
#include "engine/planner/query/faults.h"
#include "engine/catalog/state/level.h"
#include "lib/base/mem.h"
#include "lib/data/json.h"

/* Calls that become a macro of the same arguments. */
static const struct kernel {
	const char *name, *macro;
	size_t arguments;
	size_t at; /* this argument must be the string `constant`, unless that is NULL */
	const char *constant;
} kernels[] = {
	{ "date_diff", "(unit, a, b) -> CAST(b AS DATE) - CAST(a AS DATE)", 3, 0, "day" },
	{ "ltrim", "(s) -> roost_ltrim(s)", 2, 1, " " },
	{ "rtrim", "(s) -> roost_rtrim(s)", 2, 1, " " },
	{ "trim", "(s) -> roost_trim(s)", 2, 1, " " },
	{ "replace", "(s, old, new) -> roost_replace(s, old, new)", 3, 0, NULL },
};

static json_t *call_kernel(const struct kernel *k, const json_t *call)
{
	const char *given = plan_constant(ast_argument(call, k->at), "STRING");
	if (ast_arg_count(call) != k->arguments ||
	    (k->constant && !str_eqs(str_of(given), k->constant)))
		return NULL;
	json_t *arguments = json_array();
	for (size_t i = 0; i < k->arguments; i++)
		json_array_append_new(arguments, ast_arg(call, i));
	return sql_macro(k->macro, arguments);
}

/* The scan evaluates lower(column) LIKE pattern, but DuckDB moves no filter that calls a kernel into a view or subquery. */
static json_t *pushable_like(const json_t *like)
{
	const json_t *recased = ast_argument(like, 0), *replaced = ast_argument(recased, 0);
	if ((!data_is(recased, "function_name", "lower") &&
	     !data_is(recased, "function_name", "upper")) ||
	    !data_is(replaced, "function_name", "roost_replace") ||
	    !ast_is(ast_argument(replaced, 0), "COLUMN_REF"))
		return NULL;
	json_t *copy = json_deep_copy(like);
	json_object_set_new(ast_argument(ast_argument(copy, 0), 0), "function_name",
	                    json_string("replace"));
	return copy;
}

/* A string is parsed in 64 bits where they are enough. */
static json_t *integer_kernel(json_t *cast)
{
	json_t *parsed = json_object_get(cast, "child");
	const enum types_kind to = types_parse(data_text(cast, "type_expr.type_name")).kind;
	if ((to != TYPES_INT && to != TYPES_BIGINT) || !data_get_bool(cast, "try_cast", false) ||
	    !data_is(parsed, "function_name", "roost_whole"))
		return NULL;
	json_t *call = ast_new_call1("roost_bigint", ast_arg(parsed, 0));
	return to == TYPES_BIGINT ? call : ast_new_try_cast(call, "INTEGER");
}

static json_t *summand_kernel(const json_t *cast)
{
	const int64_t scale = data_get_int(cast, PLAN_SUMMED_PLACES, 0);
	return ast_new_function("roost_exact_round",
	                        json_pack("[O,o,o,o]", json_object_get(cast, "child"),
	                                  ast_new_int(scale), ast_new_int(TYPES_DECIMAL_MAX),
	                                  ast_new_int(scale)));
}

static json_t *fit_kernel(const json_t *cast)
{
	json_t *value = json_object_get(cast, "child");
	const int64_t precision = data_get_int(cast, PLAN_DROPS_PLACES ".0", 0),
		      scale = data_get_int(cast, PLAN_DROPS_PLACES ".1", 0);
	if (!data_get_bool(cast, "try_cast", false) || ast_is(value, "CONSTANT"))
		return NULL;
	return ast_new_function("roost_exact_fit",
	                        json_pack("[O,o,o,o]", value, ast_new_int(scale),
	                                  ast_new_int(precision), ast_new_int(scale)));
}

static json_t *real_kernel(const json_t *cast)
{
	const int64_t precision = data_get_int(cast, AST_LONG_REAL_CAST ".0", 0),
		      scale = data_get_int(cast, AST_LONG_REAL_CAST ".1", 0);
	json_t *value = ast_new_cast(json_incref(json_object_get(cast, "child")), "DOUBLE");
	return ast_new_function(data_get_bool(cast, "try_cast", false) ? "roost_exact_fit"
	                                                               : "roost_exact_round",
	                        json_pack("[o,o,o,o]", value, ast_new_int(scale),
	                                  ast_new_int(precision), ast_new_int(scale)));
}

/* For a lambda that compares the integers of a column with a constant. */
static json_t *range_kernel(json_t *call, bool filter)
{
	json_t *array = ast_argument(call, 0), *lambda = ast_argument(call, 1),
	       *test = json_object_get(lambda, "expr");
	int64_t c = 0;
	if (!ast_is(array, "COLUMN_REF") || !json_object_get(lambda, PLAN_OF_INTEGERS) ||
	    !ast_is(test, "COMPARISON") ||
	    !json_equal(data_get(test, "left.column_names"),
	                data_get(lambda, "lhs.column_names")) ||
	    !ast_int(json_object_get(test, "right"), &c) || c == INT64_MIN || c == INT64_MAX)
		return NULL;
	const struct {
		const char *comparison;
		int64_t first, last;
	} ranges[] = {
		{ "COMPARE_EQUAL", c, c },
		{ "COMPARE_NOTEQUAL", c + 1, c - 1 },
		{ "COMPARE_LESSTHAN", INT64_MIN, c - 1 },
		{ "COMPARE_LESSTHANOREQUALTO", INT64_MIN, c },
		{ "COMPARE_GREATERTHAN", c + 1, INT64_MAX },
		{ "COMPARE_GREATERTHANOREQUALTO", c, INT64_MAX },
	};
	const char *sql =
		filter ? "(a, low, high) -> cast_to_type(roost_filter_range(CAST(a AS BIGINT[]), "
			 "low, high), coalesce(a, []))"
		       : "(a, low, high) -> roost_test_range(CAST(a AS BIGINT[]), low, high)";
	for (size_t i = 0; i < ARRAY_LEN(ranges); i++)
		if (strcmp(ast_type(test), ranges[i].comparison) == 0)
			return sql_macro(sql,
			                 json_pack("[O,o,o]", array, ast_new_int(ranges[i].first),
			                           ast_new_int(ranges[i].last)));
	return NULL;
}

/* The union of the sketches of single values as one aggregate. An HLL that is only counted needs one of its two hash functions. */
static json_t *sketch_kernel(const json_t *call, const char *name)
{
	static const struct {
		const char *outer, *inner, *fused, *of_integers;
		bool is_counted;
	} pairs[] = {
		{ "roost_hll_union", "roost_hll_hash", "roost_hll_of", "roost_hll_of_integers",
		  false },
		{ "roost_percentile_union", "roost_percentile_hash", "roost_percentile_of", NULL,
		  false },
		{ "roost_hll_cardinality", "roost_hll_of", "roost_hll_counted", NULL, true },
		{ "roost_hll_cardinality", "roost_hll_of_integers", "roost_hll_counted_integers",
		  NULL, true },
	};
	const json_t *operand = ast_argument(call, 0);
	for (size_t i = 0; i < ARRAY_LEN(pairs); i++) {
		if (strcmp(name, pairs[i].outer) != 0 ||
		    !data_is(operand, "function_name", pairs[i].inner) ||
		    json_is_object(json_object_get(call, "filter")) ||
		    data_get_bool(call, "distinct", false) || data_get(call, "order_bys.orders.0"))
			continue;
		json_t *member = ast_argument(operand, 0);
		if (pairs[i].of_integers && json_object_get(operand, PLAN_OF_INTEGERS) &&
		    ast_is(member, "CAST"))
			return ast_new_call1(pairs[i].of_integers,
			                     json_incref(json_object_get(member, "child")));
		json_t *fused = ast_new_call1(pairs[i].fused, json_incref(member));
		return pairs[i].is_counted ? ast_new_call1(name, fused) : fused;
	}
	return NULL;
}

/* Decimals above 38 digits are summed as unscaled integers, and only the total is formatted. */
static json_t *wide_sum_kernel(const json_t *call)
{
	const json_t *text = ast_argument(call, 0);
	if (!data_is(text, "function_name", "roost_decimal_unpack"))
		return NULL;
	json_t *sum = ast_alias(json_deep_copy(call), "");
	json_object_set_new(sum, "function_name", json_string("roost_decimal_sum_keys"));
	plan_become(ast_argument(sum, 0), ast_arg(text, 0));
	return ast_new_call2("roost_decimal_unpack", sum, ast_arg(text, 1));
}

/* The third argument makes an overflow an error instead of NULL. Stored digests are of the call without it. */
static json_t *checked_quotient(const json_t *call)
{
	return ast_new_function(
		ast_str(call, "function_name"),
		json_pack("[o,o,o]", ast_arg(call, 0), ast_arg(call, 1), ast_new_int(1)));
}

/* For a call, a cast or a subquery whose operands are lowered. NULL: it stays. */
static json_t *implementation(json_t *node, int level)
{
	const char *name = ast_str(node, "function_name");
	if (ast_is(node, "SUBQUERY"))
		return plan_lower_correlated(node, level);
	json_t *months = *name ? plan_distinguish_months(node) : NULL;
	if (months)
		return months;
	if (plan_is_exact_call(node))
		return NULL;
	json_t *steps = level < META_LEVEL_21 ? plan_exact_in_two_steps(node) : NULL;
	if (steps)
		return steps;
	json_t *json = plan_exact_json(node, level);
	if (json || !level)
		return json;
	if (strcmp(name, "roost_time") == 0 && level >= META_LEVEL_21)
		return ast_new_call1("roost_checked_time", ast_arg(node, 0));
	if (strcmp(name, "roost_try_time") == 0 && level < META_LEVEL_21)
		return ast_new_call1("roost_time", ast_arg(node, 0));
	if (str_starts(str_of(name), "roost_divide_") && ast_arg_count(node) == 2)
		return checked_quotient(node);
	for (const struct kernel *k = kernels; k < kernels + ARRAY_LEN(kernels); k++)
		if (strcmp(name, k->name) == 0)
			return call_kernel(k, node);
	if (strcmp(name, "roost_decimal_sum") == 0)
		return wide_sum_kernel(node);
	if (strcmp(name, "~~") == 0)
		return pushable_like(node);
	const bool filter = strcmp(name, "list_filter") == 0;
	if (filter || strcmp(name, "list_transform") == 0)
		return range_kernel(node, filter);
	if (json_object_get(node, PLAN_DROPS_PLACES))
		return fit_kernel(node);
	if (json_object_get(node, AST_LONG_REAL_CAST))
		return level >= META_LEVEL_21 ? real_kernel(node) : NULL;
	if (json_object_get(node, PLAN_SUMMED_PLACES))
		return summand_kernel(node);
	if (ast_is(node, "CAST"))
		return integer_kernel(node);
	return sketch_kernel(node, name);
}

json_t *plan_lower(json_t *tree, int level)
{
	_cleanup_json_ json_t *lowered = ast_lower(tree, implementation, level);
	json_t *safe = plan_avoid_faults(lowered);
	return safe ? safe : TAKE_PTR(lowered);
}

json_t *plan_use_kernels(const struct plan_query *q, json_t *tree)
{
	_cleanup_json_ json_t *given = tree;
	return plan_lower(given, q->level);
}
