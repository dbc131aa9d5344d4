#include <pthread.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdatomic.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "engine/catalog/auth/throttle.h"
#include "lib/base/clock.h"
#include "lib/base/mem.h"

enum { FREE_TRIES = 5, SPARE_TURNS = 5, TURN_MS = 500, THREADS = 16, RUN_MS = 1200, CHECK_MS = 2 };
enum { MANY_NAMES = 30000 }; /* more than the throttle remembers */
enum { COLLEAGUES = 50, SLOW_CHECK_MS = 400 };

/* Returns whether the password was checked. */
static bool attempt(const char *name, const char *address, enum auth_outcome outcome)
{
	struct auth_turn turn = { .name = name, .address = address };
	const bool admitted = auth_turn_begin(&turn, false, &(struct err)ERR_INIT) == 0;
	clock_sleep_ms(CHECK_MS);
	if (admitted)
		auth_turn_end(&turn, outcome);
	return admitted;
}

struct guesses {
	const char *address;
	int per_name, burst;
	struct deadline by;
	atomic_int sent, checked;
};

static void guess(struct guesses *g)
{
	autofree char *name = xasprintf("user%d", g->sent++ / g->per_name);
	g->checked += attempt(name, g->address, AUTH_WRONG);
}

static void *keep_guessing(void *arg)
{
	struct guesses *g = arg;
	while (!deadline_passed(g->by))
		guess(g);
	return NULL;
}

static void guesses_are_slow_for_one_account_or_many(void **state)
{
	(void)state;
	struct guesses all[] = { { .address = "one", .per_name = INT32_MAX, .burst = 1 },
		                 { .address = "many", .per_name = 1, .burst = 1 },
		                 { .address = "mixed", .per_name = 40, .burst = SPARE_TURNS } };
	for (struct guesses *g = all; g < all + ARRAY_LEN(all); g++) {
		pthread_t threads[THREADS];
		const int64_t began = clock_mono_ms();
		for (int i = 0; i < FREE_TRIES; i++)
			guess(g);
		g->by = deadline_in(RUN_MS);
		for (int i = 0; i < THREADS; i++)
			assert_int_equal(pthread_create(&threads[i], NULL, keep_guessing, g), 0);
		for (int i = 0; i < THREADS; i++)
			pthread_join(threads[i], NULL);
		assert_in_range(g->checked, FREE_TRIES + 1,
		                FREE_TRIES + g->burst + (clock_mono_ms() - began) / TURN_MS);
	}
}

static void colleagues_pass_an_account_that_keeps_failing(void **state)
{
	(void)state;
	for (int i = 0; i < 100; i++) {
		autofree char *name = xasprintf("colleague%d", i);
		(void)attempt("stale", "proxy", AUTH_WRONG);
		if (i == 50)
			assert_true(attempt(name, "proxy", AUTH_WRONG));
		assert_true(attempt(name, "proxy", AUTH_RIGHT));
	}
	assert_true(
		auth_turn_is_needed(&(struct auth_turn){ .name = "stale", .address = "proxy" }));
}

static void refused_attempts_evict_no_trusted_account(void **state)
{
	(void)state;
	assert_true(attempt("ann", "busy", AUTH_RIGHT));
	for (int i = 0; i < MANY_NAMES; i++) {
		autofree char *name = xasprintf("user%d", i);
		struct auth_turn turn = { .name = name, .address = "busy" };
		if (auth_turn_begin(&turn, false, &(struct err)ERR_INIT) == 0)
			auth_turn_end(&turn, AUTH_WRONG);
	}
	assert_false(auth_turn_is_needed(&(struct auth_turn){ .name = "ann", .address = "busy" }));
}

static void an_outage_is_no_failure(void **state)
{
	(void)state;
	for (int i = 0; i < 4 * FREE_TRIES; i++)
		assert_true(attempt("ann", "outage", AUTH_UNDECIDED));
}

