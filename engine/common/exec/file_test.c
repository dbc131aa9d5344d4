#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "engine/common/exec/file.h"
#include "lib/data/json.h"

static void a_description_survives_its_message(void **state)
{
	struct err err = ERR_INIT;
	struct exec_file file = EXEC_FILE_INIT, read;
	(void)state;
	file.path = "/a.segment";
	_cleanup_json_ json_t *plain = exec_file_encode(&file);
	assert_true(json_is_string(plain));
	assert_int_equal(exec_file_decode(plain, &read, &err), 0);
	assert_true(read.is_segment && read.bucket == -1 && read.offset == -1);

	file.bucket = file.offset = 0;
	file.has_tombstones = true;
	_cleanup_json_ json_t *full = exec_file_encode(&file);
	assert_int_equal(exec_file_decode(full, &read, &err), 0);
	assert_true(read.has_tombstones && read.bucket == 0 && read.offset == 0);
	assert_string_equal(read.path, file.path);
}

static void mistakes_are_rejected(void **state)
{
	struct exec_file read;
	_cleanup_json_ json_t *all = json_pack("[{s:s, s:i}, {s:s, s:s}, {s:i}]", "path", "/a",
	                                       "delted", 1, "path", "/a", "rows", "1", "rows", 1);
	(void)state;
	assert_non_null(all);
	DATA_EACH(json, all)
		assert_true(exec_file_decode(json, &read, &(struct err)ERR_INIT) < 0);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_description_survives_its_message),
		cmocka_unit_test(mistakes_are_rejected),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
