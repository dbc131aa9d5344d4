#include <pthread.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "lib/base/stack.h"

/* NOLINTNEXTLINE(misc-no-recursion): stack_is_low() ends it */
static uintptr_t lowest_frame(void)
{
	/* Large frames, because ThreadSanitizer tracks a limited number of them. */
	volatile uintptr_t lowest[64] = { (uintptr_t)__builtin_frame_address(0) };
	if (!stack_is_low())
		lowest[0] = lowest_frame();
	return lowest[0];
}

static void *measure(void *used)
{
	*(size_t *)used = (uintptr_t)__builtin_frame_address(0) - lowest_frame();
	return NULL;
}

static void a_recursion_stops_at_half_of_each_stack(void **state)
{
	(void)state;
	for (size_t size = (size_t)2 << 20; size <= (size_t)8 << 20; size *= 2) {
		pthread_attr_t attr;
		pthread_t thread;
		size_t used = 0;
		assert_int_equal(pthread_attr_init(&attr), 0);
		assert_int_equal(pthread_attr_setstacksize(&attr, size), 0);
		assert_int_equal(pthread_create(&thread, &attr, measure, &used), 0);
		assert_int_equal(pthread_join(thread, NULL), 0);
		(void)pthread_attr_destroy(&attr);
		assert_in_range(used, size / 8, size / 4 * 3);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_recursion_stops_at_half_of_each_stack),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
