#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "engine/common/exec/exec.h"
#include "engine/common/exec/print.h"
#include "engine/common/exec/program_test.h"
#include "lib/data/json.h"

static void drop_positions(json_t *node)
{
	const char *key = NULL;
	json_t *value = NULL;
	(void)json_object_del(node, "query_location");
	(void)json_object_del(node, "query_location_length");
	DATA_EACH(item, node)
		drop_positions(item);
	json_object_foreach(node, key, value) drop_positions(value);
}

static json_t *tree_of(struct exec *parser, const char *sql)
{
	struct err err = ERR_INIT;
	json_t *tree = NULL;
	if (exec_parse(parser, sql, &tree, &err) < 0)
		fail_msg("%s: %s", sql, err.msg);
	drop_positions(tree);
	return tree;
}

static void check_round_trip(struct exec *parser, const char *sql)
{
	_cleanup_json_ json_t *tree = tree_of(parser, sql);
	autofree char *printed = exec_print(tree, NULL);
	_cleanup_json_ json_t *again = printed ? tree_of(parser, printed) : NULL;
	if (!json_equal(tree, again))
		fail_msg("%s\n%s", sql, printed ? printed : "declined");
}

static void every_expression_keeps_its_place_in_every_other(void **state)
{
	static const char *const forms[][2] = {
		{ "", " = b" },
		{ "a < ", "" },
		{ "", " IS DISTINCT FROM b" },
		{ "a IS NOT DISTINCT FROM ", "" },
		{ "", " AND b" },
		{ "a AND ", "" },
		{ "", " OR b" },
		{ "NOT ", "" },
		{ "", " IS NULL" },
		{ "", " IS NOT NULL" },
		{ "", " IN (1, -2)" },
		{ "a IN (b, ", ")" },
		{ "", " BETWEEN 1 AND 2" },
		{ "a BETWEEN ", " AND 2" },
		{ "a BETWEEN 1 AND ", "" },
		{ "a - ", "" },
		{ "", " * -1" },
		{ "-", "" },
		{ "", " LIKE 'x'" },
		{ "", " || b" },
		{ "", "[1]" },
		{ "a[", "]" },
		{ "", ".f" },
		{ "f(k := ", ")" },
		{ "f(lambda x, y: ", ")" },
		{ "CAST(", " AS INTEGER[])" },
		{ "CASE WHEN ", " THEN 1 END" },
		{ "", " > ANY (SELECT 1)" },
		{ "EXISTS (SELECT ", ")" },
		{ "(SELECT 1 FROM t JOIN u ON ", " LIMIT 1)" },
		{ "COALESCE(", ", 1)" },
		{ "sum(", " IGNORE NULLS) OVER (ROWS 1 PRECEDING)" },
		{ "list(a ORDER BY ", " DESC NULLS LAST)" },
		{ "ARRAY[", "]" },
	};
	for (size_t i = 0; i < ARRAY_LEN(forms); i++) {
		for (size_t k = 0; k < ARRAY_LEN(forms); k++) {
			autofree char *sql = xasprintf("SELECT %s(%s(c)%s)%s", forms[i][0],
			                               forms[k][0], forms[k][1], forms[i][1]);
			check_round_trip(*state, sql);
		}
	}
}

static void clauses_names_and_constants_survive(void **state)
{
	static const char *const all[] = {
		"SELECT 'it''s \\ -- ;', X'00ff', 1.50, 1e-3, true, NULL",
		"SELECT \"a\"\"b\".\"select\" AS \"_x y\", _a, $1",
		"SELECT TRY_CAST(a AS STRUCT(\"a b\" MAP(INTEGER, DECIMAL(9, 2)))[]), TRY(a)",
		"SELECT count(*), list(DISTINCT a ORDER BY b DESC NULLS FIRST) FILTER (WHERE c)",
		"SELECT lag(a, 1 IGNORE NULLS) OVER (PARTITION BY b, c ORDER BY d NULLS LAST)",
		"SELECT sum(a) OVER (ORDER BY b RANGE BETWEEN CURRENT ROW AND 2 FOLLOWING)",
		"SELECT f() OVER (ORDER BY b GROUPS BETWEEN 1 PRECEDING AND UNBOUNDED FOLLOWING)",
		"SELECT DISTINCT ON (a) t.* EXCLUDE (b) FROM t WHERE c QUALIFY d LIMIT 1 OFFSET 2",
		"SELECT GROUPING(a) FROM t GROUP BY ROLLUP (a, b) HAVING c",
		"SELECT 1 FROM a, b FULL JOIN (c CROSS JOIN d) USING (k) ASOF LEFT JOIN e ON x",
		"SELECT 1 FROM unnest(a) WITH ORDINALITY u(v, n) ANTI JOIN (SELECT 1) s(k) ON x",
		"WITH RECURSIVE r(n) AS MATERIALIZED (SELECT 1 UNION SELECT n FROM r) SELECT 1",
		"SELECT 1 GROUP BY () EXCEPT ALL (SELECT 2 UNION SELECT 3 LIMIT 1) ORDER BY 1",
	};
	for (size_t i = 0; i < ARRAY_LEN(all); i++)
		check_round_trip(*state, all[i]);
}

static void other_syntax_is_declined(void **state)
{
	static const char *const all[] = {
		"SELECT a[1:2]",
		"SELECT 1 FROM t USING SAMPLE 1",
		"SELECT * REPLACE (1 AS a) FROM t",
		"SELECT a FROM t GROUP BY ALL",
		"SELECT 1 FROM s.t",
		"SELECT 1 LIMIT 1 PERCENT",
		"SELECT sum(a) OVER (ROWS 1 PRECEDING EXCLUDE TIES)",
		"SELECT 1; SELECT 2",
	};
	for (size_t i = 0; i < ARRAY_LEN(all); i++) {
		_cleanup_json_ json_t *tree = tree_of(*state, all[i]);
		assert_null(exec_print(tree, NULL));
	}
}

static void marked_constants_separate_the_parts(void **state)
{
	_cleanup_json_ json_t *tree = tree_of(*state, "SELECT '?', 5"),
			      *want = json_pack("[s,i,s]", "SELECT '?', ", 3, "");
	json_object_set_new(data_get(tree, "statements.0.node.select_list.1"), "mark",
	                    json_integer(3));
	_cleanup_json_ json_t *parts = exec_print_parts(tree, "mark");
	assert_true(json_equal(parts, want));
}

static int open_parser(void **state)
{
	struct err err = ERR_INIT;
	struct exec *parser = NULL;
	int rc = exec_open(&(struct exec_config){ .mode = EXEC_PARSER }, &parser, &err);
	*state = parser;
	return rc;
}

static int close_parser(void **state)
{
	exec_close(*state);
	return 0;
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(every_expression_keeps_its_place_in_every_other),
		cmocka_unit_test(clauses_names_and_constants_survive),
		cmocka_unit_test(other_syntax_is_declined),
		cmocka_unit_test(marked_constants_separate_the_parts),
	};
	exec_name_program();
	return cmocka_run_group_tests(tests, open_parser, close_parser);
}
