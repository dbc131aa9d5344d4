#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "lib/base/mem.h"
#include "scaler/policy/policy_fixture.h"

/* 100 sessions with queries of 1 s wait 3.2 s on 100 / (3.2 + 1 + think time) slots, however fast nodes start. */
static void a_crowd_is_sized_by_its_think_time(void **state)
{
	(void)state;
	static const struct {
		int64_t think_s, start_ms, want;
	} cases[] = { { 1, 2000, 10 }, { 1, 90000, 10 }, { 10, 2000, 4 }, { 10, 90000, 4 } };
	for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
		struct run r = { .now = 1000000, .l = limits };
		struct source_snapshot one = snap(1, 2, 98 - 2 * cases[i].think_s, 40, 1);
		one.think_ms = one.idle_ms = 1000 * cases[i].think_s;
		r.l.max = 100;
		step(&r, one, 500);
		r.s.start_ms = cases[i].start_ms;
		step(&r, one, 60000);
		assert_int_equal(r.d.desired, cases[i].want);
	}
}

static void a_young_crowd_is_not_trusted_at_once(void **state)
{
	(void)state;
	struct run r = { .now = 1000000, .l = limits };
	struct source_snapshot one = snap(1, 2, 998, 1, 1);
	one.think_ms = one.idle_ms = 300;
	r.l.max = 1000;
	step(&r, one, 2000);
	assert_in_range(r.d.desired, 9, 25);
	step(&r, one, 15000);
	assert_true(r.d.desired > 100);
}

static void a_large_surplus_is_halved(void **state)
{
	(void)state;
	struct run r = { .now = 1000000, .l = limits };
	r.l.max = 100;
	step(&r, snap(40, 0, 0, 0, 1), 20000);
	assert_int_equal(r.d.desired, 20);
}

static void halving_keeps_the_nodes_of_the_next_cycle(void **state)
{
	(void)state;
	struct run r = { .now = 1000000, .l = limits, .s = { .period_min = 60, .calm = 35 + 1 } };
	r.l.max = 100;
	step(&r, snap(40, 0, 0, 0, 1), 500);
	for (int i = 0; i < 300; i++)
		step(&r, snap(r.d.desired, 0, 0, 0, 1), 1000);
	assert_int_equal(r.d.desired, 35);
}

static void unmeasured_queries_count_as_they_last(void **state)
{
	(void)state;
	struct run cold = { .now = 1000000, .l = limits };
	cold.l.max = 1000;
	struct run outdated = cold;
	step(&cold, snap(0, 0, 1000, 90, 0), 500);
	step(&cold, snap(1, 2, 998, 90, 0), 500);
	assert_int_equal(cold.d.desired, 101); /* a fifth of the slots, as for queries of 1 s */
	step(&outdated, snap(8, 16, 60, 6, 0.05), 500);
	assert_int_equal(outdated.d.desired, 38);
}

static void a_standing_queue_of_new_sessions_is_a_crowd(void **state)
{
	(void)state;
	struct run r = { .now = 1000000, .l = limits };
	r.l.max = 100;
	step(&r, snap(1, 2, 0, 0, 1), 500);
	r.s.start_ms = 90000;
	for (int64_t i = 1; i <= 600; i++) {
		int64_t nodes = i < 200 ? 1 : 3, waiting = i < 200 ? i : 200;
		struct source_snapshot one = snap(nodes, 2 * nodes, waiting, 30, 1);
		one.sees_sessions = true;
		step(&r, one, 500);
		if (i == 199)
			assert_int_equal(r.d.desired, 3);
	}
	assert_in_range(r.d.desired, 18, 19);
}

static struct source_snapshot of_people(int64_t nodes, int64_t running, int64_t waiting,
                                        double wait_s)
{
	struct source_snapshot one = snap(nodes, running, waiting, wait_s, 1);
	one.sees_sessions = true;
	one.think_ms = one.idle_ms = 20000;
	return one;
}

static void sessions_that_never_return_do_not_hide_a_crowd(void **state)
{
	(void)state;
	struct run r = { .now = 1000000, .l = limits };
	struct source_snapshot one = of_people(1, 2, 400, 200);
	one.think_samples = 40;
	one.expected_think_ms = 3000000;
	r.l.max = 100;
	step(&r, one, 180000);
	assert_in_range(r.d.desired, 9, 10); /* 442 sessions / (3.2 + 1 + 20 s), two a node */
}

static void bursts_within_the_target_add_no_node(void **state)
{
	(void)state;
	struct run r = { .now = 1000000, .l = limits };
	step(&r, of_people(4, 7, 0, 0), 500);
	r.s.start_ms = 90000;
	step(&r, of_people(4, 8, 8, 1), 2000);
	assert_int_equal(r.d.desired, 4);
	step(&r, of_people(4, 8, 60, 2), 1000);
	assert_true(r.d.desired > 4);
}

static void peaks_hold_no_node_after_a_crowd_is_served(void **state)
{
	(void)state;
	struct run r = { .now = 1000000, .l = limits };
	r.l.scale_in_window_ms = 300000;
	step(&r, of_people(1, 2, 100, 40), 90000);
	step(&r, of_people(8, 16, 50, 40), 3000);
	step(&r, of_people(8, 4, 0, 0), 120000);
	step(&r, of_people(8, 16, 0, 0), 500);
	assert_int_equal(r.s.need, 4);
}

static void queries_of_backends_hold_no_node(void **state)
{
	(void)state;
	struct run r = { .now = 1000000, .l = limits };
	struct source_snapshot local = snap(1, 0, 0, 0, 1);
	local.running = local.pending = 3;
	step(&r, local, 20000);
	assert_int_equal(r.d.desired, 0);
	assert_false(r.d.active);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_crowd_is_sized_by_its_think_time),
		cmocka_unit_test(a_young_crowd_is_not_trusted_at_once),
		cmocka_unit_test(a_large_surplus_is_halved),
		cmocka_unit_test(halving_keeps_the_nodes_of_the_next_cycle),
		cmocka_unit_test(unmeasured_queries_count_as_they_last),
		cmocka_unit_test(a_standing_queue_of_new_sessions_is_a_crowd),
		cmocka_unit_test(sessions_that_never_return_do_not_hide_a_crowd),
		cmocka_unit_test(bursts_within_the_target_add_no_node),
		cmocka_unit_test(peaks_hold_no_node_after_a_crowd_is_served),
		cmocka_unit_test(queries_of_backends_hold_no_node),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
