#include <errno.h>
#include <math.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "scaler/sim/replay.h"

static void assert_near(double got, double wanted, double within)
{
	if (fabs(got - wanted) > within)
		fail_msg("%g, not %g", got, wanted);
}

static struct sim_replay_config fixed(int64_t nodes)
{
	struct sim_replay_config c = sim_replay_defaults();
	c.kind = SIM_HPA_ON_CPU;
	c.scaler.min = c.scaler.max = nodes;
	return c;
}

/* Returns the results of n simultaneous queries, each with 320 CPU seconds and no fixed time. */
static struct sim_replay_figures reports(struct sim_replay_config c, int n)
{
	_cleanup_(sim_replay_freep) struct sim_replay *r = NULL;
	assert_int_equal(sim_replay_new(&c, &r, NULL), 0);
	for (int i = 0; i < n; i++)
		assert_int_equal(sim_replay_add(r, (struct sim_logged){ .cpu_ms = 320000 }, NULL),
		                 0);
	assert_int_equal(sim_replay_drain(r, NULL), 0);
	struct sim_replay_figures f = sim_replay_figures(r);
	assert_int_equal(f.finished, n);
	f.samples = NULL;
	return f;
}

static void queries_share_the_cores_of_all_cns(void **state)
{
	(void)state;
	assert_near(reports(fixed(1), 1).response_mean_s, 40, 0.01);
	assert_near(reports(fixed(4), 1).response_mean_s, 10, 0.01);
	assert_near(reports(fixed(4), 2).response_mean_s, 10, 0.01);
	assert_near(reports(fixed(4), 8).response_mean_s, 40, 0.01);
	assert_near(reports(fixed(4), 8).response_p95_s, 40, 0.4);
}

static void some_work_does_not_speed_up(void **state)
{
	(void)state;
	struct sim_replay_config c = fixed(4);
	c.machines.work = (struct sim_work){ .serial = 0.1 };
	assert_near(reports(c, 1).response_mean_s, 32 + 9, 0.01);
	c.machines.work = (struct sim_work){ .repeated_s = 16 };
	assert_near(reports(c, 1).response_mean_s, 12, 0.01);
	c.machines.work = (struct sim_work){ .storage = 1 };
	assert_near(reports(c, 1).response_mean_s, 20, 0.01);
	assert_near(reports(c, 4).response_mean_s, 20, 0.01);
}

/* Thirty queries ran at once on half a core each, where 16 on every CN would have taken all slots. */
static void the_logged_pool_admits_what_it_ran(void **state)
{
	(void)state;
	_cleanup_(sim_replay_freep) struct sim_replay *r = NULL;
	struct sim_replay_config c = fixed(8);
	c.logged_nodes = 8;
	assert_int_equal(sim_replay_new(&c, &r, NULL), 0);
	for (int64_t ms = 0; ms < 1000000; ms += 1000) {
		const struct sim_logged q = { .start_ms = ms,
			                      .duration_ms = 30000,
			                      .cpu_ms = 15000 };
		assert_int_equal(sim_replay_add(r, q, NULL), 0);
	}
	assert_int_equal(sim_replay_drain(r, NULL), 0);
	assert_near(sim_replay_figures(r).response_p95_s, 30, 3);
}

static void only_starrocks_35_admits_every_query(void **state)
{
	(void)state;
	for (enum sim_engine e = 0; e < SIM_ENGINES; e++) {
		struct sim_replay_config c = fixed(4);
		c.scaler.engine = e;
		assert_true(reports(c, 16).waited_hours == 0);
		assert_near(3600 * reports(c, 17).waited_hours, e == SIM_STARROCKS_35 ? 0 : 80,
		            0.01);
	}
}

/* Ended queries are dropped several times, while others wait, run and lose their CNs. */
static void a_long_stream_loses_no_query(void **state)
{
	(void)state;
	enum { QUERIES = 20000 };
	for (enum sim_engine e = 0; e < SIM_ENGINES; e++) {
		_cleanup_(sim_replay_freep) struct sim_replay *r = NULL;
		struct sim_replay_config c = sim_replay_defaults();
		c.scaler.engine = e;
		c.scaler.max = 4;
		c.machines.spot_mean_h = 0.5;
		assert_int_equal(sim_replay_new(&c, &r, NULL), 0);
		for (int64_t i = 0; i < QUERIES; i++) {
			const struct sim_logged q = { i / 50 * 20000, i % 999 ? 900 : 400000,
				                      3000 };
			assert_int_equal(sim_replay_add(r, q, NULL), 0);
		}
		assert_int_equal(sim_replay_drain(r, NULL), 0);
		const struct sim_replay_figures f = sim_replay_figures(r);
		assert_int_equal(f.finished + f.killed, QUERIES);
		assert_true(f.node_hours >= f.pod_hours / 2 && f.pod_hours > 2);
		assert_true(f.n_samples > 8000000 / SIM_SAMPLE_MS);
	}
}

static void limits_are_errors(void **state)
{
	(void)state;
	_cleanup_(sim_replay_freep) struct sim_replay *late = NULL, *small = NULL;
	struct sim_replay_config c = fixed(SIM_REPLAY_NODES_MAX + 1);
	struct err err = ERR_INIT;
	assert_int_equal(sim_replay_new(&c, &late, &err), -EINVAL);
	c = fixed(1);
	assert_int_equal(sim_replay_new(&c, &late, &err), 0);
	assert_int_equal(sim_replay_add(late, (struct sim_logged){ .start_ms = INT64_MAX }, &err),
	                 -E2BIG);
	assert_int_equal(sim_replay_new(&c, &small, &err), 0);
	for (int i = 0; i < 1000; i++)
		assert_int_equal(
			sim_replay_add(small, (struct sim_logged){ .cpu_ms = 320000 }, &err), 0);
	assert_int_equal(sim_replay_drain(small, &err), -E2BIG);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(queries_share_the_cores_of_all_cns),
		cmocka_unit_test(some_work_does_not_speed_up),
		cmocka_unit_test(the_logged_pool_admits_what_it_ran),
		cmocka_unit_test(only_starrocks_35_admits_every_query),
		cmocka_unit_test(a_long_stream_loses_no_query),
		cmocka_unit_test(limits_are_errors),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
