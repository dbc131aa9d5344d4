#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "scaler/evaluate/shadow.h"

#define FROM_MS INT64_C(1799049600000)
#define COMPARISON _cleanup_(evaluate_comparison_release) struct evaluate_comparison
enum { MINUTE_MS = 60000, PERIOD_MS = 5000 };

static struct evaluate_comparison comparison_of(int64_t host_cores)
{
	return (struct evaluate_comparison){ .settings = { .limits = { .min = 1,
		                                                       .max = 20,
		                                                       .wait_target_s = 5,
		                                                       .scale_in_window_ms = 300000,
		                                                       .host_cores = host_cores },
		                                           .boot_s = 60,
		                                           .hpa_pct = 70,
		                                           .speed = 1 } };
}

/* Returns a reading of eight CNs of 16 cores, whose reported work fills `busy` of them. */
static struct source_snapshot reading_of(double busy)
{
	return (struct source_snapshot){ .nodes = 8,
		                         .measured = 8,
		                         .slots = 128,
		                         .slots_of_a_node = 16,
		                         .capacity_milli = 128000,
		                         .work_milli = (int64_t)(16000 * busy),
		                         .running = busy > 0 ? 4 : 0,
		                         .tasks = busy > 0 ? 32 : 0,
		                         .service_p50_s = 4,
		                         .service_p95_s = 4 };
}

/* Watches for an hour, whose last minutes have no reading. */
static int watch_an_hour(struct evaluate_comparison *c, double busy, int64_t silent_minutes)
{
	struct evaluate_shadow s = { .c = c };
	struct err err = ERR_INIT;
	const struct source_snapshot snap = reading_of(busy);
	assert_int_equal(evaluate_shadow_begin(&s, &snap, NULL, FROM_MS, &err), 0);
	for (int64_t ms = PERIOD_MS; ms <= INT64_C(60) * MINUTE_MS; ms += PERIOD_MS)
		assert_int_equal(evaluate_shadow_see(
					 &s, ms > (60 - silent_minutes) * MINUTE_MS ? NULL : &snap,
					 FROM_MS + ms, &err),
		                 0);
	return evaluate_shadow_sum(&s, true, &err);
}

static double hours_of(const struct evaluate_comparison *c, enum evaluate_pool pool,
                       enum evaluate_estimate estimate)
{
	return c->runs[pool][estimate].figures.node_hours;
}

static void too_little_evidence_gives_no_figures(void **state)
{
	(void)state;
	COMPARISON silent = comparison_of(0), old = comparison_of(0), brief = comparison_of(0);
	assert_int_equal(watch_an_hour(&silent, 3, 10), -ENODATA);
	assert_int_equal(watch_an_hour(&brief, 3, 3), 0);
	assert_non_null(strstr(brief.notes.v[brief.notes.n - 1], "no reading for 2.8 minutes"));
	assert_int_equal(evaluate_shadow_begin(&(struct evaluate_shadow){ .c = &old },
	                                       &(struct source_snapshot){ .nodes = 8 }, NULL,
	                                       FROM_MS, &(struct err)ERR_INIT),
	                 -EINVAL);
}

static void the_pools_follow_the_work(void **state)
{
	(void)state;
	COMPARISON idle = comparison_of(0), busy = comparison_of(0), hosted = comparison_of(64),
		   full = comparison_of(0);
	assert_int_equal(watch_an_hour(&idle, 0, 0), 0);
	assert_int_equal(watch_an_hour(&busy, 3, 0), 0);
	assert_int_equal(watch_an_hour(&hosted, 0.75, 0), 0);
	assert_int_equal(watch_an_hour(&full, 7.5, 0), 0);
	assert_float_equal(idle.measured.node_hours, 8, 0.01);
	assert_float_equal(hours_of(&idle, EVALUATE_FIXED, EVALUATE_LOW), 8, 0.01);
	assert_float_equal(hours_of(&idle, EVALUATE_ROOST, EVALUATE_LOW), 1, 0.01);
	const double hours = hours_of(&busy, EVALUATE_ROOST, EVALUATE_LOW);
	assert_true(hours > 3 && hours < 7);
	assert_float_equal(hours_of(&busy, EVALUATE_ROOST, EVALUATE_HIGH), hours, 0.01);
	assert_float_equal(hours_of(&hosted, EVALUATE_ROOST, EVALUATE_LOW), hours, 0.01);
	assert_true(hours_of(&full, EVALUATE_ROOST, EVALUATE_HIGH) >
	            1.3 * hours_of(&full, EVALUATE_ROOST, EVALUATE_LOW));
}

