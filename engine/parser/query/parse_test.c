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
		{ "a::1", "expected a type" },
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
		{ "(s).f(1).g()", "g(f(s, 1))" },
		{ "s ~~ 'a', s not ~~* 'b'", "s like 'a', s not ilike 'b'" },
		{ "a operator(*) b + operator(-) c", "a * (b + -c)" },
		{ "(from t), (table t), (from t select k)",
		  "(select * from t), (select * from t), (select k from t)" },
		{ "$$a b$$, $x$c$x$, e'\\\\t'", "'a b', 'c', '\t'" },
		{ "double precision '1', cast(a as national char array)",
		  "cast('1' as DOUBLE), cast(a as char[])" },
		{ "(t.*), * except k", "t.*, * exclude (k)" },
		{ "j[['a']], a and.5", "j->'a', a and 0.5" },
		{ "1, except select 2 order by k descending, offset 1",
		  "1 except select 2 order by k desc offset 1" },
		{ "1 from (a join by (type left) b on x) j",
		  "1 from (select * from a left join b on x) j" },
		{ "(pivot t on k in (1) using sum(v))",
		  "(select * from t pivot (sum(v) for k in (1)))" },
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

static void column_names_are_stable(void **state)
{
	static const char *const cases[][2] = {
		{ "((`k`/**/+  \"a\" 'b'))", "\"k\" + 'ab'" },
		{ "(k) is null", "(k) is null" },
		{ "((select 1 from dual limit 2,3))", "(select 1  limit 3 OFFSET 2)" },
		{ "a&&b || c<=>7 div 2", "a AND b  OR  c IS NOT DISTINCT FROM 7  //  2" },
		{ "!f(!k)", "NOT f((NOT k))" },
		{ "s not rlike 0x4", "s !~  x'04'" },
		{ "s like '\\_'", "s like '\\_' ESCAPE '\\'" },
		{ "d+interval 1 day-interval k day", "d+INTERVAL  1 day-INTERVAL (k) day" },
		{ "convert(to_days(end), signed int)", "CAST(day_number(\"end\") AS  signed )" },
		{ "array<struct<a decimal(9, 2)>>[]", "CAST([] AS STRUCT(\"a\" decimal(9,2))[])" },
		{ "f((x,y)->x,array[@v])", "f((x, y) ->x,[@v])" },
		{ "group_concat(s order by k separator ';')",
		  "group_concat(s , separator(';') order by k )" },
		{ "lag(k) ignore nulls over ()", "lag(k IGNORE NULLS) over ()" },
	};
	(void)state;
	for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
		autofree char *sql = xasprintf("select %s", cases[i][0]);
		_cleanup_json_ json_t *tree = NULL;
		assert_int_equal(qp_parse(str_of(sql), &(struct qp_options){ .variable = variable },
		                          &tree, NULL),
		                 0);
		autofree char *name = qp_column_name(data_get(tree, "select_list.0"), str_of(sql));
		assert_string_equal(name, cases[i][1]);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(errors_name_their_cause),
		cmocka_unit_test(nesting_is_limited),
		cmocka_unit_test(column_names_are_stable),
		cmocka_unit_test(spellings_have_one_tree),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
