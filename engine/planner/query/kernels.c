#include "engine/planner/query/kernels.h"

#include <pthread.h>

#include "engine/parser/ast/ast.h"
#include "engine/parser/translate/macro.h"
#include "engine/planner/query/exact_json.h"
#include "lib/base/mem.h"
#include "lib/data/json.h"

#define CHECKED_SECONDS "(253402243199 - roost_natural(253402243199 - roost_natural(x)))"
#define EPOCH_SECONDS "CAST(TRY_CAST(floor(epoch(CAST(x AS TIMESTAMP))) AS BIGINT) AS BIGINT)"
#define RULE PLAN_SUBSTITUTION

static struct plan_substitution rules[] = {
	RULE("TRY_CAST(roost_whole(x) AS BIGINT)", "roost_bigint(x)"),
	RULE("TRY_CAST(roost_whole(x) AS INTEGER)", "TRY_CAST(roost_bigint(x) AS INTEGER)"),
	RULE("make_timestamp(" CHECKED_SECONDS " * 1000000)", "roost_from_unix(x, 0)"),
	RULE("make_timestamp((" CHECKED_SECONDS " + y) * 1000000)", "roost_from_unix(x, y)"),
	RULE("roost_at_least(" EPOCH_SECONDS ", 0)", "roost_to_unix(CAST(x AS TIMESTAMP), 0)"),
	RULE("roost_at_least(" EPOCH_SECONDS " - y, 0)", "roost_to_unix(CAST(x AS TIMESTAMP), y)"),
	RULE("date_diff('day', x, y)", "CAST(y AS DATE) - CAST(x AS DATE)"),
	RULE("ltrim(x, ' ')", "roost_ltrim(x)"),
	RULE("rtrim(x, ' ')", "roost_rtrim(x)"),
	RULE("trim(x, ' ')", "roost_trim(x)"),
	RULE("replace(x, y, z)", "roost_replace(x, y, z)"),
	{ 0 },
};

static void parse_patterns(void)
{
	plan_substitutions_parse(rules);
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
	if (filter || strcmp(name, "list_transform") == 0)
		return range_kernel(node, filter);
	json_t *exact = plan_exact_json_node(node, replacement);
	return exact ? exact : plan_substitutions_apply(rules, node, replacement);
}

json_t *plan_use_kernels(const struct plan_query *q, json_t *tree)
{
	static pthread_once_t once = PTHREAD_ONCE_INIT;
	(void)pthread_once(&once, parse_patterns);
	_cleanup_json_ json_t *given = tree;
	return q->kernels ? plan_substitute(given, replacement) : TAKE_PTR(given);
}
