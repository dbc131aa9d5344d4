#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "lib/data/json.h"
#include "lib/data/ranges.h"

static bool has(const data_ranges *s, int64_t value)
{
	_cleanup_ranges_ data_ranges one = { 0 };
	data_ranges_add(&one, value, value);
	return data_ranges_overlap(s, &one);
}

static void a_set_is_exact_until_its_limit_and_then_loses_nothing(void **state)
{
	enum { VALUES = 300, LIMIT = 16 };
	uint64_t random = 1;
	(void)state;
	for (int round = 0; round < 200; round++) {
		_cleanup_ranges_ data_ranges s = { 0 }, copy = { 0 };
		bool added[VALUES + 1] = { false };
		size_t runs = 0;
		for (int i = 0; i < round; i++) {
			random = random * 6364136223846793005U + 1442695040888963407U;
			int64_t value = (int64_t)(random >> 33) % VALUES + 1;
			added[value] = true;
			data_ranges_add(&s, value, value);
		}
		for (int value = 1; value <= VALUES; value++)
			runs += added[value] && !added[value - 1];
		data_ranges_reduce(&s, LIMIT);
		assert_int_equal(s.n, runs < LIMIT ? runs : LIMIT);
		_cleanup_json_ json_t *list = data_ranges_encode(&s);
		data_ranges_add_encoded(&copy, list);
		for (int value = 1; value <= VALUES; value++)
			if (added[value] || runs <= LIMIT)
				assert_int_equal(has(&copy, value), added[value]);
	}
}

static void wide_gaps_and_those_near_the_top_stay(void **state)
{
	_cleanup_ranges_ data_ranges s = { 0 };
	(void)state;
	for (int64_t value = -7; value < 100000; value += value == 49000 ? 20000 : 7)
		data_ranges_add(&s, value, value);
	data_ranges_add(&s, 100010, 100010);
	data_ranges_add(&s, 100012, 100012);
	data_ranges_reduce(&s, 16);
	assert_false(has(&s, 1) || has(&s, 60000) || has(&s, 100011));
	data_ranges_add(&s, INT64_MAX, INT64_MAX);
	data_ranges_reduce(&s, 2);
	assert_true(has(&s, 60000) && has(&s, INT64_MAX) && !has(&s, 100013));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_set_is_exact_until_its_limit_and_then_loses_nothing),
		cmocka_unit_test(wide_gaps_and_those_near_the_top_stay),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
