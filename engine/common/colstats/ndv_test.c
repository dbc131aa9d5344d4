#include "engine/common/colstats/ndv.h"

#include <math.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

static uint64_t hash(uint64_t x) /* splitmix64's */
{
	x += 0x9e3779b97f4a7c15ULL;
	x = (x ^ x >> 30) * 0xbf58476d1ce4e5b9ULL;
	x = (x ^ x >> 27) * 0x94d049bb133111ebULL;
	return x ^ x >> 31;
}

static void add(struct colstats_ndv *s, uint64_t from, uint64_t to)
{
	for (uint64_t i = from; i < to; i++)
		colstats_ndv_add(s, hash(i));
}

static void counts_are_near(void **state)
{
	static const uint64_t counts[] = { 0, 1, 2, 10, 100, 1000, 2500, 5000, 100000, 3000000 };
	(void)state;
	for (size_t i = 0; i < sizeof(counts) / sizeof(counts[0]); i++) {
		struct colstats_ndv s;
		double want = (double)counts[i];
		colstats_ndv_init(&s);
		add(&s, 0, counts[i]);
		add(&s, 0, counts[i] / 2); /* again: no new values */
		if (fabs(colstats_ndv_count(&s) - want) > 0.1 * want + 0.1)
			fail_msg("%g for %g", colstats_ndv_count(&s), want);
	}
}

static void parts_merge_to_the_whole(void **state)
{
	struct colstats_ndv a, b, whole;
	(void)state;
	colstats_ndv_init(&a);
	colstats_ndv_init(&b);
	colstats_ndv_init(&whole);
	add(&a, 0, 60000);
	add(&b, 30000, 90000);
	add(&whole, 0, 90000);
	colstats_ndv_merge(&a, &b);
	assert_string_equal(a.text, whole.text);
}

static void what_is_no_sketch_is_refused(void **state)
{
	struct colstats_ndv s, before, bad;
	(void)state;
	colstats_ndv_init(&s);
	add(&s, 0, 100);
	before = bad = s;
	assert_false(colstats_ndv_merge_text(&s, NULL));
	assert_false(colstats_ndv_merge_text(&s, ""));
	assert_false(colstats_ndv_merge_text(&s, s.text + 1));
	bad.text[7] = '0' + 64 - COLSTATS_NDV_BITS + 2;
	assert_false(colstats_ndv_merge_text(&s, bad.text));
	bad.text[7] = '/';
	assert_false(colstats_ndv_merge_text(&s, bad.text));
	assert_string_equal(s.text, before.text);
	colstats_ndv_add(&s, 0); /* the longest run there is */
	colstats_ndv_init(&bad);
	assert_true(colstats_ndv_merge_text(&bad, s.text));
	assert_string_equal(bad.text, s.text);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(counts_are_near),
		cmocka_unit_test(parts_merge_to_the_whole),
		cmocka_unit_test(what_is_no_sketch_is_refused),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