/* Watches for ten minutes, with a reading each second. */
static void watch(struct evaluate_comparison *c, struct source_snapshot (*at)(int64_t second))
{
	struct evaluate_shadow s = { .c = c };
	struct err err = ERR_INIT;
	struct source_snapshot snap = at(0);
	assert_int_equal(evaluate_shadow_begin(&s, &snap, NULL, FROM_MS, &err), 0);
	for (int64_t second = 1; second <= 600; second++) {
		snap = at(second);
		assert_int_equal(evaluate_shadow_see(&s, &snap, FROM_MS + (1000 * second), &err),
		                 0);
	}
	assert_int_equal(evaluate_shadow_sum(&s, true, &err), 0);
}

/* A query arrives each second. Halfway, another FE leads, which has its own counter. */
static struct source_snapshot after_an_overload(int64_t second)
{
	struct source_snapshot snap = reading_of(3);
	snap.service_p95_s = 200;
	snap.epoch = second > 300;
	snap.arrivals = second + (100000 * snap.epoch);
	return snap;
}

static struct source_snapshot with_lookups_on_bes(int64_t second)
{
	struct source_snapshot snap = reading_of(3);
	snap.arrivals = 500 * second;
	return snap;
}

static void the_queries_follow_the_arrivals(void **state)
{
	(void)state;
	COMPARISON stale = comparison_of(0), mixed = comparison_of(0);
	watch(&stale, after_an_overload);
	assert_in_range(stale.queries, 570, 630);
	watch(&mixed, with_lookups_on_bes);
	assert_in_range(mixed.queries, 600, 1200);
}

static struct source_snapshot with_peaks(int64_t second)
{
	return reading_of(second % 10 < 7 ? 1 : 8);
}

static void brief_saturation_gives_no_range(void **state)
{
	(void)state;
	COMPARISON c = comparison_of(0);
	watch(&c, with_peaks);
	assert_float_equal(hours_of(&c, EVALUATE_ROOST, EVALUATE_HIGH),
	                   hours_of(&c, EVALUATE_ROOST, EVALUATE_LOW), 0.001);
}

static struct source_snapshot grown_from_one_cn(int64_t second)
{
	struct source_snapshot snap = reading_of(second ? 3 : 0);
	snap.nodes = second ? snap.nodes : 1;
	return snap;
}

static void the_first_count_does_not_shorten_later_queries(void **state)
{
	(void)state;
	COMPARISON c = comparison_of(0);
	c.settings.limits.min = 8;
	watch(&c, grown_from_one_cn);
	assert_true(c.runs[EVALUATE_ROOST][EVALUATE_LOW].figures.response_p50_s > 2);
}

/* Each CN that joins takes its warm-up out of the work, until that is spent. */
static void the_warm_up_of_the_watched_pool_is_not_replayed(void **state)
{
	(void)state;
	COMPARISON c = comparison_of(0);
	struct evaluate_shadow s = { .c = &c };
	struct err err = ERR_INIT;
	const struct source_snapshot one = grown_from_one_cn(0), eight = grown_from_one_cn(1);
	assert_int_equal(evaluate_shadow_begin(&s, &one, NULL, FROM_MS, &err), 0);
	assert_int_equal(evaluate_shadow_see(&s, &eight, FROM_MS, &err), 0);
	assert_int_equal(evaluate_shadow_see(&s, &eight, FROM_MS + 500, &err), 0);
	assert_true(s.cpu_ms[EVALUATE_LOW] < 48 * 500);
	assert_int_equal(evaluate_shadow_see(&s, &eight, FROM_MS + MINUTE_MS, &err), 0);
	assert_int_equal(evaluate_shadow_see(&s, &eight, FROM_MS + MINUTE_MS + 500, &err), 0);
	assert_float_equal(s.cpu_ms[EVALUATE_LOW], 48 * 500, 1);
}

