#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>
#include <sys/param.h>

#include <cmocka.h>

#include "lib/base/mem.h"
#include "scaler/policy/policy_fixture.h"

enum { CORES = 16 };
#define MINUTE INT64_C(60000)

static struct run with_defaults(void)
{
	return (struct run){ .now = 1000000,
		             .l = { .max = 100,
		                    .wait_target_s = 5,
		                    .scale_in_window_ms = 300000,
		                    .replicas = -1 } };
}

/* Four reports of a minute run on every CN. Each CN reports that share of its CPUs. */
static struct source_snapshot reports(int64_t nodes, double share)
{
	struct source_snapshot s = { .epoch = 1,
		                     .running = 4,
		                     .slots_asked = 4 * nodes,
		                     .service_p50_s = 50,
		                     .service_p95_s = 50,
		                     .nodes = nodes,
		                     .tasks = 4 * nodes,
		                     .slots = CORES * nodes,
		                     .slots_of_a_node = CORES,
		                     .reports_work = true };
	for (int64_t i = 0; i < nodes; i++)
		source_add_work(&s, share * (1000 * CORES), 1000 * CORES, true, false);
	return s;
}

static struct source_snapshot on_starrocks(int64_t nodes, double share)
{
	struct source_snapshot s = reports(nodes, share);
	s.overcommits = true;
	s.slots_asked = s.running;
	return s;
}

static void cns_that_compute_stay_and_the_others_leave(void **state)
{
	(void)state;
	struct run r = with_defaults();
	step(&r, reports(10, 0.72), 30 * MINUTE);
	assert_int_equal(r.d.desired, 10);
	assert_int_equal(r.s.need, 10);
	step(&r, reports(10, 0.27), 4 * MINUTE);
	assert_int_equal(r.d.desired, 10);
	step(&r, reports(10, 0.27), 2 * MINUTE);
	assert_int_equal(r.d.desired, 4);
}

static void only_sustained_work_adds_cns(void **state)
{
	(void)state;
	struct run r = with_defaults();
	for (int i = 0; i < 5; i++) {
		step(&r, reports(4, 0.6), 4 * MINUTE);
		step(&r, reports(4, 1), 25000);
		assert_int_equal(r.d.desired, 4);
	}
	step(&r, reports(4, 1), 10 * MINUTE);
	assert_int_equal(r.d.desired, 6);
}

static void the_settings_bound_the_growth(void **state)
{
	(void)state;
	static const struct {
		int64_t target_pct, work_max, want;
	} cases[] = { { 50, -1, 8 }, { 90, -1, 5 }, { 50, 6, 6 }, { 50, 2, 4 }, { 0, 0, 4 } };
	for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
		struct run r = with_defaults();
		r.l.target_pct = cases[i].target_pct;
		r.l.caps_work = cases[i].work_max >= 0;
		r.l.work_max = cases[i].work_max;
		step(&r, reports(4, 1), 30 * MINUTE);
		assert_int_equal(r.d.desired, cases[i].want);
		assert_int_equal(strstr(r.d.reason, "at maxReplicasWithoutQueue") != NULL,
		                 cases[i].want == 4);
		struct source_snapshot queue = reports(4, 1);
		queue.running = 16, queue.pending = 30, queue.slots_asked = 184,
		queue.oldest_wait_s = 60;
		step(&r, queue, MINUTE);
		assert_true(r.d.desired > 8);
	}
}

static void contention_orders_cns_until_the_load_is_measured(void **state)
{
	(void)state;
	struct run r = with_defaults(), capped = with_defaults();
	struct source_snapshot s = reports(6, 1);
	s.running = 12, s.slots_asked = s.tasks = 72;
	step(&r, s, MINUTE / 4);
	assert_int_equal(r.d.desired, 12);
	assert_non_null(strstr(r.d.reason, "6 of 12"));
	step(&r, reports(12, 0.49), 3 * MINUTE);
	assert_int_equal(r.d.desired, 8);
	capped.l.caps_work = true;
	step(&capped, s, 10 * MINUTE);
	assert_int_equal(capped.d.desired, 6);
}

static void a_random_peak_of_contention_orders_no_cn(void **state)
{
	(void)state;
	struct run r = with_defaults();
	struct source_snapshot s = reports(10, 1);
	r.l.caps_work = true;
	r.l.work_max = 15;
	s.running = 8, s.slots_asked = s.tasks = 80;
	step(&r, reports(10, 0.74), 10 * MINUTE);
	step(&r, s, MINUTE / 3);
	assert_int_equal(r.d.desired, 10);
	struct run crowd = r;
	step(&r, s, MINUTE);
	assert_int_equal(r.d.desired, 15);
	s.running = 12, s.slots_asked = s.tasks = 120;
	step(&crowd, s, 1000);
	assert_int_equal(crowd.d.desired, 15);
}

