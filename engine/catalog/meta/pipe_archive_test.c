#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "engine/catalog/state/load_job.h"
#include "engine/catalog/meta/pipe_archive.h"
#include "lib/data/json.h"

enum { KEYS = 200, VERSIONS = 3, LIMIT = 30, LOADS = 2000 };

/* The model holds the version that each key was last loaded with; an earlier one must be loaded again. */
static void the_archive_agrees_with_a_model(void **state)
{
	_cleanup_(meta_pipe_archive_release) struct meta_pipe_archive archive = { 0 };
	_cleanup_json_ json_t *is = json_pack("{s:{s:{s:s}}}", "seen", "bad", "state", "ERROR");
	json_t *seen = json_object_get(is, "seen");
	unsigned loaded[KEYS] = { 0 };
	(void)state;
	for (int i = 0; i < LOADS; i++) {
		uint64_t random = str_hash((struct str){ (const char *)&i, sizeof(i) }, 1);
		unsigned k = (unsigned)(random % KEYS),
			 version = 1 + (unsigned)(random / KEYS % VERSIONS);
		autofree char *key = xasprintf("file%u", k);
		json_t *file = json_pack("{s:s, s:o, s:s, s:i}", "key", key, "etag",
		                         json_sprintf("%u", version), "state", "FINISHED", "ts", i);
		assert_int_equal(meta_pipe_archive_has(&archive, is, file),
		                 loaded[k] == version && !json_object_get(seen, key));
		loaded[k] = version;
		json_object_set_new(seen, key, file);
		_cleanup_json_ json_t *removed = json_pack("{s:[]}", "seen");
		_cleanup_json_ json_t *fields =
			meta_pipe_archive_excess(is, LIMIT, json_object_get(removed, "seen"));
		meta_job_merge(is, fields, removed);
		assert_true(json_object_size(seen) <= LIMIT + 1);
	}
	_cleanup_json_ json_t *listed = json_copy(seen), *keys = data_keys(seen);
	meta_pipe_archive_all(is);
	DATA_EACH(key, keys)
		assert_int_equal(meta_pipe_archive_has(&archive, is,
		                                       json_object_get(listed, data_str(key).p)),
		                 !str_eqs(data_str(key), "bad"));
	assert_non_null(json_object_get(seen, "bad"));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(the_archive_agrees_with_a_model),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
