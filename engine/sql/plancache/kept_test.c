#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "engine/sql/plancache/kept.h"
#include "lib/data/json.h"

/* "key|literal|literal…", the cut literals as #, $ and, of days @, of moments &; "-" for a text that is not kept. */
static void expect_shape(const char *text, const char *want)
{
	struct sql_shape s;
	_cleanup_buf_ struct buf got = BUF_INIT(4096);
	if (!sql_shape_of("d", 0, text, &s)) {
		assert_string_equal(want, "-");
		return;
	}
	for (const char *p = buf_cstr(&s.key) + strlen("d\n0\n"); *p; p++)
		(void)buf_addc(&got, *p == '\1'   ? '#'
		                     : *p == '\2' ? '$'
		                     : *p == '\3' ? '@'
		                     : *p == '\4' ? '&'
		                                  : *p);
	for (size_t i = 0; i < s.n; i++) {
		assert_memory_equal(text + s.literals[i].at, s.literals[i].text.p,
		                    s.literals[i].text.len);
		(void)buf_addf(&got, "|%.*s", STR_ARG(s.literals[i].text));
	}
	assert_string_equal(buf_cstr(&got), want);
	sql_shape_clear(&s);
}

static void literals_behind_comparisons_are_cut(void **state)
{
	(void)state;
	expect_shape("SELECT a FROM t WHERE k = 17", "SELECT a FROM t WHERE k = #|17");
	expect_shape("SELECT 1 FROM t WHERE k >= 5 AND v<>'it''s' LIMIT 3",
	             "SELECT 1 FROM t WHERE k >= # AND v<>$ LIMIT 3|5|'it''s'");
	/* A day is planned otherwise than a text that is none. */
	expect_shape("SELECT 1 FROM t WHERE d >= '2024-02-29' AND d < '2024-02-30'",
	             "SELECT 1 FROM t WHERE d >= @ AND d < $|'2024-02-29'|'2024-02-30'");
	expect_shape("SELECT 1 FROM t WHERE d = '2024-02-29 10:00:00' AND d < '24-2-29'",
	             "SELECT 1 FROM t WHERE d = & AND d < $|'2024-02-29 10:00:00'|'24-2-29'");
	/* Other types than INTEGER, and names that look like values, stay what they are. */
	expect_shape(
		"SELECT a FROM t WHERE k = 1.5 OR k = 9223372036854775808 OR k = -4 OR k = \"5\"",
		"SELECT a FROM t WHERE k = 1.5 OR k = 9223372036854775808 OR k = -4 OR k = \"5\"");
	expect_shape("SELECT a FROM t WHERE t.k = 7e2 AND '= 3' < x",
	             "SELECT a FROM t WHERE t.k = 7e2 AND '= 3' < x");
}

static void what_is_not_looked_into_is_not_kept(void **state)
{
	(void)state;
	expect_shape("WITH x AS (SELECT 1) SELECT * FROM x", "-");
	expect_shape("SELECT a -- k = 5", "-");
	expect_shape("SELECT a /* k = 5 */", "-");
	expect_shape("SELECT E'\\'' = 5", "-");
	expect_shape("SELECT 'open", "-");
	expect_shape("SELECT a FROM t WHERE k = 987654001", "-");
	expect_shape("SELECT a FROM t WHERE k = 'roost:mark:00'", "-");
	expect_shape("SELECT a FROM t WHERE k = '7654-01-01'", "-");
}

static struct sql_kept_plan *plan_of(const char *sql)
{
	struct sql_kept_plan *p = sql_kept_plan_new();
	p->sql = xstrdup(sql);
	p->names = xcalloc(1, sizeof(char *));
	p->names[p->n_names++] = xstrdup("a");
	return p;
}

static enum sql_kept_state get(struct sql_kept *k, const char *text, int64_t applied,
                               const char *want)
{
	struct sql_shape s;
	struct sql_kept_plan *p = NULL;
	assert_true(sql_shape_of("d", 0, text, &s));
	enum sql_kept_state state = sql_kept_get(k, &s, applied, &p);
	assert_int_equal(state == SQL_KEPT_YES, p != NULL);
	if (p) {
		autofree char *filled = sql_kept_text(p, &s);
		assert_string_equal(filled, want);
		sql_kept_plan_drop(p);
	}
	sql_shape_clear(&s);
	return state;
}

