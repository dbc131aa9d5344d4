#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "lib/base/think_time.h"

static void long_pauses_and_old_samples_do_not_count(void **state)
{
	(void)state;
	struct think_time t = { 0 }, sum = { 0 };
	think_time_add(&t, 1000, 3600000, 3601000);
	think_time_add(&t, 1000, -1, 5);
	assert_int_equal(think_time_ms(&t), 0);
	think_time_add(&t, 1000, 500, 600);
	think_time_merge(&sum, &t, 3600000);
	assert_int_equal(think_time_ms(&sum), 0);
	think_time_add(&t, 3600000, 0, 100);
	think_time_merge(&sum, &t, 3600000);
	assert_int_equal(think_time_ms(&sum), 1);
}

static void a_dashboard_thinks_after_its_last_result(void **state)
{
	(void)state;
	struct think_time dashboard = { 0 }, strangers = { 0 };
	for (int64_t now = 1000; now < 100000; now += 1000) {
		think_time_add(&dashboard, now, 9000, 10000);
		think_time_add(&dashboard, now + 2, 1000, 10001);
		think_time_add(&strangers, now, 9000, 10000);
		think_time_add(&strangers, now + 2, 1000, 2000);
	}
	assert_in_range(think_time_ms(&dashboard), 1000, 1001);
	assert_in_range(think_time_idle_ms(&dashboard), 4950, 5050);
	assert_int_equal(think_time_ms(&strangers), think_time_idle_ms(&dashboard));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(long_pauses_and_old_samples_do_not_count),
		cmocka_unit_test(a_dashboard_thinks_after_its_last_result),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
