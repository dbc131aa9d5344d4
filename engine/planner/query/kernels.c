#include "engine/planner/query/kernels.h"

#include <pthread.h>

#include "engine/parser/ast/ast.h"
#include "engine/parser/translate/macro.h"
#include "lib/base/mem.h"
#include "lib/data/json.h"

#define CHECKED_SECONDS "(253402243199 - roost_natural(253402243199 - roost_natural(x)))"
#define EPOCH_SECONDS "CAST(TRY_CAST(floor(epoch(CAST(x AS TIMESTAMP))) AS BIGINT) AS BIGINT)"
#define EDITED(call) "roost_json(TRY_CAST(" call " AS VARCHAR))"
#define QUOTED(json) "CAST(roost_json_quote(CAST(" json " AS VARCHAR)) AS JSON)"
#define UNQUOTED(call) \
	"roost_json_build('=t', roost_json(roost_json_unquote(CAST(" call " AS VARCHAR))))"

enum { VARIABLES = 3 };

/* A pattern and its replacement, in which x, y and z stand for any expression. The inner nodes of a pattern must stem from the
 * same call as its root, since GROUP BY could not match them afterwards. */
#define RULE(pattern, replacement) { "(x, y, z) -> " pattern, "(x, y, z) -> " replacement }
static const char *const RULES[][2] = {
	RULE("TRY_CAST(roost_whole(x) AS BIGINT)", "roost_bigint(x)"),
	RULE("TRY_CAST(roost_whole(x) AS INTEGER)", "TRY_CAST(roost_bigint(x) AS INTEGER)"),
	RULE("make_timestamp(" CHECKED_SECONDS " * 1000000)", "roost_from_unix(x, 0)"),
	RULE("make_timestamp((" CHECKED_SECONDS " + y) * 1000000)", "roost_from_unix(x, y)"),
	RULE("roost_at_least(" EPOCH_SECONDS ", 0)", "roost_to_unix(CAST(x AS TIMESTAMP), 0)"),
	RULE("roost_at_least(" EPOCH_SECONDS " - y, 0)", "roost_to_unix(CAST(x AS TIMESTAMP), y)"),
	RULE("ltrim(x, ' ')", "roost_ltrim(x)"),
	RULE("rtrim(x, ' ')", "roost_rtrim(x)"),
	RULE("trim(x, ' ')", "roost_trim(x)"),
	RULE("replace(x, y, z)", "roost_replace(x, y, z)"),
	RULE(EDITED("json_remove(x, y)"), UNQUOTED("json_remove(" QUOTED("x") ", y)")),
	RULE(EDITED("json_set(x, y, to_json(CAST(z AS JSON)))"),
	     UNQUOTED("json_set(" QUOTED("x") ", y, " QUOTED("CAST(z AS JSON)") ")")),
	RULE(EDITED("json_set(x, y, z)"),
	     UNQUOTED("json_set(" QUOTED("x") ", y, " QUOTED("z") ")")),
};

static json_t *patterns[ARRAY_LEN(RULES)]; /* a variable is its number */

static void parse_patterns(void)
{
	for (size_t i = 0; i < ARRAY_LEN(RULES); i++)
		patterns[i] = sql_macro(RULES[i][0], json_pack("[i,i,i]", 0, 1, 2));
}

static bool matches(json_t *pattern, json_t *node, json_t *values[VARIABLES])
{
	const char *key;
	json_t *part;
	if (json_is_integer(pattern))
		return (values[json_integer_value(pattern)] = node) != NULL;
	if (!json_is_object(pattern) && !json_is_array(pattern))
		return json_equal(pattern, node);
	DATA_EACH(item, pattern)
		if (!matches(item, json_array_get(node, item_at), values))
			return false;
	json_object_foreach(pattern, key, part)
	{
		if (strcmp(key, "alias") != 0 && !matches(part, json_object_get(node, key), values))
			return false;
	}
	return json_array_size(pattern) == json_array_size(node);
}

static json_t *rewritten(json_t *node);

static json_t *with_kernels(json_t *node)
{
	json_t *fresh = rewritten(node);
	return fresh ? fresh : json_incref(node);
}

/* The operand of a cast to that type, or NULL. */
static json_t *operand(json_t *cast, const char *type)
{
	return ast_is(cast, "CAST") && data_is(cast, "type_expr.type_name", type)
	               ? json_object_get(cast, "child")
	               : NULL;
}