static void the_contention_of_one_dashboard_orders_no_cn(void **state)
{
	(void)state;
	struct run r = with_defaults();
	struct source_snapshot s = reports(6, 1);
	s.arrivals = s.running = 12, s.slots_asked = s.tasks = 72;
	step(&r, s, MINUTE / 3);
	assert_int_equal(r.d.desired, 6);
	s.arrivals++;
	step(&r, s, 2000);
	assert_int_equal(r.d.desired, 12);
}

/* So many queries have come to the first CN of the pool. Each can use `cores` of its cores. */
static struct source_snapshot on_one_cn(int64_t nodes, int64_t queries, int64_t cores,
                                        int64_t finished)
{
	struct source_snapshot s = reports(nodes, 0.001);
	s.tasks = s.running = MIN(queries, CORES);
	s.pending = queries - s.running;
	s.slots_asked = queries;
	s.arrivals = queries + finished;
	s.work_milli = 1000 * MIN(queries * cores, CORES);
	s.service_p50_s = s.service_p95_s = 0.1; /* Earlier queries were short. */
	return s;
}

/* Two more queries come every four seconds, during which `finishing` others end. */
static struct run after_a_rush(struct run r, int64_t cores, int64_t finishing)
{
	for (int64_t i = 0; i <= 12; i++)
		step(&r, on_one_cn(1, 2 * i, cores, i * finishing), 4000);
	return r;
}

static void a_pileup_is_ordered_before_the_averages_show_it(void **state)
{
	(void)state;
	struct run capped = with_defaults();
	capped.l.caps_work = true;
	capped.l.work_max = 3;
	assert_int_equal(after_a_rush(with_defaults(), CORES, 0).d.desired, 7);
	assert_int_equal(after_a_rush(capped, CORES, 0).d.desired, 3);
}

static void small_or_quick_queries_are_no_pileup(void **state)
{
	(void)state;
	assert_int_equal(after_a_rush(with_defaults(), 1, 0).d.desired, 1);
	assert_int_equal(after_a_rush(with_defaults(), CORES, 4).d.desired, 1);
}

static void the_order_for_a_pileup_stands_while_its_queries_run(void **state)
{
	(void)state;
	struct run stuck = after_a_rush(with_defaults(), CORES, 0), served = stuck;
	step(&stuck, on_one_cn(7, CORES, CORES, 8), 4 * MINUTE);
	assert_int_equal(stuck.d.desired, 7);
	step(&stuck, on_one_cn(7, CORES, CORES, 8), 2 * MINUTE);
	assert_int_equal(stuck.d.desired, 2);
	step(&served, on_one_cn(7, 1, CORES, 24), MINUTE);
	assert_in_range(served.d.desired, 1, 2);
}

static void a_high_target_accepts_more_contention(void **state)
{
	(void)state;
	struct run r = with_defaults();
	struct source_snapshot s = reports(6, 1);
	r.l.target_pct = 90;
	s.running = 8, s.slots_asked = s.tasks = 48;
	step(&r, s, MINUTE);
	assert_int_equal(r.d.desired, 7);
	s.running = 15, s.slots_asked = s.tasks = 90;
	step(&r, s, MINUTE);
	assert_int_equal(r.d.desired, 10);
}

static void a_target_below_the_idle_use_neither_adds_nor_keeps_cns(void **state)
{
	(void)state;
	struct run r = with_defaults();
	struct source_snapshot s = reports(4, 0.15);
	r.l.target_pct = 10;
	s.running = s.slots_asked = s.tasks = 0;
	step(&r, s, 4 * MINUTE);
	assert_int_equal(r.d.desired, 4);
	step(&r, s, 2 * MINUTE);
	assert_int_equal(r.d.desired, 0);
	step(&r, reports(4, 0.15), MINUTE);
	assert_int_equal(r.d.desired, 6);
}

static void short_queries_get_a_tighter_pool(void **state)
{
	(void)state;
	struct run r = with_defaults();
	struct source_snapshot s = reports(20, 0.45);
	s.service_p50_s = s.service_p95_s = 1;
	step(&r, s, 30 * MINUTE);
	assert_int_equal(r.d.desired, 11); /* Long ones get 12. */
}

static void a_missing_or_absurd_figure_removes_no_cn(void **state)
{
	(void)state;
	const double shares[] = { -1, 0, 3, 1e300, __builtin_nan("") };
	for (size_t i = 0; i < 2 * ARRAY_LEN(shares); i++) {
		struct run r = with_defaults();
		struct source_snapshot s = reports(8, shares[i / 2]);
		s.reports_work =
			i % 2; /* An older FE has no figures, but shows that queries spread. */
		s.slots_asked = i % 2 ? s.running : s.slots_asked;
		step(&r, s, 30 * MINUTE);
		assert_int_equal(r.d.desired, 8);
		assert_non_null(strstr(r.d.reason, "no usable CPU figure"));
	}
}

