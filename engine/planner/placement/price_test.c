#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include "engine/planner/placement/price.h"

static const struct coord_settings aws = {
	.medium = COORD_BUCKET,
	.prices = { .get = 0.0004 / 1000, .put = 0.005 / 1000, .node_ms = 0.2 / 3600000 }
};

static void large_shuffles_are_combined(void **state)
{
	(void)state;
	struct plan_shuffle small = plan_shuffle(4, 4, 1e6, &aws),
			    large = plan_shuffle(5120, 1280, 1e9, &aws);
	assert_int_equal(small.runs, 0);
	assert_int_equal(small.reads, 32);
	assert_int_equal(large.reads, 2 * (5120 * large.runs + 1280 * large.groups));
	assert_in_range(large.runs * large.groups, 640, 1280);
	assert_true(large.money < 0.147);                           /* the paper's own choice */
	assert_int_equal(plan_shuffle(64, 64, 1e12, &aws).runs, 0); /* moving it twice costs more */
}

static void goals_choose_the_tasks(void **state)
{
	static const struct {
		double limit, memory;
		size_t tasks;
		enum coord_goal goal;
		bool missed;
	} cases[] = {
		{ 0, 1, 16, COORD_FAST, false },    { 0, 1, 1, COORD_CHEAP, false },
		{ 0, 2.5, 3, COORD_CHEAP, false },  { 0, 99, 16, COORD_CHEAP, false },
		{ 21, 1, 5, COORD_SECONDS, false }, { 1, 1, 16, COORD_SECONDS, true },
		{ 1, 1, 16, COORD_MONEY, false },   { 0.0057, 1, 7, COORD_MONEY, false },
		{ 0.001, 1, 1, COORD_MONEY, true },
	};
	(void)state;
	_cleanup_(coord_dag_freep) struct coord_dag *d = coord_dag_new();
	d->nodes = xcalloc(16, sizeof(*d->nodes));
	d->slots_cn = 16;
	struct coord_stage *s = coord_dag_stage(d, META_CN);
	s->est_rows = 1000000;
	s->output = json_pack("{s:i}", "partitions", 16);
	for (size_t i = 0; i < 16; i++)
		(void)coord_stage_task(s, i);
	(void)coord_dag_stage(d, META_CN);
	for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
		struct coord_settings settings = aws;
		settings.goal = cases[i].goal;
		settings.limit = cases[i].limit;
		struct plan_width w = plan_width(
			d, &(struct plan_work){ 400000, cases[i].memory, 4, 1 }, &settings);
		assert_int_equal(w.tasks, cases[i].tasks);
		assert_int_equal(w.missed, cases[i].missed);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(large_shuffles_are_combined),
		cmocka_unit_test(goals_choose_the_tasks),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
