#include "lib/base/lru.h"

#include <setjmp.h>
#include <stdarg.h>
#include <string.h>

#include <cmocka.h>

#include "lib/base/clock.h"

static char freed[16]; /* the first letters of the freed values, in order */

static void record(void *value)
{
	freed[strlen(freed)] = *(char *)value;
	free(value);
}

static void put(struct lru *l, const char *key, size_t weight)
{
	lru_put(l, key, xstrdup(key), weight);
}

static struct lru *abc(void)
{
	struct lru *l = lru_new(6, record);
	memset(freed, 0, sizeof(freed));
	put(l, "a", 2);
	put(l, "b", 2);
	put(l, "c", 2);
	return l;
}

static void the_least_recently_used_are_evicted_by_weight(void **state)
{
	(void)state;
	_cleanup_(lru_freep) struct lru *l = abc();
	assert_string_equal(lru_get(l, "a"), "a");
	assert_string_equal(freed, "");
	put(l, "d", 3);
	assert_string_equal(freed, "bc");
	assert_null(lru_get(l, "b"));
	assert_int_equal(lru_count(l), 2);
	assert_int_equal(lru_weight(l), 5);
}

static void a_replacement_evicts_no_other_entry(void **state)
{
	(void)state;
	_cleanup_(lru_freep) struct lru *l = abc();
	lru_put(l, "b", xstrdup("new"), 1);
	assert_string_equal(freed, "b");
	assert_string_equal(lru_get(l, "b"), "new");
	assert_int_equal(lru_weight(l), 5);
}

static void an_entry_above_the_capacity_stays_until_the_next(void **state)
{
	(void)state;
	_cleanup_(lru_freep) struct lru *l = abc();
	put(l, "d", 7);
	assert_string_equal(freed, "abc");
	put(l, "e", 1);
	assert_string_equal(freed, "abcd");
}

static void only_taken_values_are_not_freed(void **state)
{
	(void)state;
	struct lru *l = abc();
	autofree char *taken = lru_take(l, "a");
	assert_string_equal(taken, "a");
	lru_del(l, "a");
	lru_del(l, "c");
	size_t at = 0;
	assert_string_equal(lru_next(l, &at), "b");
	assert_null(lru_next(l, &at));
	lru_free(l);
	assert_string_equal(freed, "cb");
}

static void idle_entries_expire(void **state)
{
	(void)state;
	_cleanup_(lru_freep) struct lru *l = abc();
	lru_expire(l, INT32_MAX);
	assert_string_equal(freed, "");
	const int64_t filled_ms = clock_mono_ms();
	clock_sleep_ms(300);
	assert_non_null(lru_get(l, "a"));
	lru_expire(l, clock_mono_ms() - filled_ms);
	assert_string_equal(freed, "bc");
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(the_least_recently_used_are_evicted_by_weight),
		cmocka_unit_test(a_replacement_evicts_no_other_entry),
		cmocka_unit_test(an_entry_above_the_capacity_stays_until_the_next),
		cmocka_unit_test(only_taken_values_are_not_freed),
		cmocka_unit_test(idle_entries_expire),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
