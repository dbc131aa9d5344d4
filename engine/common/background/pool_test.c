#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "engine/common/background/pool.h"
#include "lib/base/clock.h"

enum { JOBS = 40, NEVER_MS = 3600 * 1000 };

struct owner {
	struct background_group group;
	atomic_int begun, ended;
};

static void wait_for(const atomic_int *count, int least)
{
	for (struct deadline by = deadline_in(60000); *count < least; clock_sleep_ms(1))
		assert_false(deadline_passed(by));
}

static void block(void *arg)
{
	struct owner *o = arg;
	for (o->begun++; !o->group.stop;)
		clock_sleep_ms(5);
	o->ended++;
}

static int64_t count(void *arg)
{
	((struct owner *)arg)->begun++;
	return 1;
}

static void slow_jobs_delay_no_timer_and_stop_waits_for_them(void **state)
{
	(void)state;
	struct owner slow = { 0 }, quick = { 0 };
	for (int i = 0; i < JOBS; i++)
		background_run(&slow.group, block, &slow);
	wait_for(&slow.begun, JOBS);
	background_timer(&quick.group, 0, count, &quick);
	wait_for(&quick.begun, 10);
	background_stop(&quick.group);
	const int ticks = quick.begun;
	background_run(&slow.group, block, &slow);
	background_stop(&slow.group);
	assert_int_equal(slow.ended, JOBS + 1);
	assert_int_equal(quick.begun, ticks);
}

static int64_t wake_twice(void *arg)
{
	struct owner *o = arg;
	const int call = ++o->begun;
	if (call < 3)
		background_wake(&o->group);
	clock_sleep_ms(10);
	o->ended += o->begun == call;
	return NEVER_MS;
}

static void a_timer_that_is_woken_while_it_runs_runs_again_afterwards(void **state)
{
	(void)state;
	struct owner o = { 0 };
	background_timer(&o.group, NEVER_MS, wake_twice, &o);
	clock_sleep_ms(10);
	assert_int_equal(o.begun, 0);
	background_wake(&o.group);
	wait_for(&o.ended, 3);
	background_stop(&o.group);
	assert_int_equal(o.begun, 3);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(slow_jobs_delay_no_timer_and_stop_waits_for_them),
		cmocka_unit_test(a_timer_that_is_woken_while_it_runs_runs_again_afterwards),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
