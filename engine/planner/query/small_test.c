#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "engine/planner/query/query.h"
#include "engine/planner/query/small.h"
#include "lib/base/mem.h"

enum { MB = 1024 * 1024 };

static size_t small_of(const int64_t *mb, size_t n, int64_t partitions)
{
	struct plan_piece v[64];
	assert_true(n <= ARRAY_LEN(v));
	for (size_t i = 0; i < n; i++)
		v[i] = (struct plan_piece){ (int64_t)i % partitions, mb[i] * MB, i, false };
	size_t count = plan_small(v, n), marked = 0;
	for (size_t i = 0; i < n; i++)
		marked += v[i].small;
	assert_int_equal(marked, count);
	return count;
}

static void the_small_ones_are_chosen(void **state)
{
	(void)state;
	static const struct {
		int64_t mb[24], partitions;
		size_t n, small;
	} cases[] = {
		{ { 1, 1, 1, 1, 1, 1, 1, 1, 1 }, 1, 9, 0 },
		{ { 1, 1, 1, 1, 1, 1, 1, 1, 1, 1 }, 1, 10, 10 },
		{ { 500, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1 }, 1, 11, 10 },
		{ { 40, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1 }, 1, 11, 11 },
		{ { 1, 8, 8, 8, 8, 8, 8, 8, 8, 8 }, 1, 10, 10 },
		{ { 2000, 2000, 2000, 2000, 2000, 2000, 2000, 2000, 2000, 2000 }, 1, 10, 0 },
		{ { 1, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1 }, 2, 19, 10 },
	};
	for (size_t i = 0; i < ARRAY_LEN(cases); i++)
		assert_int_equal(small_of(cases[i].mb, cases[i].n, cases[i].partitions),
		                 cases[i].small);
}

/* As loads of one size come for long, few files are there and no row is written often. */
static void files_stay_few_and_rows_are_seldom_written(void **state)
{
	enum { LOADS = 2000, ROOM = 256 };
	struct plan_piece v[ROOM];
	size_t n = 0, most = 0;
	int64_t written = 0;
	(void)state;
	for (size_t load = 0; load < LOADS; load++) {
		v[n++] = (struct plan_piece){ 0, MB / 16, 0, false };
		if (!plan_small(v, n))
			continue;
		struct plan_piece one = { 0, 0, 0, false };
		size_t kept = 0;
		for (size_t i = 0; i < n; i++) {
			if (v[i].small)
				one.bytes += v[i].bytes;
			else
				v[kept++] = v[i];
		}
		written += one.bytes;
		v[kept++] = one;
		n = kept;
		most = n > most ? n : most;
	}
	assert_in_range(most, 1, 2 * PLAN_SMALL_LEAST);
	assert_true(written < (int64_t)LOADS * (MB / 16) * 20);
}

static void full_objects_stay(void **state)
{
	enum { FULL = 55, ALL = FULL + PLAN_SMALL_LEAST };
	struct meta_object v[ALL];
	(void)state;
	for (size_t i = 0; i < ALL; i++)
		v[i] = (struct meta_object){ .bytes = 24L * MB,
			                     .rows = i < FULL ? META_OBJECT_ROWS
			                                      : META_OBJECT_ROWS / 3,
			                     .version = (int64_t)i };
	assert_int_equal(plan_small_objects(v, FULL), 0);
	assert_int_equal(plan_small_objects(v, ALL), PLAN_SMALL_LEAST);
}

static void what_one_write_left_stays(void **state)
{
	enum { TASKS = 12 };
	struct meta_object v[TASKS + 1];
	(void)state;
	for (size_t i = 0; i <= TASKS; i++)
		v[i] = (struct meta_object){ .bytes = MB,
			                     .rows = 1000,
			                     .version = i < TASKS ? 2 : 3 };
	assert_int_equal(plan_small_objects(v, TASKS), 0);
	assert_int_equal(plan_small_objects(v, TASKS + 1), TASKS + 1);
}

static void large_tablets_take_turns(void **state)
{
	(void)state;
	static const int64_t bytes[] = { 1000, PLAN_SMALL_AT_ONCE, 1000 };
	struct plan_tablet tablets[ARRAY_LEN(bytes)] = { 0 };
	struct plan_table table = { .tablets = tablets, .n_tablets = ARRAY_LEN(tablets) };
	for (size_t i = 0; i < ARRAY_LEN(tablets); i++) {
		tablets[i].rowsets = json_array();
		for (size_t k = 0; k < PLAN_SMALL_LEAST; k++)
			json_array_append_new(tablets[i].rowsets,
			                      json_pack("{s:I}", "bytes", (json_int_t)bytes[i]));
	}
	plan_table_small(&table);
	for (size_t i = 0; i < ARRAY_LEN(tablets); i++) {
		assert_int_equal(json_array_size(tablets[i].rowsets), i < 2 ? PLAN_SMALL_LEAST : 0);
		json_decref(tablets[i].rowsets);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(the_small_ones_are_chosen),
		cmocka_unit_test(full_objects_stay),
		cmocka_unit_test(what_one_write_left_stays),
		cmocka_unit_test(large_tablets_take_turns),
		cmocka_unit_test(files_stay_few_and_rows_are_seldom_written),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
