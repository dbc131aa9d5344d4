#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "lib/base/think_time.h"

static struct think_summary summary(const struct think_time *t, int64_t now_ms, int64_t wait_ms)
{
	struct think_sum sum = { 0 };
	think_time_sum(t, now_ms, wait_ms, &sum);
	return think_time_summary(&sum);
}

static void query(struct think_time *t, uint64_t session, int64_t now_ms, int64_t pause_ms,
                  int64_t cycle_ms)
{
	think_time_ask(t, session, now_ms, pause_ms, cycle_ms);
	think_time_answer(t, session, now_ms, 100);
}

static void long_pauses_and_old_samples_do_not_count(void **state)
{
	(void)state;
	struct think_time t = { 0 };
	query(&t, 1, 1000, 3600000, 3601000);
	query(&t, 1, 1000, -1, 5);
	assert_int_equal(summary(&t, 1000, 0).think_ms, 0);
	query(&t, 1, 1000, 500, 600);
	assert_int_equal(summary(&t, 3600000, 0).think_ms, 0);
	query(&t, 1, 3600000, 0, 100);
	assert_int_equal(summary(&t, 3600000, 0).think_ms, 1);
	think_time_free(&t);
}

static void a_dashboard_thinks_after_its_last_result(void **state)
{
	(void)state;
	struct think_time dashboard = { 0 }, strangers = { 0 };
	for (int64_t now = 1000; now < 100000; now += 1000) {
		query(&dashboard, 1, now, 9000, 10000);
		query(&dashboard, 2, now + 2, 1000, 10001);
		query(&strangers, 1, now, 9000, 10000);
		query(&strangers, 2, now + 2, 1000, 2000);
	}
	const struct think_summary one = summary(&dashboard, 100000, 0),
				   two = summary(&strangers, 100000, 0);
	assert_in_range(one.think_ms, 1000, 1001);
	assert_in_range(one.idle_ms, 4950, 5050);
	assert_int_equal(two.think_ms, one.idle_ms);
	assert_int_equal(two.samples, 2 * one.samples);
	think_time_free(&dashboard);
	think_time_free(&strangers);
}

static void a_script_counts_as_one_session(void **state)
{
	(void)state;
	struct think_time t = { 0 };
	for (int64_t i = 1; i <= 36; i++)
		query(&t, (uint64_t)i, 100 * i, 20000, 21000);
	for (int64_t now = 10000; now < 100000; now += 100)
		query(&t, 1000, now, 0, 100);
	assert_int_equal(summary(&t, 100000, 0).think_ms, 18001);
	think_time_free(&t);
}

static void unfinished_pauses_count_while_the_queue_lasts(void **state)
{
	(void)state;
	struct think_time t = { 0 };
	think_time_ask(&t, 1, 500, 0, 0);
	think_time_answer(&t, 1, 1000, 100);
	query(&t, 2, 2000, 0, 0);
	think_time_ask(&t, 2, 3000, 1000, 1000);
	assert_int_equal(summary(&t, 10000, 7000).expected_ms, 10001);
	assert_int_equal(summary(&t, 10000, 0).expected_ms, 1001);
	think_time_free(&t);
}

static void sessions_that_ask_rarely_weigh_less(void **state)
{
	(void)state;
	struct think_time t = { 0 };
	for (int64_t i = 1; i <= 4; i++)
		query(&t, 1, 240000 * i, 240000, 240100);
	for (int64_t i = 1; i <= 4; i++)
		query(&t, 2, 960000 + (10000 * i), 10000, 10100);
	assert_in_range(summary(&t, 1000000, 0).think_ms, 19000, 24000);
	think_time_free(&t);
}

static void a_crowd_that_reconnects_does_not_think_for_ever(void **state)
{
	(void)state;
	struct think_time t = { 0 };
	for (int64_t i = 1; i <= 4; i++)
		query(&t, 1, 10000 * i, 10000, 10100);
	for (int64_t i = 2; i < 200; i++)
		query(&t, (uint64_t)i, 40000 + (100 * i), 0, 0);
	assert_int_equal(summary(&t, 60000, 30000).expected_ms, 10001);
	think_time_free(&t);
}

static void a_script_that_reconnected_before_the_queue_is_no_crowd(void **state)
{
	(void)state;
	struct think_time t = { 0 };
	for (int64_t i = 2; i < 30; i++)
		query(&t, (uint64_t)i, 1000 * i, 0, 0);
	think_time_ask(&t, 1, 40000, 10000, 10100);
	assert_int_equal(summary(&t, 60000, 20000).expected_ms, 10001);
	think_time_free(&t);
}

static void answered_queries_count_until_their_dashboard_ends(void **state)
{
	(void)state;
	struct think_time t = { 0 };
	think_time_ask(&t, 1, 1000, 500, 600);
	query(&t, 2, 1001, 500, 600);
	assert_int_equal(summary(&t, 5000, 4000).answered_ms, 100);
	query(&t, 1 + THINK_TIME_SESSIONS, 6000, 0, 0); /* displaces the first */
	think_time_answer(&t, 1, 7000, 100);
	assert_int_equal(summary(&t, 7000, 0).answered_ms, 0);
	think_time_free(&t);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(long_pauses_and_old_samples_do_not_count),
		cmocka_unit_test(a_dashboard_thinks_after_its_last_result),
		cmocka_unit_test(a_script_counts_as_one_session),
		cmocka_unit_test(unfinished_pauses_count_while_the_queue_lasts),
		cmocka_unit_test(sessions_that_ask_rarely_weigh_less),
		cmocka_unit_test(a_crowd_that_reconnects_does_not_think_for_ever),
		cmocka_unit_test(a_script_that_reconnected_before_the_queue_is_no_crowd),
		cmocka_unit_test(answered_queries_count_until_their_dashboard_ends),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
