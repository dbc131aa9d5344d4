#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cmocka.h>

#include "engine/common/exec/inbox.h"
#include "lib/base/fd.h"

static blkcnt_t blocks_in_use(void)
{
	struct stat st;
	assert_int_equal(fstat(exec_inbox_fd(), &st), 0);
	return st.st_blocks;
}

static void parts_share_the_capacity_and_return_it(void **state)
{
	(void)state;
	enum { CAPACITY = 10 };
	struct exec_inbox_part a = { 0 }, b = { 0 };
	assert_true(exec_inbox_add(&a, "abc", 3, CAPACITY));
	assert_true(exec_inbox_add(&b, "12345", 5, CAPACITY));
	assert_true(exec_inbox_add(&a, "de", 2, CAPACITY));
	assert_false(exec_inbox_add(&a, "f", 1, CAPACITY));
	exec_inbox_free(&b);
	assert_true(exec_inbox_add(&a, "f", 1, CAPACITY));

	char path[] = "/tmp/roost-inbox-XXXXXX";
	_cleanup_(fd_closep) int made = mkstemp(path);
	_cleanup_(fd_closep) int saved = exec_inbox_save(&a, path, NULL);
	_cleanup_buf_ struct buf text = BUF_INIT(CAPACITY);
	assert_true(made >= 0 && saved >= 0);
	assert_int_equal(fd_read_file(path, &text, NULL), 0);
	assert_int_equal(unlink(path), 0);
	assert_string_equal(buf_cstr(&text), "abcdef");

	assert_true(blocks_in_use() > 0);
	exec_inbox_free(&a);
	assert_int_equal(blocks_in_use(), 0);
}

static void executors_cannot_write(void **state)
{
	(void)state;
	assert_true(exec_inbox_fd() >= 0);
	assert_int_equal(write(exec_inbox_fd(), "x", 1), -1);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(parts_share_the_capacity_and_return_it),
		cmocka_unit_test(executors_cannot_write),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
