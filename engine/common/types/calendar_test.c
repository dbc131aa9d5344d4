#include "engine/common/types/calendar.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include "engine/common/types/value.h"
#include "lib/base/mem.h"

static int64_t at(const char *text)
{
	int64_t moment = 0;
	assert_true(types_time_of(str_of(text), &moment));
	return moment;
}

static void a_month_counts_when_it_is_over(void **state)
{
	static const struct {
		const char *unit, *from, *to;
		int64_t want;
	} cases[] = {
		{ "MONTH", "2024-01-31", "2024-02-29", 0 },
		{ "month", "2024-01-31", "2024-03-31", 2 },
		{ "quarter", "2024-01-31", "2024-04-30", 0 },
		{ "year", "2024-02-29", "2025-02-28", 0 },
		{ "year", "2024-02-29", "2025-03-01", 1 },
		{ "months", "2024-03-31", "2024-01-31", -2 },
		{ "month", "2024-03-30", "2024-01-31", -1 },
		{ "month", "2024-01-01 00:00:01", "2024-02-01", 0 },
		{ "week", "2024-01-01", "2024-01-14", 1 },
		{ "day", "2024-01-02", "2024-01-01 00:00:01", 0 },
		{ "hours", "2024-01-01", "2024-01-02 01:59:59", 25 },
		{ "microsecond", "2024-01-01", "2024-01-01 00:00:01", 1000000 },
	};
	(void)state;
	for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
		int64_t n = 99;
		assert_true(types_units_between(str_of(cases[i].unit), at(cases[i].from),
		                                at(cases[i].to), &n));
		if (n != cases[i].want)
			fail_msg("%s from %s to %s: %lld", cases[i].unit, cases[i].from,
			         cases[i].to, (long long)n);
	}
}

/* Values of MySQL's manual, WEEK() and YEARWEEK(). */
static void weeks_are_mysqls(void **state)
{
	static const struct {
		const char *day;
		int mode, week, year;
	} cases[] = {
		{ "2008-02-20", 0, 7, 2008 },  { "2008-02-20", 1, 8, 2008 },
		{ "2008-12-31", 1, 53, 2008 }, { "2000-01-01", 0, 0, 2000 },
		{ "2000-01-01", 2, 52, 1999 }, { "1987-01-01", 2, 52, 1986 },
		{ "2024-12-31", 3, 1, 2025 },  { "2025-01-01", 3, 1, 2025 },
		{ "2025-01-01", 0, 0, 2025 },  { "2021-01-03", 3, 53, 2020 },
		{ "2024-01-01", 5, 1, 2024 },  { "2023-01-01", 6, 1, 2023 },
	};
	(void)state;
	for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
		int year, week = types_week(at(cases[i].day), cases[i].mode, &year);
		if (week != cases[i].week || year != cases[i].year)
			fail_msg("%s in mode %d: week %d of %d", cases[i].day, cases[i].mode, week,
			         year);
	}
}

static void dates_are_written(void **state)
{
	static const char *const cases[][2] = {
		{ "%Y-%m-%d %H:%i:%s.%f", "2024-03-02 15:04:05.000600" },
		{ "yyyyMMdd", "20240302" },
		{ "yyyy-MM-dd HH:mm:ss", "2024-03-02 15:04:05" },
		{ "%W %a %M %b %D %e %c", "Saturday Sat March Mar 2nd 2 3" },
		{ "%h %l %k %p %r %T", "03 3 15 PM 03:04:05 PM 15:04:05" },
		{ "%j %w %y %U %u %X%V %x%v", "062 6 24 08 09 202408 202409" },
		{ "%%%q 100%", "%q 100%" },
	};
	(void)state;
	for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
		_cleanup_buf_ struct buf out = BUF_INIT(1024);
		types_format(at("2024-03-02 15:04:05.0006"), str_of(cases[i][0]), &out);
		assert_string_equal(buf_cstr(&out), cases[i][1]);
	}
}

static void dates_are_read_by_a_format(void **state)
{
	static const char *const cases[][3] = {
		{ "2014-12-21 12:34:56", "%Y-%m-%d %H:%i:%s", "2014-12-21 12:34:56" },
		{ "20141221", "%Y%m%d", "2014-12-21 00:00:00" },
		{ "21 Dec 14, 3:04 pm", "%d %b %y, %l:%i %p", "2014-12-21 15:04:00" },
		{ "200442 Monday", "%X%V %W", "2004-10-18 00:00:00" },
		{ "2024 060", "%Y %j", "2024-02-29 00:00:00" },
		{ "2014-02-30", "%Y-%m-%d", NULL },
		{ "12:00:00 AM 2020-01-01", "%r %Y-%m-%d", "2020-01-01 00:00:00" },
		{ "soon", "%Y-%m-%d", NULL },
		{ "2014/12/21", "%Y-%m-%d", NULL },
		{ "13 2020-01-01", "%h %Y-%m-%d", NULL },
	};
	(void)state;
	for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
		char text[TYPES_TIME_TEXT] = "";
		int64_t moment;
		bool there = types_parse_time(str_of(cases[i][0]), str_of(cases[i][1]), &moment);
		if (there)
			types_time_text(moment, false, text);
		if (there != (cases[i][2] != NULL) || (there && strcmp(text, cases[i][2]) != 0))
			fail_msg("%s by %s: %s", cases[i][0], cases[i][1], there ? text : "none");
	}
}

static void days_and_slices(void **state)
{
	int64_t v;
	(void)state;
	assert_true(types_weekday_near(at("2023-04-05 20:00:00"), STR_LIT("Wed"), true, &v) &&
	            v == at("2023-04-12"));
	assert_true(types_weekday_near(at("2023-04-05"), STR_LIT("Mo"), false, &v) &&
	            v == at("2023-04-03"));
	assert_false(types_weekday_near(at("2023-04-05"), STR_LIT("Someday"), true, &v));
	assert_true(types_make_day(2024, 366, &v) && v == at("2024-12-31"));
	assert_false(types_make_day(2023, 366, &v) || types_make_day(2023, 0, &v));
	assert_false(types_make_day(10000, 1, &v) || types_make_day(-1, 1, &v));
	assert_true(types_is_moment(at("9999-12-31 23:59:59")));
	assert_false(types_is_moment(at("9999-12-31") + 86400000000LL));
	assert_true(types_slice(at("2024-02-03 14:07:00"), 5, STR_LIT("minute"), false, &v) &&
	            v == at("2024-02-03 14:05:00"));
	assert_true(types_slice(at("2024-02-03"), 3, STR_LIT("month"), true, &v) &&
	            v == at("2024-04-01"));
	assert_true(types_slice(at("2023-12-31"), 2147483647, STR_LIT("day"), false, &v) &&
	            v == at("0001-01-01"));
	assert_false(types_slice(at("9999-12-31 23:59:59"), 5, STR_LIT("hour"), true, &v));
	assert_false(types_slice(at("0000-01-01"), 5, STR_LIT("day"), false, &v));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_month_counts_when_it_is_over),
		cmocka_unit_test(weeks_are_mysqls),
		cmocka_unit_test(dates_are_written),
		cmocka_unit_test(dates_are_read_by_a_format),
		cmocka_unit_test(days_and_slices),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