/* For a call of DuckDB's JSON constructors; executor/functions/json_build.c describes the layout. */
static json_t *json_kernel(const json_t *call)
{
	const bool object = data_is(call, "function_name", "json_object"),
		   single = data_is(call, "function_name", "to_json") &&
	                    operand(ast_argument(call, 0), "JSON");
	if (!object && !single && !data_is(call, "function_name", "json_array"))
		return NULL;
	autofree char *layout = xcalloc(ast_arg_count(call) + 2, 1);
	json_t *arguments = json_array();
	layout[0] = (char)(object ? '{' : single ? '=' : '[');
	for (size_t i = 0; i < ast_arg_count(call); i++) {
		const bool key = object && i % 2 == 0;
		json_t *text = key ? ast_argument(call, i) : operand(ast_argument(call, i), "JSON");
		if (!key && data_is(text, "function_name", "roost_json_or_string"))
			text = ast_argument(text, 0);
		layout[i + 1] = (char)(key ? 'k' : text ? 't' : 'v');
		json_t *e = with_kernels(text ? text : ast_argument(call, i));
		json_array_append_new(
			arguments, ast_new_cast(text ? e : ast_new_call1("to_json", e), "VARCHAR"));
	}
	json_array_insert_new(arguments, 0, ast_new_string(layout));
	return ast_new_function("roost_json_build", arguments);
}

/* The tree has no types, so DuckDB chooses the branch when it plans. */
#define OF_INTEGERS(kernel)                                                                  \
	"(a, low, high, other, wide) -> CASE WHEN contains('TINYINT[] SMALLINT[] INTEGER[] " \
	"BIGINT[] ', concat(typeof(a), ' ')) THEN " kernel " ELSE other END"

/* For a lambda that compares the elements of a column with an integer. */
static json_t *range_kernel(json_t *call, bool filter)
{
	json_t *array = ast_argument(call, 0), *lambda = ast_argument(call, 1),
	       *test = json_object_get(lambda, "expr");
	int64_t c = 0;
	if (!ast_is(array, "COLUMN_REF") || !ast_is(test, "COMPARISON") ||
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
	const char *sql = filter ? OF_INTEGERS("cast_to_type(roost_filter_range(wide, low, high), "
	                                       "coalesce(a, []))")
	                         : OF_INTEGERS("roost_test_range(wide, low, high)");
	for (size_t i = 0; i < ARRAY_LEN(ranges); i++)
		if (strcmp(ast_type(test), ranges[i].comparison) == 0)
			return sql_macro(
				sql,
				json_pack("[O,o,o,o,o]", array, ast_new_int(ranges[i].first),
			                  ast_new_int(ranges[i].last),
			                  ast_alias(json_copy(call), ""),
			                  ast_new_try_cast(json_deep_copy(array), "BIGINT[]")));
	return NULL;
}

/* NULL: no rule matches. */
static json_t *replacement(json_t *node)
{
	const char *name = ast_str(node, "function_name");
	const bool filter = strcmp(name, "list_filter") == 0;
	json_t *kernel = NULL;
	if (strcmp(name, "roost_json") == 0)
		kernel = json_kernel(operand(ast_argument(node, 0), "VARCHAR"));
	else if (filter || strcmp(name, "list_transform") == 0)
		kernel = range_kernel(node, filter);
	if (kernel)
		return ast_alias(kernel, ast_str(node, "alias"));
	for (size_t i = 0; i < ARRAY_LEN(RULES); i++) {
		json_t *values[VARIABLES] = { 0 };
		if (strcmp(name, ast_str(patterns[i], "function_name")) != 0 ||
		    !matches(patterns[i], node, values))
			continue;
		json_t *arguments = json_array();
		for (size_t k = 0; k < VARIABLES; k++)
			json_array_append_new(arguments,
			                      values[k] ? with_kernels(values[k]) : json_null());
		return ast_alias(sql_macro(RULES[i][1], arguments), ast_str(node, "alias"));
	}
	return NULL;
}

/* NULL: nothing in the node changes. */
static json_t *rewritten(json_t *node)
{
	const char *key;
	json_t *part,
		*copy = ast_is(node, "FUNCTION") || ast_is(node, "CAST") ? replacement(node) : NULL;
	if (copy)
		return copy;
	DATA_EACH(item, node) {
		json_t *fresh = rewritten(item);
		if (fresh) {
			copy = copy ? copy : json_copy(node);
			json_array_set_new(copy, item_at, fresh);
		}
	}
	json_object_foreach(node, key, part)
	{
		json_t *fresh =
			json_is_object(part) || json_is_array(part) ? rewritten(part) : NULL;
		if (fresh) {
			copy = copy ? copy : json_copy(node);
			json_object_set_new(copy, key, fresh);
		}
	}
	return copy;
}

json_t *plan_use_kernels(const struct plan_query *q, json_t *tree)
{
	static pthread_once_t once = PTHREAD_ONCE_INIT;
	(void)pthread_once(&once, parse_patterns);
	_cleanup_json_ json_t *given = tree;
	return q->kernels ? with_kernels(given) : TAKE_PTR(given);
}
