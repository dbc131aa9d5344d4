#include <pthread.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>

#include <cmocka.h>

#include "engine/sql/plancache/results.h"

static struct sql_result *result_of(size_t len)
{
	struct sql_result *r = xcalloc(1, sizeof(*r));
	r->users = 1;
	r->rows = xcalloc(1, len);
	r->len = len;
	return r;
}

static bool has(struct sql_results *r, const char *key)
{
	struct sql_result *found = sql_results_get(r, key);
	sql_result_drop(found);
	return found != NULL;
}

static void what_is_used_stays(void **state)
{
	enum { OVERHEAD = sizeof(struct sql_result) + 4, EACH = SQL_RESULTS_BYTES / 2 - OVERHEAD };
	_cleanup_(sql_results_freep) struct sql_results *r = sql_results_new(2);
	uint64_t hits;
	size_t bytes;
	(void)state;
	for (int i = 0; i < 4; i++) {
		char key[16];
		(void)snprintf(key, sizeof(key), "k%d", i);
		sql_results_put(r, key, result_of(EACH));
	}
	assert_true(has(r, "k0"));
	sql_results_put(r, "k4", result_of(EACH));
	assert_true(has(r, "k0"));
	assert_false(has(r, "k1"));
	sql_results_hit(r);
	sql_results_put(r, "k0", result_of(1)); /* in the place of the other */
	sql_results_count(r, &hits, &bytes);
	assert_int_equal(hits, 1);
	assert_int_equal(bytes, 3 * (size_t)EACH + 1 + 4 * (size_t)OVERHEAD);
}

static void *use(void *arg)
{
	struct sql_results *r = arg;
	for (int i = 0; i < 2000; i++) {
		struct sql_result *found = sql_results_get(r, "k");
		if (found)
			assert_int_equal(((char *)found->rows)[0], 0);
		sql_result_drop(found);
		if (i % 7 == 0)
			sql_results_put(r, "k", result_of(16));
	}
	return NULL;
}

static void one_may_go_while_it_is_read(void **state)
{
	_cleanup_(sql_results_freep) struct sql_results *r = sql_results_new(1);
	pthread_t threads[3];
	(void)state;
	for (int i = 0; i < 3; i++)
		assert_int_equal(pthread_create(&threads[i], NULL, use, r), 0);
	for (int i = 0; i < 3; i++)
		assert_int_equal(pthread_join(threads[i], NULL), 0);
	assert_true(has(r, "k"));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(what_is_used_stays),
		cmocka_unit_test(one_may_go_while_it_is_read),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
