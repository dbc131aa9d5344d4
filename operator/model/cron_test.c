#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "lib/base/clock.h"
#include "lib/base/mem.h"
#include "operator/model/cron.h"

static void next_time_or_cause(void **state)
{
	(void)state;
	static const char *const cases[][2] = {
		{ "", "five fields" },
		{ "0 0 1 * * *", "not 6" },
		{ "60 * * * *", "minute" },
		{ "* 5-3 * * *", "hour" },
		{ "*/0 * * * *", "minute" },
		{ "0 0 30 2 *", "no date" },
		{ "* * * * *", "2025-01-01T10:31" },
		{ "30 10 * * *", "2025-01-02T10:30" },
		{ "5/20  9-17/2 * * *", "2025-01-01T11:05" },
		{ "0 0 * * 7", "2025-01-05T00:00" },
		{ "0 0 20 * 5,6", "2025-01-03T00:00" },
		{ "0 0 29 2 *", "2028-02-29T00:00" },
		{ "@monthly", "2025-02-01T00:00" },
	};
	int64_t now = 0, next = 0;
	assert_int_equal(clock_from_rfc3339("2025-01-01T10:30:00Z", &now), 0);
	for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
		struct err got = ERR_INIT;
		if (model_cron_next(str_of(cases[i][0]), now, &next, &got) == 0)
			clock_rfc3339(next, got.msg);
		if (!strstr(got.msg, cases[i][1]))
			fail_msg("%s: %s", cases[i][0], got.msg);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = { cmocka_unit_test(next_time_or_cause) };
	return cmocka_run_group_tests(tests, NULL, NULL);
}