static void a_missing_figure_does_not_raise_the_target(void **state)
{
	(void)state;
	const double shares[] = { 1, -1 };
	struct source_snapshot idle = reports(10, 0.001);
	idle.running = idle.slots_asked = idle.tasks = 0;
	for (size_t i = 0; i < ARRAY_LEN(shares); i++) {
		struct run r = with_defaults();
		r.l.max = 10;
		for (int cycle = 0; cycle < 180; cycle++) {
			step(&r, reports(10, shares[i]), 7000);
			step(&r, idle, 3000);
		}
		assert_int_equal(r.d.desired, 10);
	}
}

static void work_neither_keeps_an_idle_pool_nor_adds_a_be(void **state)
{
	(void)state;
	struct run idle = with_defaults(), bes = with_defaults();
	struct source_snapshot s = reports(1, 0.3);
	s.running = s.slots_asked = s.tasks = 0;
	step(&idle, s, 6 * MINUTE);
	assert_int_equal(idle.d.desired, 0);
	s = reports(3, 1);
	s.holds_data = true;
	step(&bes, s, 30 * MINUTE);
	assert_true(bes.d.desired <= 3);
}

static void busy_starrocks_cns_leave_only_through_a_long_enough_exit(void **state)
{
	(void)state;
	static const struct {
		int64_t host_cores, exit_s, want;
	} cases[] = { { 0, 0, 10 },   { 16, 0, 10 },  { 16, 100, 10 }, { 0, 110, 10 },
		      { 8, 110, 10 }, { 16, 110, 2 }, { 64, 110, 6 } };
	for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
		struct run r = with_defaults();
		r.l.host_cores = cases[i].host_cores;
		r.l.graceful_exit_s = cases[i].exit_s;
		step(&r, on_starrocks(10, 0.1), 30 * MINUTE);
		assert_int_equal(r.d.desired, cases[i].want);
	}
}

/* The queries may wait for storage, which StarRocks does not report. */
static void queries_that_wait_in_starrocks_add_cns_at_any_cpu_use(void **state)
{
	(void)state;
	struct run r = with_defaults();
	struct source_snapshot s = on_starrocks(8, 0.2);
	s.running = 16, s.pending = 100, s.slots_asked = 116, s.oldest_wait_s = 20;
	step(&r, s, 1000);
	assert_true(r.d.desired > 8);
}

static int64_t first_order(int64_t told_slots, int64_t expected_slots)
{
	struct run r = with_defaults();
	r.l.expected_slots = expected_slots;
	step(&r,
	     (struct source_snapshot){
		     .pending = 12, .slots_asked = 12, .slots_of_a_node = told_slots },
	     20000);
	return r.d.desired;
}

static void the_first_order_knows_the_size_of_a_cn(void **state)
{
	(void)state;
	assert_int_equal(first_order(4, 2), 3);
	assert_int_equal(first_order(0, 2), 6);
	assert_int_equal(first_order(0, 0), 1);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(cns_that_compute_stay_and_the_others_leave),
		cmocka_unit_test(only_sustained_work_adds_cns),
		cmocka_unit_test(the_settings_bound_the_growth),
		cmocka_unit_test(contention_orders_cns_until_the_load_is_measured),
		cmocka_unit_test(a_random_peak_of_contention_orders_no_cn),
		cmocka_unit_test(the_contention_of_one_dashboard_orders_no_cn),
		cmocka_unit_test(a_pileup_is_ordered_before_the_averages_show_it),
		cmocka_unit_test(small_or_quick_queries_are_no_pileup),
		cmocka_unit_test(the_order_for_a_pileup_stands_while_its_queries_run),
		cmocka_unit_test(a_high_target_accepts_more_contention),
		cmocka_unit_test(a_target_below_the_idle_use_neither_adds_nor_keeps_cns),
		cmocka_unit_test(short_queries_get_a_tighter_pool),
		cmocka_unit_test(a_missing_or_absurd_figure_removes_no_cn),
		cmocka_unit_test(a_missing_figure_does_not_raise_the_target),
		cmocka_unit_test(work_neither_keeps_an_idle_pool_nor_adds_a_be),
		cmocka_unit_test(busy_starrocks_cns_leave_only_through_a_long_enough_exit),
		cmocka_unit_test(queries_that_wait_in_starrocks_add_cns_at_any_cpu_use),
		cmocka_unit_test(the_first_order_knows_the_size_of_a_cn),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