static void a_plan_serves_other_values_until_the_catalog_changes(void **state)
{
	static const char first[] = "SELECT a FROM t WHERE k = 1 AND v = 'x'";
	static const char other[] = "SELECT a FROM t WHERE k = 22 AND v = 'it''s'";
	(void)state;
	_cleanup_(sql_kept_freep) struct sql_kept *k = sql_kept_new();
	struct sql_shape s;
	assert_int_equal(get(k, first, 5, ""), SQL_KEPT_NO);
	assert_int_equal(get(k, other, 5, ""), SQL_KEPT_MAKE);
	assert_true(sql_shape_of("d", 0, first, &s));
	sql_kept_put(k, &s, 5,
	             plan_of("SELECT __s0.a FROM __s0 WHERE 'roost:mark:01' = v AND k = 987654000"),
	             NULL);
	assert_int_equal(get(k, other, 5, "SELECT __s0.a FROM __s0 WHERE 'it''s' = v AND k = 22"),
	                 SQL_KEPT_YES);
	assert_int_equal(get(k, other, 6, ""), SQL_KEPT_MAKE);
	sql_kept_put(k, &s, 6, NULL, NULL);
	assert_int_equal(get(k, other, 6, ""), SQL_KEPT_NEVER);
	assert_int_equal(get(k, other, 7, ""), SQL_KEPT_MAKE);
	sql_shape_clear(&s);
}

static void a_plan_outlives_its_place_while_it_is_used(void **state)
{
	(void)state;
	_cleanup_(sql_kept_freep) struct sql_kept *k = sql_kept_new();
	struct sql_shape s;
	assert_true(sql_shape_of("d", 0, "SELECT a FROM t WHERE k = 1 AND v = 'x'", &s));
	assert_null(sql_kept_peek(k, &s, 6));
	struct sql_kept_plan *p = plan_of("SELECT 'roost:mark:01', 987654000");
	p->plain = true;
	sql_kept_put(k, &s, 6, p, NULL);
	assert_null(sql_kept_peek(k, &s, 7));
	struct sql_kept_plan *mine = sql_kept_peek(k, &s, 6);
	assert_ptr_equal(mine, p);
	sql_kept_put(k, &s, 6, NULL, NULL);
	_cleanup_json_ json_t *holes = sql_kept_holes(mine, &s);
	autofree char *text = data_json_text(holes);
	assert_string_equal(text, "{\"sql\":\"SELECT ?, ?\",\"values\":[\"x\",1]}");
	sql_kept_plan_drop(mine);
	sql_shape_clear(&s);
}

static json_t *compared(const char *side, int at, const char *text)
{
	return json_pack("{s:s, s:{s:s, s:i, s:{s:s}}}", "class", "COMPARISON", side, "class",
	                 "CONSTANT", "query_location", at, "literal", "text", text);
}

static void marks_go_where_the_literals_are(void **state)
{
	(void)state;
	struct sql_shape s;
	assert_true(sql_shape_of("d", 0, "SELECT a WHERE k = 5", &s));
	_cleanup_json_ json_t *ast = json_pack("{s:o}", "where_clause", compared("right", 19, "5"));
	_cleanup_json_ json_t *before = json_deep_copy(ast);
	assert_true(sql_shape_mark(&s, ast));
	assert_string_equal(data_get_str(ast, "where_clause.right.literal.text"), "987654000");
	sql_shape_unmark(&s, ast);
	assert_true(json_equal(ast, before));
	/* Elsewhere in the text, or outside of the WHERE clause. */
	_cleanup_json_ json_t *moved =
		json_pack("{s:o}", "where_clause", compared("left", 18, "5"));
	assert_false(sql_shape_mark(&s, moved));
	_cleanup_json_ json_t *having = json_pack("{s:o}", "having", compared("right", 19, "5"));
	assert_false(sql_shape_mark(&s, having));
	sql_shape_clear(&s);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(literals_behind_comparisons_are_cut),
		cmocka_unit_test(what_is_not_looked_into_is_not_kept),
		cmocka_unit_test(a_plan_serves_other_values_until_the_catalog_changes),
		cmocka_unit_test(a_plan_outlives_its_place_while_it_is_used),
		cmocka_unit_test(marks_go_where_the_literals_are),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
