/* The coordinator's terms, as a worker applies them to tasks of given durations. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "engine/common/exec/storing.h"
#include "engine/scheduler/coord/coord_priv.h"
#include "lib/data/json.h"

enum { HOUR_MS = 3600 * 1000, KB = 1000, GB = KB * KB * KB };

static json_t *first_terms(struct coord *c, struct coord_settings settings, bool spot)
{
	struct coord_node node = { .spot = spot };
	struct coord_task task = { 0 };
	struct coord_stage stages[2] = { { .tasks = &task, .n_tasks = 1 } };
	const struct coord_dag dag = {
		.nodes = &node, .n_nodes = 1, .stages = stages, .n_stages = ARRAY_LEN(stages)
	};
	const struct coord_job job = { .query_id = "q",
		                       .by = deadline_in(HOUR_MS),
		                       .settings = settings };
	struct run r = { .c = c, .d = &dag, .job = &job };
	coord_bucket_begin(&r);
	json_t *terms = coord_bucket_terms(&r, &(struct run_task){ .attempts = 1 });
	free(r.prefix);
	return terms;
}

static void a_spot_task_stores_what_took_longer_than_its_put(void **state)
{
	static const struct {
		enum coord_medium medium;
		int after_ms, took_ms, bytes;
		bool spot, stores;
	} cases[] = {
		{ COORD_AUTO, HOUR_MS, 99, KB, true, false },
		{ COORD_AUTO, HOUR_MS, 100, KB, true, true },
		{ COORD_AUTO, HOUR_MS, 5000, GB, true, false },
		{ COORD_AUTO, 5000, 5000, GB, true, true },
		{ COORD_AUTO, 0, 1, KB, true, true },
		{ COORD_AUTO, HOUR_MS, 5000, KB, false, false },
		{ COORD_BUCKET, HOUR_MS, 1, KB, true, true },
	};
	static const char s3[] =
		"{\"endpoint\":\"file:\", \"region\":\"r\", \"bucket\":\"unused\", "
		"\"access_key\":\"a\", \"secret_key\":\"s\"}";
	const struct coord_config config = { .bucket = { s3, "", NULL, HOUR_MS } };
	struct coord *c = NULL;
	(void)state;
	assert_int_equal(coord_new(&config, &c, &(struct err)ERR_INIT), 0);
	for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
		const struct coord_settings settings = { .medium = cases[i].medium,
			                                 .after_ms = cases[i].after_ms };
		_cleanup_json_ json_t *terms = first_terms(c, settings, cases[i].spot);
		assert_non_null(json_object_get(terms, "keys"));
		assert_int_equal(exec_is_worth_storing(terms, cases[i].took_ms, cases[i].bytes),
		                 cases[i].stores);
	}
	coord_free(c);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_spot_task_stores_what_took_longer_than_its_put),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
