#include "engine/executor/db/parsed.h"

#include "engine/executor/task/fixture.h"

static int64_t number(const char *sql)
{
	_cleanup_(duck_session_close) struct duck_session s = { 0 };
	struct err err = ERR_INIT;
	int64_t n = 0;
	assert_int_equal(duck_session_open(duck, &s, &err), 0);
	return duck_number(&s, sql, &n, &err) < 0 ? -1 : n;
}

static bool is_cached(const char *sql)
{
	duckdb_v2_sql_statement_handle statement = duck_parsed_take(duck->parsed, sql);
	if (statement)
		duck_parsed_put(duck->parsed, sql, statement);
	return statement != NULL;
}

static void a_cached_statement_is_bound_again(void **state)
{
	(void)state;
	assert_int_equal(number("SELECT a FROM t"), -1);
	assert_true(is_cached("SELECT a FROM t"));
	(void)number("CREATE TABLE t AS SELECT 7 AS a");
	assert_int_equal(number("SELECT a FROM t"), 7);
	(void)number("CREATE OR REPLACE TABLE t AS SELECT 1 AS b, '8' AS a");
	assert_int_equal(number("SELECT a FROM t"), 8);
}

static void two_statements_are_refused_every_time(void **state)
{
	(void)state;
	assert_int_equal(number("SELECT 1; SELECT 2"), -1);
	assert_int_equal(number("SELECT 1; SELECT 2"), -1);
}

static void the_least_recently_used_are_evicted(void **state)
{
	(void)state;
	assert_int_equal(number("SELECT 100"), 100);
	assert_int_equal(number("SELECT 101"), 101);
	for (int i = 0; i < 10; i++) {
		autofree char *sql = xasprintf("SELECT %10000d", i);
		assert_int_equal(number(sql), i);
		assert_true(is_cached("SELECT 101"));
	}
	assert_false(is_cached("SELECT 100"));
	autofree char *large = xasprintf("SELECT %100000d", 5);
	assert_int_equal(number(large), 5);
	assert_false(is_cached(large));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_cached_statement_is_bound_again),
		cmocka_unit_test(two_statements_are_refused_every_time),
		cmocka_unit_test(the_least_recently_used_are_evicted),
	};
	return cmocka_run_group_tests(tests, setup, teardown);
}
