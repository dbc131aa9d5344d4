#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "scaler/policy/foresee.h"

enum { FIRST_DAY = 20000 };
#define MINUTE INT64_C(60000)

static int64_t at(int64_t day, int64_t minute)
{
	return (FIRST_DAY + day) * POLICY_MINUTES * MINUTE + minute * MINUTE;
}

static void bad_text_is_refused(void **state)
{
	(void)state;
	static const char *const bad[] = {
		"x",
		"20000 ",
		"20000 3",
		"20000 3*",
		"20000 *3",
		"20000 3*0",
		"20000 -1*3",
		"20000 3*1441",
		"20000 3*3*3",
		"20000 99999*3",
		"-1 3*3",
		"20000 3*3\n20000 3*3",
		"20001 1*1\n20000 1*1",
		"20000 1*1440 1*1",
		"20000 1e3*1",
		"99999999999 1*1",
	};
	for (size_t i = 0; i < ARRAY_LEN(bad); i++) {
		struct policy_history *h = NULL;
		struct err err = ERR_INIT;
		if (policy_history_parse(str_of(bad[i]), &h, &err) != -EINVAL)
			fail_msg("taken: %s", bad[i]);
		assert_non_null(strstr(err.msg, "history: line"));
	}
}

static void minutes_become_runs(void **state)
{
	(void)state;
	_cleanup_(policy_history_freep) struct policy_history *h = policy_history_new();
	static const struct {
		int64_t day, minute, need;
		const char *text; /* of the last day */
	} cases[] = {
		{ 0, 2, 0, "20000 -*2 0*1\n" },
		{ 0, 2, 3, "20000 -*2 3*1\n" }, /* the most of the minute */
		{ 0, 2, 1, "20000 -*2 3*1\n" },
		{ 0, 3, 3, "20000 -*2 3*2\n" },
		{ 0, 4, 0, "20000 -*2 3*2 0*1\n" },
		{ 0, 4, 3, "20000 -*2 3*3\n" }, /* joins the run before */
		{ 0, 4, 4, "20000 -*2 3*2 4*1\n" },
		{ 0, 1, 9, "20000 -*2 3*2 4*1\n" }, /* a clock that went back */
		{ 0, 9, 0, "20000 -*2 3*2 4*1 -*4 0*1\n" },
		{ 1, 0, 99999, "20000 -*2 3*2 4*1 -*4 0*1\n20001 10000*1\n" },
		{ 0, 20, 9, "20000 -*2 3*2 4*1 -*4 0*1\n20001 10000*1\n" },
		{ 1, 0, -1, "20000 -*2 3*2 4*1 -*4 0*1\n20001 10000*1\n" },
	};
	for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
		_cleanup_buf_ struct buf out = BUF_INIT(4096);
		policy_history_note(h, at(cases[i].day, cases[i].minute) + 59999, cases[i].need);
		policy_history_write(h, &out);
		if (strcmp(buf_cstr(&out), cases[i].text) != 0)
			fail_msg("case %zu: %s", i, buf_cstr(&out));
	}
	for (int64_t day = 2; day < 20; day++)
		policy_history_note(h, at(day, 5), 1);
	_cleanup_buf_ struct buf out = BUF_INIT(4096);
	policy_history_write(h, &out);
	assert_true(str_starts(str_of(buf_cstr(&out)), "20012 -*5 1*1\n"));
}

static void earlier_days_are_coarser_and_outlive_a_restart(void **state)
{
	(void)state;
	_cleanup_(policy_history_freep) struct policy_history *h = policy_history_new(),
							      *read = NULL, *earlier = NULL;
	_cleanup_buf_ struct buf recent = BUF_INIT(4096), before = BUF_INIT(4096),
				 again = BUF_INIT(4096);
	for (int64_t day = 0; day < 150; day++) {
		policy_history_note(h, at(day, 6), 3);
		policy_history_note(h, at(day, 11), 2);
	}
	policy_history_write(h, &recent);
	policy_history_write_earlier(h, &before);
	assert_true(str_starts(buf_str(&recent), "20142 -*6 3*1 -*4 2*1\n"));
	assert_true(str_starts(buf_str(&before), "20049 -*5 3*5 2*2\n"));
	assert_true(str_ends(buf_str(&before), "20141 -*5 3*5 2*2\n"));
	assert_int_equal(policy_history_parse(buf_str(&recent), &read, NULL), 0);
	(void)buf_adds(&before, "20142 9*9\n"); /* after a downgrade, the two texts can overlap */
	assert_int_equal(policy_history_parse(buf_str(&before), &earlier, NULL), 0);
	policy_history_prepend(read, earlier);
	assert_int_equal(policy_history_days(read), POLICY_DAYS_KEPT + 1);
	policy_history_write(read, &again);
	assert_string_equal(buf_cstr(&again), buf_cstr(&recent));
}

static void the_last_minutes(void **state)
{
	(void)state;
	_cleanup_(policy_history_freep) struct policy_history *h = NULL;
	int16_t recent[6];
	assert_int_equal(
		policy_history_parse(str_of("20000 7*1437 1*3\n20001 2*1 -*1 3*9"), &h, NULL), 0);
	static const struct {
		int64_t minute;
		int16_t want[6];
	} cases[] = {
		{ 0, { 7, 7, 7, 1, 1, 1 } },
		{ 3, { 1, 1, 1, 2, -1, 3 } }, /* over midnight; minute 3 itself is not over */
		{ 13, { 3, 3, 3, 3, -1, -1 } },
		{ 1000, { -1, -1, -1, -1, -1, -1 } },
	};
	for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
		policy_history_recent(h, at(1, cases[i].minute) + 59999, 6, recent);
		assert_memory_equal(recent, cases[i].want, sizeof(recent));
	}
}

/* Three hours of half an hour on, half an hour off: the fourth is foreseen a node's start ahead. */
static void cycles_are_foreseen(void **state)
{
	(void)state;
	_cleanup_(policy_forecast_freep) struct policy_forecast *f = policy_forecast_new();
	const struct source_limits limits = { .max = 10 };
	struct policy_state s = { .start_ms = 4 * MINUTE, .warm_ms = MINUTE / 2 };
	for (int64_t m = 600; m < 600 + 180; m++) {
		policy_history_note(f->history, at(0, m), m % 60 < 30 ? 4 : 0);
		policy_foresee(f, &limits, at(0, m) + MINUTE, &s);
		if (m < 600 + 165) /* a node's start, and a little, before the fourth */
			assert_int_equal(s.cycle, 0);
	}
	assert_int_equal(s.cycle, 4);
	assert_int_equal(s.period_min, 60);
	assert_int_equal(s.calm, 5);
	assert_int_equal(s.forecast, 0); /* that is of days */
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(bad_text_is_refused),
		cmocka_unit_test(minutes_become_runs),
		cmocka_unit_test(earlier_days_are_coarser_and_outlive_a_restart),
		cmocka_unit_test(the_last_minutes),
		cmocka_unit_test(cycles_are_foreseen),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