static void throttle(const char *address)
{
	for (int i = 0; i < FREE_TRIES; i++)
		assert_true(attempt("stale", address, AUTH_WRONG));
}

static void an_outage_evicts_no_trusted_account(void **state)
{
	(void)state;
	assert_true(attempt("ann", "office", AUTH_RIGHT));
	throttle("office");
	for (int i = 0; i < MANY_NAMES; i++) {
		autofree char *name = xasprintf("user%d", i);
		struct auth_turn turn = { .name = name, .address = "office" };
		assert_int_equal(auth_turn_begin(&turn, false, &(struct err)ERR_INIT), 0);
		auth_turn_end(&turn, AUTH_UNDECIDED);
	}
	assert_false(
		auth_turn_is_needed(&(struct auth_turn){ .name = "ann", .address = "office" }));
}

static void *log_in_slowly(void *arg)
{
	static atomic_int colleagues;
	atomic_int *admitted = arg;
	autofree char *name = xasprintf("colleague%d", colleagues++);
	struct auth_turn turn = { .name = name, .address = "morning" };
	if (auth_turn_begin(&turn, false, &(struct err)ERR_INIT) < 0)
		return NULL;
	clock_sleep_ms(SLOW_CHECK_MS);
	auth_turn_end(&turn, AUTH_RIGHT);
	(*admitted)++;
	return NULL;
}

/* Together, the checks take longer than a caller's patience. */
static void colleagues_wait_for_a_slow_directory(void **state)
{
	(void)state;
	pthread_t threads[COLLEAGUES];
	atomic_int admitted = 0;
	throttle("morning");
	for (int i = 0; i < COLLEAGUES; i++)
		assert_int_equal(pthread_create(&threads[i], NULL, log_in_slowly, &admitted), 0);
	for (int i = 0; i < COLLEAGUES; i++)
		pthread_join(threads[i], NULL);
	assert_int_equal(admitted, COLLEAGUES);
}

struct queue {
	atomic_int arrived, admitted;
	atomic_bool fast;
};

static void *queue_patiently(void *arg)
{
	struct queue *queue = arg;
	autofree char *name = xasprintf("colleague%d", queue->arrived++);
	struct auth_turn turn = { .name = name, .address = "queue" };
	const int rc = auth_turn_begin(&turn, true, &(struct err)ERR_INIT);
	queue->admitted++;
	if (rc < 0)
		return NULL;
	if (!queue->fast)
		clock_sleep_ms(SLOW_CHECK_MS);
	auth_turn_end(&turn, AUTH_RIGHT);
	return NULL;
}

static void shared_threads_overtake_patient_callers(void **state)
{
	(void)state;
	pthread_t threads[COLLEAGUES];
	struct queue queue = { 0 };
	throttle("queue");
	for (int i = 0; i < COLLEAGUES; i++)
		assert_int_equal(pthread_create(&threads[i], NULL, queue_patiently, &queue), 0);
	while (queue.arrived < COLLEAGUES)
		clock_sleep_ms(CHECK_MS);
	const int before = queue.admitted;
	const bool checked = attempt("loader", "queue", AUTH_RIGHT);
	const int ahead = queue.admitted - before;
	queue.fast = true;
	for (int i = 0; i < COLLEAGUES; i++)
		pthread_join(threads[i], NULL);
	assert_true(checked);
	assert_in_range(ahead, 0, COLLEAGUES / 2);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(guesses_are_slow_for_one_account_or_many),
		cmocka_unit_test(colleagues_pass_an_account_that_keeps_failing),
		cmocka_unit_test(refused_attempts_evict_no_trusted_account),
		cmocka_unit_test(an_outage_is_no_failure),
		cmocka_unit_test(an_outage_evicts_no_trusted_account),
		cmocka_unit_test(colleagues_wait_for_a_slow_directory),
		cmocka_unit_test(shared_threads_overtake_patient_callers),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
