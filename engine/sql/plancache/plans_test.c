#include "engine/sql/plancache/plans.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

#include <cmocka.h>

static void put(struct sql_plans *p, const char *key, const char *column)
{
	_cleanup_(coord_dag_freep) struct coord_dag *dag = coord_dag_new();
	struct sql_plan plan = { .dag = dag, .names = xcalloc(1, sizeof(char *)), .n_names = 1 };
	plan.names[0] = xstrdup(column);
	sql_plans_put(p, key, &plan);
}

static void a_plan_outlives_its_place_while_it_is_used(void **state)
{
	(void)state;
	_cleanup_(sql_plans_freep) struct sql_plans *p = sql_plans_new(1);
	assert_null(sql_plans_get(p, "q"));
	put(p, "q", "a");
	struct sql_plan *mine = sql_plans_get(p, "q");
	put(p, "q", "b");
	assert_string_equal(mine->names[0], "a");
	assert_int_equal(mine->dag->n_stages, 0);
	sql_plan_drop(mine);
	mine = sql_plans_get(p, "q");
	assert_string_equal(mine->names[0], "b");
	sql_plan_drop(mine);
	assert_int_equal(sql_plans_count(p), 1);
}

static void the_one_used_longest_ago_makes_room(void **state)
{
	(void)state;
	_cleanup_(sql_plans_freep) struct sql_plans *p = sql_plans_new(2);
	char key[16];
	for (int i = 0; i < 2 * SQL_PLANS_MAX; i++) {
		(void)snprintf(key, sizeof(key), "%d", i);
		put(p, key, key);
	}
	sql_plan_drop(sql_plans_get(p, "0"));
	put(p, "new", "x");
	assert_int_equal(sql_plans_count(p), 2 * SQL_PLANS_MAX);
	assert_null(sql_plans_get(p, "1"));
	for (size_t i = 0; i < 2; i++) {
		struct sql_plan *kept = sql_plans_get(p, i ? "new" : "0");
		assert_non_null(kept);
		sql_plan_drop(kept);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_plan_outlives_its_place_while_it_is_used),
		cmocka_unit_test(the_one_used_longest_ago_makes_room),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
