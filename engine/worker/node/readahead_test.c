#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "engine/worker/node/readahead.h"

enum { MIB = 1 << 20, OBJECTS = 100 };

struct started {
	int64_t requests, bytes;
	uint32_t last_object;
};

static void start(void *arg, uint32_t object, struct s3_range range)
{
	struct started *s = arg;
	*s = (struct started){ s->requests + 1, s->bytes + range.end - range.at, object };
}

static void announced_ranges_stay_a_window_ahead_across_objects(void **state)
{
	struct started s = { 0 };
	_cleanup_(node_readahead_release) struct readahead r = { .window = 30L * MIB,
		                                                 .start = start,
		                                                 .arg = &s };
	(void)state;
	for (uint32_t i = 0; i < OBJECTS; i++) {
		node_readahead_add(&r, i, (struct s3_range){ MIB / 2, MIB }, false);
		node_readahead_add(&r, i, (struct s3_range){ 0, MIB / 2 }, false);
	}
	node_readahead_advance(&r);
	assert_int_equal(s.bytes, READAHEAD_FIRST);
	for (uint32_t i = 0; i < OBJECTS; i++) {
		assert_in_range(s.last_object, i, i + 30);
		assert_int_equal(node_readahead_read(&r, i, (struct s3_range){ 9, MIB }).at, 0);
		node_readahead_advance(&r);
	}
	assert_int_equal(s.requests, OBJECTS);
}

static void unread_guesses_stay_below_half_of_the_reads(void **state)
{
	struct started s = { 0 };
	_cleanup_(node_readahead_release) struct readahead r = { .window = INT32_MAX,
		                                                 .start = start,
		                                                 .arg = &s };
	(void)state;
	node_readahead_add(&r, 0, (struct s3_range){ 0, 2000L * MIB }, true);
	for (int64_t i = 0; i < 20; i++) {
		(void)node_readahead_read(&r, 0,
		                          (struct s3_range){ 100 * i * MIB, (100 * i + 1) * MIB });
		node_readahead_advance(&r);
	}
	assert_int_equal(s.bytes, 10 * MIB);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(announced_ranges_stay_a_window_ahead_across_objects),
		cmocka_unit_test(unread_guesses_stay_below_half_of_the_reads),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
