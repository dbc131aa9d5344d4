#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include "engine/planner/placement/price.h"
#include "engine/scheduler/admit/history.h"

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

static struct coord_dag *two_stages(int cns)
{
	struct coord_dag *d = coord_dag_new();
	d->nodes = xcalloc((size_t)cns, sizeof(*d->nodes));
	d->slots_cn = cns;
	struct coord_stage *s = coord_dag_stage(d, META_CN);
	s->est_rows = 1000000;
	s->output = json_pack("{s:i}", "partitions", cns);
	for (size_t i = 0; i < (size_t)cns; i++)
		(void)coord_stage_task(s, i);
	(void)coord_dag_stage(d, META_CN);
	return d;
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
	_cleanup_(coord_dag_freep) struct coord_dag *d = two_stages(16);
	for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
		struct coord_settings settings = aws;
		settings.goal = cases[i].goal;
		settings.limit = cases[i].limit;
		struct plan_width w = plan_width(
			d, &(struct plan_work){ 400000, cases[i].memory, 4, 1, 0, false },
			&settings);
		assert_int_equal(w.tasks, cases[i].tasks);
		assert_int_equal(w.missed, cases[i].missed);
	}
}

enum { CNS = 6, SETTLING_RUNS = 15, RUNS = 30 };

struct simulation {
	struct coord_settings settings;
	struct admit_history *history;
	double work_ms;
	bool warm[CNS + 1];
	unsigned short seed[3];
};

/* 2% of the work is serial, and each CN adds 6%. */
static double cpu_ms(const struct simulation *s, size_t cns)
{
	return s->work_ms * (1 + 0.06 * (double)cns);
}

/* In the goal's unit, with warm caches and without noise. */
static double outcome(const struct simulation *s, size_t cns)
{
	const double serial_ms = 0.02 * s->work_ms;
	if (s->settings.goal == COORD_MONEY)
		return cpu_ms(s, cns) * s->settings.prices.node_ms;
	return (serial_ms + (cpu_ms(s, cns) - serial_ms) / (double)cns) / 1000;
}

/* Runs vary by 5% either way, and the first on each number of CNs takes three times the CPU time. */
static size_t run_once(struct simulation *s)
{
	_cleanup_(coord_dag_freep) struct coord_dag *d = two_stages(CNS);
	struct admit_cost cost = { 0 };
	assert_true(admit_history_get(s->history, 1, &cost));
	const struct plan_work work = { (double)cost.work_ms, 1, 1, 1, cost.cns, cost.resized };
	const size_t cns = plan_width(d, &work, &s->settings).tasks;
	const double factor = (s->warm[cns] ? 1 : 3) * (0.95 + 0.1 * erand48(s->seed));
	s->warm[cns] = true;
	cost.work_ms = (int64_t)(cpu_ms(s, cns) * factor);
	cost.cns = (uint32_t)cns;
	admit_history_put(s->history, 1, cost);
	return cns;
}

/* Whether the count went both up and down, in the runs after the first `skipped`. */
static bool oscillates(struct simulation *s, int skipped)
{
	bool up = false, down = false;
	size_t last = run_once(s);
	for (int i = 1; i < RUNS; i++) {
		const size_t cns = run_once(s);
		up |= i > skipped && cns > last;
		down |= i > skipped && cns < last;
		last = cns;
	}
	return up && down;
}

static void repeat_under(enum coord_goal goal)
{
	int oscillating = 0, missed = 0;
	for (unsigned short seed = 0; seed < 200; seed++) {
		struct simulation s = { .settings = { .goal = goal, .prices = aws.prices },
			                .history = admit_history_new(),
			                .work_ms = seed % 2 ? 500 : 50000,
			                .seed = { 1, seed, seed } };
		const double one = outcome(&s, 1), all = outcome(&s, CNS);
		s.settings.limit = one + (all - one) * erand48(s.seed);
		admit_history_put(s.history, 1,
		                  (struct admit_cost){ .work_ms = (int64_t)cpu_ms(&s, 1) });
		oscillating += oscillates(&s, 0);
		missed += outcome(&s, run_once(&s)) > 1.05 * s.settings.limit;

		/* The choice still follows the data when that shrinks or grows. */
		s.work_ms /= 10;
		oscillating += oscillates(&s, SETTLING_RUNS);
		assert_int_equal(run_once(&s), goal == COORD_MONEY ? CNS : 1);
		s.work_ms *= 100;
		oscillating += oscillates(&s, SETTLING_RUNS);
		assert_int_equal(run_once(&s), goal == COORD_MONEY ? 1 : CNS);
		admit_history_free(s.history);
	}
	assert_int_equal(oscillating, 0);
	assert_int_equal(missed, 0);
}

static void a_repeated_query_settles_under_a_deadline(void **state)
{
	(void)state;
	repeat_under(COORD_SECONDS);
}

static void a_repeated_query_settles_under_a_budget(void **state)
{
	(void)state;
	repeat_under(COORD_MONEY);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(large_shuffles_are_combined),
		cmocka_unit_test(goals_choose_the_tasks),
		cmocka_unit_test(a_repeated_query_settles_under_a_deadline),
		cmocka_unit_test(a_repeated_query_settles_under_a_budget),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