static int64_t most_of(const struct evaluate_comparison *c, enum evaluate_estimate estimate)
{
	return c->runs[EVALUATE_ROOST][estimate].figures.most_nodes;
}

static struct source_snapshot with_overloaded_bes(int64_t second)
{
	struct source_snapshot snap = reading_of(0.5);
	snap.tasks = snap.slots_asked = 8;
	snap.running = 100;
	snap.pending = 20;
	snap.oldest_wait_s = (double)second;
	return snap;
}

static void queries_on_bes_need_no_cns(void **state)
{
	(void)state;
	COMPARISON c = comparison_of(0);
	watch(&c, with_overloaded_bes);
	assert_in_range(most_of(&c, EVALUATE_LOW), 1, 4);
	assert_float_equal(hours_of(&c, EVALUATE_ROOST, EVALUATE_HIGH),
	                   hours_of(&c, EVALUATE_ROOST, EVALUATE_LOW), 0.001);
}

static struct source_snapshot steady(int64_t second)
{
	(void)second;
	return reading_of(5);
}

/* Two CNs of 64 cores replace the eight. */
static struct source_snapshot resized(int64_t second)
{
	struct source_snapshot snap = steady(second);
	snap.nodes = snap.measured = second ? 2 : 8;
	return snap;
}

static void cns_of_another_size_count_by_their_cores(void **state)
{
	(void)state;
	COMPARISON same = comparison_of(0), c = comparison_of(0);
	watch(&same, steady);
	watch(&c, resized);
	assert_float_equal(hours_of(&c, EVALUATE_ROOST, EVALUATE_LOW),
	                   hours_of(&same, EVALUATE_ROOST, EVALUATE_LOW), 0.001);
	assert_float_equal(c.measured.node_hours, same.measured.node_hours, 0.001);
}

static struct source_snapshot saturated(int64_t second)
{
	(void)second;
	return reading_of(7.5);
}

/* A backlog that grows without end would reach the simulator's limit, and end the evaluation. */
static void hidden_demand_fits_the_largest_pool(void **state)
{
	(void)state;
	COMPARISON c = comparison_of(0);
	c.settings.limits.min = c.settings.limits.max = 10;
	watch(&c, saturated);
	assert_in_range(c.runs[EVALUATE_ROOST][EVALUATE_HIGH].figures.response_p95_s, 1, 10);
}

/* Each query uses one core of one CN. */
static struct source_snapshot with_narrow_queries(int64_t second)
{
	struct source_snapshot snap = reading_of(2);
	snap.running = snap.tasks = snap.slots_asked = 30;
	snap.service_p50_s = snap.service_p95_s = 15;
	snap.arrivals = 2 * second;
	return snap;
}

static void queries_keep_their_width(void **state)
{
	(void)state;
	COMPARISON c = comparison_of(0);
	c.settings.limits.min = 3;
	watch(&c, with_narrow_queries);
	assert_in_range(c.runs[EVALUATE_FIXED][EVALUATE_LOW].figures.response_p95_s, 12, 18);
	assert_in_range(most_of(&c, EVALUATE_LOW), 3, 4);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(too_little_evidence_gives_no_figures),
		cmocka_unit_test(the_pools_follow_the_work),
		cmocka_unit_test(the_queries_follow_the_arrivals),
		cmocka_unit_test(brief_saturation_gives_no_range),
		cmocka_unit_test(the_first_count_does_not_shorten_later_queries),
		cmocka_unit_test(the_warm_up_of_the_watched_pool_is_not_replayed),
		cmocka_unit_test(queries_on_bes_need_no_cns),
		cmocka_unit_test(cns_of_another_size_count_by_their_cores),
		cmocka_unit_test(hidden_demand_fits_the_largest_pool),
		cmocka_unit_test(queries_keep_their_width),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
