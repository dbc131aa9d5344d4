#include "engine/planner/querycache/worth.h"

#include <math.h>
#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

#include "lib/base/mem.h"

static void test_choices(void **state)
{
	enum { ROWS = 100000000 };
	static const struct {
		struct plan_cache_use use;
		enum plan_cache_choice choice;
	} cases[] = {
		/* A first run stores nothing, whatever it costs. */
		{ { 10000, ROWS, 0, 10, 1, 24, 0, 0 }, PLAN_CACHE_LATER },
		{ { 10000, ROWS, 0, 10, 1, 24, 1, 0 }, PLAN_CACHE_NOW },
		/* A task for each month is cheap beside a long scan only. */
		{ { 10000, ROWS, 0, 240, 24, 24, 1, 0 }, PLAN_CACHE_NOW },
		{ { 200, ROWS, 0, 240, 24, 24, 1, 0 }, PLAN_CACHE_LATER },
		{ { 200, ROWS, 0, 240, 24, 24, 19, 0 }, PLAN_CACHE_LATER },
		{ { 200, ROWS, 0, 240, 24, 24, 20, 0 }, PLAN_CACHE_BACKGROUND },
		/* Many groups, or an unknown number. */
		{ { 10000, ROWS, 0, 100000, 1, 1, 1, 0 }, PLAN_CACHE_LATER },
		{ { 10000, ROWS, 0, HUGE_VAL, 1, 1, 1, 0 }, PLAN_CACHE_LATER },
		{ { 10000, ROWS, 0, HUGE_VAL, 1, 1, 21, 0 }, PLAN_CACHE_BACKGROUND },
		/* In a burst, the entries may cost as much as the other runs. */
		{ { 50, ROWS, 0, 10, 1, 1, 0, 0 }, PLAN_CACHE_LATER },
		{ { 50, ROWS, 0, 10, 1, 1, 0, 1 }, PLAN_CACHE_NOW },
		{ { 50, ROWS, 0, HUGE_VAL, 1, 1, 0, 1 }, PLAN_CACHE_LATER },
		{ { 50, ROWS, 0, HUGE_VAL, 1, 1, 0, 2 }, PLAN_CACHE_NOW },
		/* After a load. */
		{ { 50, ROWS, ROWS - 2000, 10, 1, 1, 0, 0 }, PLAN_CACHE_NOW },
		{ { 50, ROWS, ROWS / 100, 10, 1, 1, 0, 0 }, PLAN_CACHE_LATER },
		{ { 50, ROWS, ROWS - 2000, 1000000, 1, 1, 0, 0 }, PLAN_CACHE_LATER },
		{ { 50, ROWS, ROWS, 10, 0, 0, 0, 0 }, PLAN_CACHE_NOW },
	};
	(void)state;
	for (size_t i = 0; i < ARRAY_LEN(cases); i++)
		if (plan_cache_choose(&cases[i].use) != cases[i].choice)
			fail_msg("case %zu", i);
}

int main(void)
{
	const struct CMUnitTest tests[] = { cmocka_unit_test(test_choices) };
	return cmocka_run_group_tests(tests, NULL, NULL);
}
