#include "engine/sql/plancache/parameters.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include "lib/base/mem.h"

enum { SHOWN_MAX = 4096, TYPE_NAME = 32 };

/* want: "TYPE literal;" for each parameter, as DuckDB gets it; NULL: the text has no key. */
static void expect(const char *text, const char *want)
{
	struct sql_parameters p;
	_cleanup_buf_ struct buf got = BUF_INIT(SHOWN_MAX);
	assert_int_equal(sql_parameters_of("d", str_of(text), &p), want != NULL);
	if (!want)
		return;
	for (size_t i = 0; i < p.n; i++) {
		char type[TYPE_NAME];
		types_print(types_of(p.v[i].type), type, sizeof(type));
		(void)buf_addf(&got, "%s ", type);
		sql_parameter_print(&p, i, &got);
		(void)buf_addc(&got, ';');
	}
	assert_string_equal(buf_cstr(&got), want);
	sql_parameters_clear(&p);
}

static bool share_key(const char *a, const char *b)
{
	struct sql_parameters x, y;
	assert_true(sql_parameters_of("d", str_of(a), &x));
	assert_true(sql_parameters_of("d", str_of(b), &y));
	bool same = str_eq(buf_str(&x.key), buf_str(&y.key));
	sql_parameters_clear(&x);
	sql_parameters_clear(&y);
	return same;
}

static void literals_after_comparisons_are_parameters(void **state)
{
	(void)state;
	expect("SELECT 1 FROM t WHERE k >= 5 AND v<>'it\\'s \\\\' LIMIT 3",
	       "BIGINT 5;VARCHAR 'it''s \\';");
	expect("WITH x AS (SELECT 1) SELECT 1 WHERE d >= '2024-02-29' AND d < '2024-02-30'",
	       "DATE '2024-02-29';VARCHAR '2024-02-30';");
	expect("SELECT 1 WHERE d = '2024-02-29 10:00:00' AND d != '2024/02/29'",
	       "TIMESTAMP '2024-02-29 10:00:00';VARCHAR '2024/02/29';");
	expect("SELECT k = 1.5e0, k = .5, k = 1., k = 0.1234567, k = 9223372036854775808, k = -0, "
	       "k = 07, k = 0x1f, k >> 2",
	       "");
	expect("SELECT k > -4, k IN (-1.5, 2), k BETWEEN -3 AND - 2, k = - -6, k = -'7', k = -0.0, "
	       "k -8",
	       "BIGINT -4;DECIMAL(0,0) -1.5;BIGINT 2;BIGINT -3;BIGINT -2;");
	expect("SELECT '= 3', k = 'a\\0b', k = '\xff', j -> 'a' /* k = 5 */", "");
	expect("SELECT d - INTERVAL 3 DAY, d + interval -2 MONTH, d + INTERVAL k DAY, d + 4",
	       "BIGINT 3;BIGINT -2;");
	expect("INSERT INTO t SELECT k = 1", NULL);
	expect("SELECT k = 'open", NULL);
	expect("SELECT k = \1", NULL);
}

static void keys_differ_by_types_and_not_by_values(void **state)
{
	(void)state;
	assert_true(share_key("SELECT k = 1 AND v = ''", "SELECT k = 5000000000 AND v = 'a; b'"));
	assert_true(
		share_key("SELECT k IN (1, 2) AND v > 0.5", "SELECT k IN (30, 4) AND v > 10.25"));
	assert_true(share_key("SELECT d BETWEEN DATE '2024-01-01' AND '2024-01-31'",
	                      "SELECT d BETWEEN DATE '2025-02-01' AND '2025-02-28'"));
	assert_false(share_key("SELECT k IN (1), 2", "SELECT k IN (1), 3"));
	assert_false(share_key("SELECT k = 1", "SELECT k = '1'"));
	assert_false(share_key("SELECT d = '2024-02-29'", "SELECT d = '2023-02-29'"));
	assert_false(share_key("SELECT d = '2024-02-29'", "SELECT d = '2024-02-29 00:00:01'"));
	assert_false(share_key("SELECT k = 1 LIMIT 1", "SELECT k = 1 LIMIT 2"));
}

static void a_long_list_leaves_room_for_later_parameters(void **state)
{
	(void)state;
	_cleanup_buf_ struct buf list = BUF_INIT(SQL_PARAMETERS_TEXT);
	for (int i = 0; i < SQL_PARAMETERS_MAX; i++)
		assert_int_equal(buf_addf(&list, ", %d", -1 - i), 0);
	autofree char *a = xasprintf("SELECT a = 1 AND b IN (7%s) AND c IN (2)", list.p),
		      *b = xasprintf("SELECT a = 3 AND b IN (7%s) AND c IN (4)", list.p),
		      *c = xasprintf("SELECT a = 1 AND b IN (8%s) AND c IN (2)", list.p);
	expect(a, "BIGINT 1;BIGINT 2;");
	assert_true(share_key(a, b));
	assert_false(share_key(a, c));
}

static void a_digest_ignores_literals_and_spelling(void **state)
{
	(void)state;
	const uint64_t digest = sql_statement_digest(
		"d", str_of("select a from t1 where k in (1, 2) and s = 'x\\'y'"));
	assert_true(digest ==
	            sql_statement_digest(
			    "d", str_of("SELECT  a FROM t1 WHERE k IN (-3.5) AND s = \"\"")));
	assert_true(digest != sql_statement_digest(
				      "d", str_of("select a from t2 where k in (1) and s = ''")));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(literals_after_comparisons_are_parameters),
		cmocka_unit_test(keys_differ_by_types_and_not_by_values),
		cmocka_unit_test(a_long_list_leaves_room_for_later_parameters),
		cmocka_unit_test(a_digest_ignores_literals_and_spelling),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
