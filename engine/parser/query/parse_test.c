#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "engine/parser/ast/ast.h"
#include "engine/parser/query/parse.h"
#include "lib/base/mem.h"
#include "lib/data/json.h"

static int variable(void *arg, const struct sql_token *name, char **ret, struct err *err)
{
	(void)arg, (void)name, (void)err;
	*ret = xstrdup("-3");
	return 0;
}

static json_t *select_of(const char *rest, struct err *err)
{
	autofree char *sql = xasprintf("select %s", rest);
	json_t *tree = NULL;
	(void)qp_parse(str_of(sql), &(struct qp_options){ .variable = variable }, &tree, err);
	ast_canonical(tree);
	return tree;
}

static void check_rejected(const char *rest, const char *message)
{
	struct err err = ERR_INIT;
	if (select_of(rest, &err) || !strstr(err.msg, message))
		fail_msg("%.80s: %s", rest, err.msg);
}

static void errors_name_their_cause(void **state)
{
	static const char *const cases[][2] = {
		{ "a,\n  b c d", "line 2, column 6, near 'd'" },
		{ "?", "without a value" },
		{ "``", "empty" },
		{ "a::int", "input '::'" },
		{ "cast(a as array<int)", "expected >" },
		{ "1 from a left join b", "ON or USING" },
		{ "(1, 2) = (1, 2, 3)", "2 column(s)" },
		{ "f() over w", "'w' is not defined" },
		{ "x'1'", "even number" },
	};
	(void)state;
	for (size_t i = 0; i < ARRAY_LEN(cases); i++)
		check_rejected(cases[i][0], cases[i][1]);
}

static void nesting_is_limited(void **state)
{
	static const char *const repeated[] = {
		"not ", "- ", "a / ", "a = ", "a like ", "a[1].", "interval ", "1 except select "
	};
	(void)state;
	for (size_t i = 0; i < ARRAY_LEN(repeated); i++) {
		_cleanup_buf_ struct buf text = BUF_INIT(SQL_TEXT_MAX);
		for (int k = 0; k < 5000; k++)
			(void)buf_adds(&text, repeated[i]);
		(void)buf_addc(&text, 'a');
		check_rejected(buf_cstr(&text), "nested too deeply");
	}
}

static void spellings_have_one_tree(void **state)
{
	static const char *const cases[][2] = {
		{ "k!=-1", "k <> (-1)" },
		{ "a | b & c", "a | (b & c)" },
		{ "a + b << c & d", "((a + b) << c) & d" },
		{ "-a ^ b * c", "((-a) ^ b) * c" },
		{ "k div (2) mod (3)", "(k div 2) % 3" },
		{ "!a = b", "(not a) = b" },
		{ "not a = b && c || d", "((not (a = b)) and c) or d" },
		{ "a between 1 and 2 and b", "(a between 1 and 2) and b" },
		{ "d - interval n+1 day", "d - interval (n + 1) day" },
		{ "10-@v, 1", "10 - (-3), 1" },
		{ "'a' \"b\" as 'c'", "'ab' c" },
		{ "0xA", "x'0A'" },
		{ "t.1st, end, at", "`t`.`1st`, `end`, `at`" },
		{ "{fn f(a)}", "F(a)" },
		{ "(a, b) < (1, 2)", "a < 1 or a = 1 and b < 2" },
		{ "convert(a, array<array<int>>)", "cast(a as int[][])" },
		{ "((select 1) + 1)", "(select 1) + 1" },
		{ "1 from dual order by null limit 2, 3", "1 limit 3 offset 2" },
		{ "1 from a join b join [shuffle] c on x", "1 from (a cross join b) join c on x" },
		{ "1 from a left join b cross join c on x", "1 from a left join (b, c) on x" },
		{ "1 from a right anti join b on x", "1 from b left anti join a on x" },
		{ "1 group by a, rollup(b)", "1 group by grouping sets ((a), (a, b))" },
		{ "f() over (w order by b) window w as (partition by a)",
		  "f() over (partition by a order by b)" },
		{ "1 minus select 2 intersect select 3", "1 except (select 2 intersect select 3)" },
	};
	(void)state;
	for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
		struct err err = ERR_INIT;
		_cleanup_json_ json_t *a = select_of(cases[i][0], &err),
				      *b = select_of(cases[i][1], &err);
		if (!json_equal(a, b))
			fail_msg("%s: %s", cases[i][0], err.msg);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(errors_name_their_cause),
		cmocka_unit_test(nesting_is_limited),
		cmocka_unit_test(spellings_have_one_tree),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
