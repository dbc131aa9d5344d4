#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "engine/cluster/stats/choose.h"

static uint64_t file_rows(size_t partition)
{
	return 1000000 * (1 + partition % 3);
}

/* Each partition has large files, and a tiny one that is newer. */
static stats_candidates table_of(size_t partitions, size_t files)
{
	stats_candidates all = { 0 };
	for (size_t p = 0; p < partitions; p++)
		for (size_t i = 0; i <= files; i++)
			vec_push(&all,
			         (struct stats_candidate){ .rows = i < files ? file_rows(p) : 1,
			                                   .version = (int64_t)i,
			                                   .partition = p });
	return all;
}

static void each_partition_weighs_its_rows(void **state)
{
	enum { MONTHS = 12, FILES = 64 };
	int64_t weights[MONTHS] = { 0 };
	stats_candidates chosen = table_of(MONTHS, FILES);
	(void)state;
	assert_true(stats_choose(&chosen, 1000)); /* the other partitions are empty */
	for (size_t i = 0; i < chosen.n; i++)
		weights[chosen.v[i].partition] += chosen.v[i].weight;
	for (size_t p = 0; p < MONTHS; p++)
		assert_in_range(weights[p], FILES * file_rows(p) - FILES, FILES * file_rows(p) + 1);
	vec_free(&chosen);
}

static void many_partitions_are_covered_evenly(void **state)
{
	enum { DAYS = 3650, YEARS = 10 };
	size_t files[YEARS] = { 0 };
	stats_candidates chosen = table_of(DAYS, 8);
	(void)state;
	assert_true(stats_choose(&chosen, DAYS));
	assert_true(chosen.n <= STATS_FILES_MAX + STATS_STRATA_MAX);
	for (size_t i = 0; i < chosen.n; i++)
		files[chosen.v[i].partition * YEARS / DAYS]++;
	for (size_t year = 0; year < YEARS; year++)
		assert_true(files[year] >= 10);
	vec_free(&chosen);
}

static void a_small_table_is_read_whole(void **state)
{
	stats_candidates chosen = table_of(3, 2);
	(void)state;
	assert_false(stats_choose(&chosen, 3));
	assert_int_equal(chosen.n, 9);
	for (size_t i = 0; i < chosen.n; i++)
		assert_int_equal(chosen.v[i].weight, chosen.v[i].rows);
	vec_free(&chosen);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(each_partition_weighs_its_rows),
		cmocka_unit_test(many_partitions_are_covered_evenly),
		cmocka_unit_test(a_small_table_is_read_whole),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
