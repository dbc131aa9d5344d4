#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "engine/common/segment/value.h"
#include "engine/executor/preagg/packed.h"
#include "lib/base/mem.h"

enum { ROWS = 1500 };

/* Checks every step-th row, from each start up to the step. */
static void check_rows(struct preagg_plain plain, const struct preagg_packed *column, size_t step)
{
	uint32_t rows[ROWS];
	int64_t values[ROWS];
	for (size_t start = 0; start <= step; start++) {
		size_t n = 0;
		for (size_t row = start; row < plain.rows; row += step)
			rows[n++] = (uint32_t)row;
		preagg_packed_gather(column, rows, n, values);
		for (size_t i = 0; i < n; i++)
			assert_int_equal(
				values[i],
				segment_load_signed(plain.width,
			                            plain.values + (size_t)rows[i] * plain.width));
	}
}

static void all_widths_and_ranges_are_restored(void **state)
{
	static const size_t lengths[] = { 0, 1, 127, 128, 129, ROWS }, steps[] = { 1, 2, 7, 200 };
	uint64_t values[ROWS];
	(void)state;
	for (unsigned width = 1; width <= sizeof(*values); width *= 2) {
		/* The range grows by a byte every 150 rows. */
		for (size_t row = 0; row < ROWS; row++) {
			const uint64_t random = segment_hash_int((int64_t)row);
			const size_t bits = row / 150 * 8;
			segment_store(values, width, row,
			              (bits < 64 ? random % (1ULL << bits) : random) - 100);
		}
		for (size_t i = 0; i < ARRAY_LEN(lengths); i++) {
			const struct preagg_plain plain = { (const char *)values, width,
				                            lengths[i] };
			autofree char *memory = xmalloc(preagg_packed_bytes(plain));
			char *at = memory;
			const struct preagg_packed *column = preagg_pack(plain, &at);
			assert_ptr_equal(at, memory + preagg_packed_bytes(plain));
			for (size_t k = 0; k < ARRAY_LEN(steps); k++)
				check_rows(plain, column, steps[k]);
		}
	}
}

static void one_large_value_does_not_widen_the_others(void **state)
{
	int64_t values[ROWS];
	(void)state;
	for (size_t row = 0; row < ROWS; row++)
		values[row] = row ? -1000000 - (int64_t)row : INT64_MAX;
	assert_in_range(preagg_packed_bytes((struct preagg_plain){ (const char *)values,
	                                                           sizeof(*values), ROWS }),
	                ROWS, 2 * ROWS);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(all_widths_and_ranges_are_restored),
		cmocka_unit_test(one_large_value_does_not_widen_the_others),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
