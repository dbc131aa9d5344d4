#include <pthread.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "engine/scheduler/admit/limiter.h"
#include "lib/base/clock.h"

static void who_stays_holds_the_next_up_for_a_time_only(void **state)
{
	(void)state;
	struct admit_limiter *g = admit_limiter_new(3);
	int64_t from = clock_mono_ms();
	for (int i = 0; i <= 3; i++)
		assert_true(admit_limiter_enter(g, NULL, NULL) > 0);
	assert_true(clock_mono_ms() - from >= ADMIT_LIMITER_MS);
	admit_limiter_free(g);
}

enum { THREADS = 16, ROUNDS = 200 };

static void *pass(void *g)
{
	for (int i = 0; i < ROUNDS; i++)
		admit_limiter_leave(g, admit_limiter_enter(g, NULL, NULL));
	return NULL;
}

static void everybody_gets_through(void **state)
{
	(void)state;
	struct admit_limiter *g = admit_limiter_new(3);
	pthread_t threads[THREADS];
	for (int i = 0; i < THREADS; i++)
		assert_int_equal(pthread_create(&threads[i], NULL, pass, g), 0);
	for (int i = 0; i < THREADS; i++)
		pthread_join(threads[i], NULL);
	assert_int_equal(admit_limiter_enter(g, NULL, NULL), THREADS * ROUNDS + 1);
	admit_limiter_free(g);
}

struct waiter {
	struct admit_limiter *gate;
	pthread_t self;
	int polls;
	bool polled_itself;
	uint64_t pass;
};

static bool cancels_at_once(void *arg)
{
	struct waiter *w = arg;
	w->polled_itself |= pthread_equal(w->self, pthread_self());
	return ++w->polls;
}

static void *wait_in_line(void *arg)
{
	struct waiter *w = arg;
	w->self = pthread_self();
	w->pass = admit_limiter_enter(w->gate, cancels_at_once, w);
	return NULL;
}

static void waiters_are_cancelled_without_polling(void **state)
{
	(void)state;
	struct admit_limiter *closed = admit_limiter_new(0);
	struct waiter waiters[THREADS];
	pthread_t threads[THREADS];
	for (int i = 0; i < THREADS; i++) {
		waiters[i] = (struct waiter){ .gate = closed };
		assert_int_equal(pthread_create(&threads[i], NULL, wait_in_line, &waiters[i]), 0);
	}
	for (int i = 0; i < THREADS; i++) {
		pthread_join(threads[i], NULL);
		assert_int_equal(waiters[i].pass, 0);
		assert_int_equal(waiters[i].polls, 1);
		assert_false(waiters[i].polled_itself);
	}
	admit_limiter_free(closed);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(who_stays_holds_the_next_up_for_a_time_only),
		cmocka_unit_test(everybody_gets_through),
		cmocka_unit_test(waiters_are_cancelled_without_polling),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
