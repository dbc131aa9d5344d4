#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "engine/executor/preagg/summary.h"
#include "engine/executor/preagg/slots.h"
#include "engine/executor/preagg/summary_budget.h"

enum { ROWS = 5, WORDS = 4 };

static const size_t places[WORDS] = { 0, SIZE_MAX, 2, 3 };
static const uint16_t classes[ROWS * 2] = { 0, 2, 1, 0, 1, 2, 0, 1, 0, 0 };
static const int64_t words[ROWS][WORDS] = { { 127, 0, -129, INT64_MIN },
	                                    { -128, 0, 1, 2 },
	                                    { 3, 0, 32767, INT64_MAX },
	                                    { 4, 0, 0, -1 },
	                                    { 5, 0, -32768, 0 } };

static void write_example(struct buf *out)
{
	const uint64_t *cells[ROWS];
	for (size_t row = 0; row < ROWS; row++)
		cells[row] = (const uint64_t *)words[row];
	preagg_summary_write((struct preagg_summary_head){ .rows = ROWS,
	                                                   .n_dimensions = 2,
	                                                   .n_words = WORDS,
	                                                   .first = 1,
	                                                   .n_classes = { 2, 4 } },
	                     (struct preagg_summary_rows){ classes, cells, places }, out);
}

static int64_t value_at(const struct preagg_packed *column, uint32_t row)
{
	int64_t value = 0;
	preagg_packed_gather(column, &row, 1, &value);
	return value;
}

static void rows_are_sorted_and_words_narrowed(void **state)
{
	static const size_t order[ROWS] = { 1, 4, 3, 0, 2 };
	_cleanup_buf_ struct buf bytes = BUF_INIT(PREAGG_SUMMARY_BYTES_MAX);
	(void)state;
	write_example(&bytes);
	autofree struct preagg_summary *s = preagg_summary_parse(buf_str(&bytes));
	assert_non_null(s);
	assert_memory_equal(s->head.widths, ((uint8_t[]){ 1, 0, 2, 8 }), WORDS);
	assert_memory_equal(s->starts, ((uint32_t[]){ 0, 2, 3, 5, 5 }), 5 * sizeof(uint32_t));
	for (uint32_t row = 0; row < ROWS; row++) {
		assert_int_equal(value_at(s->classes[0], row), classes[2 * order[row]]);
		for (size_t word = 0; word < WORDS; word++)
			assert_int_equal(value_at(s->words[word], row), words[order[row]][word]);
	}
}

static void any_damaged_byte_and_any_truncation_is_rejected(void **state)
{
	_cleanup_buf_ struct buf bytes = BUF_INIT(PREAGG_SUMMARY_BYTES_MAX);
	(void)state;
	write_example(&bytes);
	for (size_t at = 0; at < bytes.len; at++) {
		assert_null(preagg_summary_parse((struct str){ bytes.p, at }));
		bytes.p[at] ^= 1;
		assert_null(preagg_summary_parse(buf_str(&bytes)));
		bytes.p[at] ^= 1;
	}
}

static void a_first_build_waits_until_scans_have_cost_as_much(void **state)
{
	const struct preagg_account a = { 1, 1, 1000 }, costly = { 2, 1, 1000 };
	(void)state;
	preagg_budget_note(costly, 1000000, false);
	assert_false(preagg_budget_spend(costly, 100));
	for (int run = 0; run < 4; run++) {
		assert_false(preagg_budget_spend(a, 100));
		preagg_budget_note(a, 25, false);
	}
	assert_true(preagg_budget_spend(a, 100));
	assert_false(preagg_budget_spend(a, 100));
}

static void summaries_that_never_answer_cost_a_tenth_of_the_scans(void **state)
{
	const struct preagg_account a = { 3, 1, 1000 };
	unsigned builds = 0;
	(void)state;
	for (int run = 0; run < 1000; run++) {
		builds += preagg_budget_spend(a, 200);
		preagg_budget_note(a, 100, false);
	}
	assert_in_range(builds, 40, 1 + 1000 * 100 / 10 / 200);
}

static void concurrent_runs_begin_a_rebuild_once(void **state)
{
	const struct preagg_account a = { 5, 1, 1000 };
	(void)state;
	for (int run = 0; run < 3; run++)
		preagg_budget_note(a, 1000, run == 0);
	assert_true(preagg_budget_spend(a, 100));
	assert_false(preagg_budget_spend(a, 100));
}

static void a_refusal_spares_only_much_larger_files(void **state)
{
	const struct preagg_account a = { 4, 1, 1000 }, alike = { 4, 2, 1400 },
				    large = { 4, 3, 9000 };
	(void)state;
	for (int run = 0; run < 2; run++) {
		preagg_budget_note(alike, 100, false);
		preagg_budget_note(large, 100, false);
	}
	assert_true(preagg_budget_allows(alike, 100));
	preagg_budget_refuse(a);
	assert_false(preagg_budget_allows(alike, 100));
	assert_true(preagg_budget_allows(large, 100));
}

static void a_build_is_not_postponed_for_ever(void **state)
{
	const struct preagg_account a = { 20, 1, 1000 };
	unsigned runs = 1;
	(void)state;
	while (runs < 1000 && preagg_budget_may_postpone(a))
		runs++;
	assert_int_equal(runs, 48);
}

static void a_large_node_remembers_many_reports_of_many_files(void **state)
{
	enum { REPORTS = 40, FILES = 4000 };
	unsigned met = 0;
	(void)state;
	for (int i = 0; i < 2 * REPORTS * FILES; i++) {
		const struct preagg_account a = {
			(uint64_t)(100 + (i / FILES % REPORTS)),
			segment_hash_bytes(
				(struct str){ (const char *)&(int){ i % FILES }, sizeof(int) }),
			1000
		};
		met += preagg_budget_row_us(a) == 0;
		preagg_budget_measure(a, 1);
	}
	assert_in_range(met, REPORTS * FILES, REPORTS * FILES / 100 * 101);
}

int main(void)
{
	preagg_slots_configure(64LL << 30);
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(rows_are_sorted_and_words_narrowed),
		cmocka_unit_test(any_damaged_byte_and_any_truncation_is_rejected),
		cmocka_unit_test(a_first_build_waits_until_scans_have_cost_as_much),
		cmocka_unit_test(summaries_that_never_answer_cost_a_tenth_of_the_scans),
		cmocka_unit_test(concurrent_runs_begin_a_rebuild_once),
		cmocka_unit_test(a_build_is_not_postponed_for_ever),
		cmocka_unit_test(a_large_node_remembers_many_reports_of_many_files),
		cmocka_unit_test(a_refusal_spares_only_much_larger_files),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
