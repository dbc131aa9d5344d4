#include "engine/common/exec/shared_files.h"

#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

#include "lib/base/mem.h"

/* Twelve files compete for four slots, also within a request. */
static void requests_arrive_whole(void **state)
{
	autofree struct exec_sent_files *sent = xcalloc(1, sizeof(*sent));
	struct exec_received_files *received = xcalloc(1, sizeof(*received));
	uint32_t chance = 94;
	size_t numbers = 0;
	(void)state;
	for (int round = 0; round < 300; round++) {
		_cleanup_json_ json_t *files = json_pack("[s]", "own"), *paths = json_copy(files);
		for (int i = 0; i < 4; i++) {
			chance = chance * 1664525 + 1013904223;
			const int n = (int)(chance >> 16) % 12;
			json_t *path = json_sprintf("file %d", n);
			json_array_append(paths, path);
			json_array_append_new(files,
			                      json_pack("{s:i, s:o}", EXEC_SERIAL,
			                                1 + n % 4 + n / 4 * EXEC_SHARED_SLOTS,
			                                "path", path));
		}
		_cleanup_json_ json_t *request =
			json_pack("{s:[{s:O}], s:{s:O}}", "inputs", "files", files, "stream",
		                  "objects", files);
		_cleanup_json_ json_t *wire = exec_files_abridge(sent, request);
		numbers += json_is_integer(data_get(wire, "inputs.0.files.1"));
		assert_int_equal(exec_files_restore(received, wire, NULL), 0);
		assert_true(json_equal(data_get(wire, "inputs.0.files"), files));
		assert_true(json_equal(data_get(wire, "stream.objects"), paths));
	}
	assert_in_range(numbers, 50, 150);
	_cleanup_json_ json_t *unknown =
		json_pack("{s:[{s:[i]}]}", "inputs", "files", 1 + 3 * EXEC_SHARED_SLOTS);
	assert_int_equal(exec_files_restore(received, unknown, NULL), -EBADMSG);
	exec_received_files_free(received);
}

int main(void)
{
	const struct CMUnitTest tests[] = { cmocka_unit_test(requests_arrive_whole) };
	return cmocka_run_group_tests(tests, NULL, NULL);
}
