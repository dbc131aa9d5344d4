#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "engine/common/conf/sizes.h"
#include "lib/base/mem.h"

#define GIB (INT64_C(1) << 30)

static void pools_follow_cpus_within_memory(void **state)
{
	(void)state;
	static const struct {
		int64_t cores, memory;
		struct conf_sizes want;
	} cases[] = {
		{ 1, 4 * GIB, { 2, 1, 8, 4, 1, 1024, 32, 3, 1, 8, 1 } },
		{ 96, GIB / 4, { 2, 2, 8, 4, 1, 1024, 32, 3, 1, 8, 1 } },
		{ 96, 384 * GIB, { 24, 96, 96, 24, 6, 12288, 1536, 97, 32, 96, 16 } },
		{ 192, 8 * GIB, { 8, 32, 8, 8, 2, 4096, 512, 33, 4, 32, 2 } },
		{ 192, 768 * GIB, { 32, 192, 192, 32, 8, 24576, 3072, 128, 32, 128, 16 } },
		{ INT64_MAX, INT64_MAX, { 32, 1024, 256, 32, 8, 32768, 4096, 128, 32, 128, 16 } },
	};
	for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
		struct conf_sizes got = conf_sizes_for(cases[i].cores, cases[i].memory);
		assert_memory_equal(&got, &cases[i].want, sizeof(got));
	}
}

static void spill_space_follows_memory_within_the_volume(void **state)
{
	(void)state;
	assert_int_equal(conf_spill_for(GIB, 1000 * GIB), 10 * GIB);
	assert_int_equal(conf_spill_for(16 * GIB, 1000 * GIB), 128 * GIB);
	assert_int_equal(conf_spill_for(384 * GIB, 1000 * GIB), 500 * GIB);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(pools_follow_cpus_within_memory),
		cmocka_unit_test(spill_space_follows_memory_within_the_volume),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
