#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/mman.h>
#include <sys/param.h>
#include <unistd.h>

#include <cmocka.h>

#include "engine/common/exec/blocks.h"

enum { BLOCKS = 150, SIZE = BLOCKS * EXEC_BLOCK - 100, HOLE = 70 * EXEC_BLOCK, ROUNDS = 500 };

static int64_t below(int64_t n)
{
	static uint64_t state = 1;
	state = state * 6364136223846793005U + 1442695040888963407U;
	return (int64_t)((state >> 33) % (uint64_t)n);
}

/* The block at HOLE has the given state. */
static void check_ranges(const struct exec_blocks *b, const char *data, enum exec_found state)
{
	for (int i = 0; i < ROUNDS; i++) {
		const int64_t at = below(SIZE), most = 1 + below(i % 2 ? SIZE : 3 * EXEC_BLOCK);
		const struct s3_range r = { at, MIN(at + most, SIZE) };
		const enum exec_found want =
			r.at < HOLE + EXEC_BLOCK && r.end > HOLE ? state : EXEC_INTACT;
		_cleanup_(exec_holes_release) struct exec_holes holes = { 0 };
		autofree char *to = xmalloc((size_t)(r.end - at));
		assert_int_equal(exec_blocks_read(b, r, NULL), want);
		assert_int_equal(exec_blocks_read(b, r, to), want);
		if (want == EXEC_INTACT)
			assert_memory_equal(to, data + at, (size_t)(r.end - at));
		exec_blocks_holes(b, r, &holes);
		assert_int_equal(holes.bytes, want == EXEC_MISSING ? EXEC_BLOCK : 0);
	}
}

static void a_read_verifies_exactly_its_blocks(void **state)
{
	_cleanup_(exec_blocks_close) struct exec_blocks b = { memfd_create("data", MFD_CLOEXEC),
		                                              memfd_create("sums", MFD_CLOEXEC),
		                                              SIZE };
	static char data[SIZE];
	uint32_t sums[BLOCKS];
	(void)state;
	for (size_t i = 0; i < SIZE; i++)
		data[i] = (char)below(100);
	for (int64_t i = 0; i < BLOCKS; i++)
		sums[i] = parquet_block_sum(i, data + i * EXEC_BLOCK,
		                            (size_t)MIN(SIZE - i * EXEC_BLOCK, EXEC_BLOCK));
	assert_int_equal(pwrite(b.data, data, SIZE, 0), SIZE);
	assert_int_equal(exec_blocks_read(&b, (struct s3_range){ 0, 1 }, NULL), EXEC_MISSING);
	assert_true(exec_blocks_mark(&b, (struct s3_range){ 0, SIZE }, sums));
	check_ranges(&b, data, EXEC_INTACT);
	assert_int_equal(pwrite(b.data, "x", 1, HOLE + 9), 1);
	check_ranges(&b, data, EXEC_DAMAGED);
	assert_true(exec_blocks_mark(&b, (struct s3_range){ HOLE + 9, HOLE + 10 }, NULL));
	check_ranges(&b, data, EXEC_MISSING);
}

int main(void)
{
	const struct CMUnitTest tests[] = { cmocka_unit_test(a_read_verifies_exactly_its_blocks) };
	return cmocka_run_group_tests(tests, NULL, NULL);
}
