#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <sys/param.h>

#include "engine/common/exchange/block.h"
#include "engine/common/exchange/partials.h"

enum { ROWS = 2000, KEYS = 500, COLUMNS = 5, ROOM = 1 << 20 };

static const struct xchg_column columns[COLUMNS] = { { .type = XCHG_BIGINT },
	                                             { .type = XCHG_HUGEINT },
	                                             { .type = XCHG_SMALLINT },
	                                             { .type = XCHG_DATE },
	                                             { .type = XCHG_DOUBLE } };
static const char *const roles[COLUMNS] = { "key", "sum", "min", "max", "sum" };

struct totals { /* by key, with NULL last */
	int64_t value[KEYS + 1][COLUMNS];
	bool valid[KEYS + 1][COLUMNS];
};

static int64_t value_at(const struct xchg_vector *v, size_t column, size_t row)
{
	const void *data = v[column].data;
	switch (columns[column].type) {
	case XCHG_HUGEINT:
		return (int64_t)(((const __int128 *)data)[row] / INT64_MAX);
	case XCHG_SMALLINT:
		return ((const int16_t *)data)[row];
	case XCHG_DATE:
		return ((const int32_t *)data)[row];
	case XCHG_DOUBLE:
		return (int64_t)((const double *)data)[row];
	default:
		return ((const int64_t *)data)[row];
	}
}

static void aggregate(const struct xchg_vector *v, size_t rows, int64_t stride, struct totals *t)
{
	for (uint32_t i = 0; i < rows; i++) {
		const int64_t key =
			xchg_bit(v->validity, i) ? value_at(v, 0, i) / stride + KEYS / 2 : KEYS;
		for (size_t c = 1; c < COLUMNS; c++) {
			const int64_t a = t->value[key][c], b = value_at(v, c, i);
			if (!xchg_bit(v[c].validity, i))
				continue;
			t->value[key][c] = !t->valid[key][c] ? b
			                   : c == 2          ? MIN(a, b)
			                   : c == 3          ? MAX(a, b)
			                                     : a + b;
			t->valid[key][c] = true;
		}
	}
}

static int32_t draw(void)
{
	static uint64_t state = 1;
	state = state * 6364136223846793005U + 1;
	return (int32_t)((state >> 33) % KEYS) - KEYS / 2;
}

static size_t merged_rows(int64_t stride)
{
	int64_t keys[ROWS];
	__int128 sums[ROWS];
	int16_t least[ROWS];
	int32_t greatest[ROWS];
	double reals[ROWS];
	uint8_t valid[COLUMNS][ROWS / 8] = { 0 };
	const void *data[COLUMNS] = { keys, sums, least, greatest, reals };
	struct xchg_vector v[COLUMNS];
	struct totals before = { 0 }, after = { 0 };
	for (size_t i = 0; i < ROWS; i++) {
		keys[i] = draw() * stride;
		sums[i] = (__int128)draw() * INT64_MAX;
		least[i] = (int16_t)draw();
		reals[i] = greatest[i] = draw();
		for (size_t c = 0; c < COLUMNS; c++)
			valid[c][i / 8] |= (uint8_t)((draw() % (c ? 3 : 50) != 0) << i % 8);
	}
	for (size_t c = 0; c < COLUMNS; c++)
		v[c] = (struct xchg_vector){ valid[c], data[c], NULL };
	_cleanup_(xchg_partials_freep) struct xchg_partials *p =
		xchg_partials_new(columns, roles, COLUMNS, 2UL * ROWS, ROOM);
	for (int i = 0; i < 2; i++) {
		aggregate(v, ROWS, stride, &before);
		assert_true(xchg_partials_add(p, &(struct xchg_block){ ROWS, v }));
	}
	for (size_t first = 0; first < xchg_partials_rows(p); first += 64) {
		for (size_t c = 0; c < COLUMNS; c++)
			v[c] = xchg_partials_column(p, c, first);
		aggregate(v, MIN(64, xchg_partials_rows(p) - first), stride, &after);
	}
	assert_memory_equal(before.value, after.value, sizeof(after.value));
	assert_memory_equal(before.valid, after.valid, sizeof(after.valid));
	return xchg_partials_rows(p);
}

static void totals_stay_the_same_also_when_keys_collide(void **state)
{
	(void)state;
	assert_in_range(merged_rows(1), KEYS, KEYS + KEYS / 4);
	assert_in_range(merged_rows(1LL << 40), ROWS, 2 * ROWS);
}

static bool accepts(int64_t second_key, int64_t value, size_t room)
{
	const struct xchg_column two[] = { columns[0], columns[0] };
	const int64_t keys[] = { 0, second_key }, values[] = { value, value };
	const struct xchg_vector v[] = { { .data = (const void *)keys },
		                         { .data = (const void *)values } };
	_cleanup_(xchg_partials_freep) struct xchg_partials *p =
		xchg_partials_new(two, roles, 2, 2, room);
	return xchg_partials_add(p, &(struct xchg_block){ 2, v });
}

static void what_does_not_fit_is_declined(void **state)
{
	(void)state;
	assert_true(accepts(1, 1LL << 62, ROOM));
	assert_false(accepts(0, 1LL << 62, ROOM));
	assert_true(accepts(0, 1, 40));
	assert_false(accepts(1, 1, 40));
	assert_null(xchg_partials_new(columns + 1, roles + 1, 2, ROWS, ROOM));
	assert_null(xchg_partials_new(columns + 2, roles, 2, ROWS, ROOM));
	assert_null(xchg_partials_new(columns, (const char *[]){ "key", "bit_or" }, 2, ROWS, ROOM));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(totals_stay_the_same_also_when_keys_collide),
		cmocka_unit_test(what_does_not_fit_is_declined),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
