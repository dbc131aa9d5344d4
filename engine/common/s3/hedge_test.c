#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include "engine/common/s3/hedge.h"

static void a_busy_link_waits_longer(void **state)
{
	(void)state;
	struct s3_link l = { .reads = 1 };
	assert_int_equal(s3_link_allowed_ms(&l, S3_READ, 1500000), 3 * (15 + 10));
	l.reads = 16;
	assert_int_equal(s3_link_allowed_ms(&l, S3_READ, 1500000), 3 * (15 + 160));
}

static void a_slow_store_is_not_asked_everything_twice(void **state)
{
	(void)state;
	struct s3_link l = { 0 };
	int doubled = 0;
	for (int i = 0; i < 10000; i++) {
		bool late = s3_link_allowed_ms(&l, S3_READ, 1000) < 300;
		doubled += late;
		s3_link_learn(&l, S3_READ, late);
	}
	assert_in_range(doubled, 1, 99);
	for (int i = 0; i < 10000; i++)
		s3_link_learn(&l, S3_READ, false);
	assert_int_equal(s3_link_allowed_ms(&l, S3_READ, 0), 45);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_busy_link_waits_longer),
		cmocka_unit_test(a_slow_store_is_not_asked_everything_twice),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
