#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cmocka.h>

#include "engine/executor/scan/stub_index.h"
#include "lib/base/mem.h"

static struct scan_stub create(char *pattern)
{
	struct stat st = { 0 };
	assert_int_equal(close(mkstemp(pattern)), 0);
	assert_int_equal(stat(pattern, &st), 0);
	return (struct scan_stub){ .device = st.st_dev, .inode = st.st_ino };
}

/* As a new task. number -1: it is not found. */
static void expect(const json_t *stream, struct scan_stub key, int number, bool may_check_all)
{
	_cleanup_(scan_stub_index_release) struct scan_stub_index index = { .stream = stream };
	const struct scan_stub *found = scan_stub_find(&index, &key);
	assert_int_equal(found ? (int)found->number : -1, number);
	assert_int_equal(found && found->uncached, number == 1);
	assert_true(may_check_all || !index.checked.v);
}

static void an_inode_may_pass_to_another_path(void **state)
{
	(void)state;
	char first[] = "/tmp/roost-stub-XXXXXX", second[] = "/tmp/roost-stub-XXXXXX";
	const struct scan_stub a = create(first), b = create(second);
	_cleanup_json_ json_t *stream =
		json_pack("{s:[s], s:[s]}", "objects", first, "uncached", second);
	expect(stream, a, 0, false);
	expect(stream, b, 1, false);
	assert_int_equal(rename(first, second), 0);
	expect(stream, a, 1, true);
	expect(stream, b, -1, true);
	assert_int_equal(unlink(second), 0);
	expect(stream, a, -1, true);
}

int main(void)
{
	const struct CMUnitTest tests[] = { cmocka_unit_test(an_inode_may_pass_to_another_path) };
	return cmocka_run_group_tests(tests, NULL, NULL);
}
