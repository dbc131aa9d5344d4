#include "engine/common/types/divisor.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

typedef unsigned __int128 magnitude;

static magnitude next(magnitude *seed)
{
	*seed = *seed * 6364136223846793005U + 1442695040888963407U;
	return *seed;
}

/* Also at the multiple below n and just under it, where a quotient is most easily off by one. */
static void check(magnitude n, magnitude by)
{
	const struct types_divisor d = types_divisor_of(by);
	const magnitude values[] = { n, n - n % by, n - n % by - 1 };
	for (size_t i = 0; i < sizeof(values) / sizeof(*values); i++) {
		const uint64_t low = (uint64_t)values[i];
		assert_true(types_divide128(values[i], d) == values[i] / by);
		if (by > UINT64_MAX)
			continue;
		assert_true(types_divide64(low, d) == low / by);
		assert_true(types_divide_once(values[i], (uint64_t)by) == values[i] / by);
	}
}

static void quotients_are_exact_at_every_width(void **state)
{
	magnitude seed = 1;
	(void)state;
	for (int shift = 0; shift < 128; shift++) {
		for (int bits = 0; bits < 128; bits++) {
			const magnitude power = (magnitude)1 << bits, n = next(&seed) >> shift,
					by = next(&seed) % power + 1;
			check(n, by);
			check(n, power);
			check(~(magnitude)0 >> shift, by);
		}
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = { cmocka_unit_test(quotients_are_exact_at_every_width) };
	return cmocka_run_group_tests(tests, NULL, NULL);
}
