#include "engine/executor/types/hll.h"

#include <inttypes.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>

#include <cmocka.h>

/* Numbers of every length, half of them next to a multiple of a power of ten, where a rounded quotient would show. */
static int64_t member_of(uint64_t *seed, unsigned longest, bool signs)
{
	*seed = *seed * 6364136223846793005ULL + 1442695040888963407ULL;
	const uint64_t bits = *seed ^ *seed >> 29;
	uint64_t limit = 10, unit = 1;
	for (uint64_t i = (bits >> 8) % longest; i; i--)
		limit *= 10;
	for (uint64_t i = (bits >> 16) % 2 * ((bits >> 24) % longest); i; i--)
		unit *= 10;
	const int64_t member = (int64_t)((bits / unit * unit + (bits >> 32) % 3 - 1) % limit);
	return signs && bits % 32 == 0 ? -member : member;
}

static void integers_count_as_their_text(void **state)
{
	(void)state;
	enum { FILL = 200, MEMBERS = 601 };
	uint64_t seed = 1;
	for (unsigned round = 0; round < 360; round++) {
		_cleanup_hll_ struct duck_hll texts = { 0 }, integers = { 0 };
		int64_t members[MEMBERS];
		for (size_t i = 0; i < MEMBERS; i++) {
			char text[24];
			members[i] = i < FILL ? (int64_t)i
			                      : member_of(&seed, 1 + round % 18, round % 5 == 0);
			const int len = snprintf(text, sizeof(text), "%" PRId64, members[i]);
			duck_hll_add(&texts, (struct str){ text, (size_t)len }, false);
		}
		duck_hll_count_integers(&integers, members, MEMBERS);
		assert_non_null(integers.starrocks.registers);
		assert_memory_equal(integers.starrocks.registers, texts.starrocks.registers,
		                    DUCK_REGISTERS);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = { cmocka_unit_test(integers_count_as_their_text) };
	return cmocka_run_group_tests(tests, NULL, NULL);
}
