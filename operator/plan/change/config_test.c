/* Restarts after a configuration change. */
#include "operator/plan/testworld.h"

static const char *template_digest(const json_t *plan)
{
	const json_t *x = write_of(plan, "apply", "c-be");
	return data_get_str(x, "object.spec.template.metadata.annotations.roost\\.io/config");
}

static json_t *with_conf(const char *policy, const char *text)
{
	json_t *w = settled(2, 0);
	data_set(w, "cr.spec.starRocksBeSpec.configMapInfo",
	         parse("{\"configMapName\":\"m\",\"resolveKey\":\"be.conf\"}"));
	if (policy)
		data_set(w, "cr.spec.starRocksBeSpec.configRestartPolicy", json_string(policy));
	data_set(w, "conf", json_pack("{s:s}", "be", text));
	_cleanup_json_ json_t *plan = plan_of(w);
	assert_null(template_digest(plan));
	accept_plan(w, plan);
	return w;
}

static void only_what_needs_it_restarts(void **state)
{
	(void)state;
	static const struct {
		const char *policy, *before, *after;
		bool restarts;
	} cases[] = {
		{ "OnChange", "mem_limit = 80%", "mem_limit = 70%", true },
		{ "OnChange", "mem_limit = 80%", "# said\n mem_limit=80%\n", false },
		{ "OnChange", "a = 1\nb = 2", "b = 2\na = 1", false },
		{ "OnChange", "a = 1", "a = 2\na = 1", false },
		{ "OnChange", "write_buffer_size = 1", "write_buffer_size = 2", false },
		{ "OnChange", "", "write_buffer_size = 2", false },
		{ "OnChange", "scanner_thread_pool_queue_size = 1",
		  "scanner_thread_pool_queue_size = 2", true },
		{ "OnChange", "a = 1\nscanner_thread_pool_queue_size = 1", "a = 1", true },
		{ "OnChange", "a = 1", "", false }, /* the ConfigMap is gone */
		{ "Never", "mem_limit = 80%", "mem_limit = 70%", false },
		{ NULL, "mem_limit = 80%", "mem_limit = 70%", false },
	};
	for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
		_cleanup_json_ json_t *w = with_conf(cases[i].policy, cases[i].before);
		_cleanup_json_ json_t *rest = plan_of(w);
		assert_null(write_of(rest, "apply", "c-be"));
		data_set(w, "conf.be", json_string(cases[i].after));
		_cleanup_json_ json_t *plan = plan_of(w);
		if ((template_digest(plan) != NULL) != cases[i].restarts)
			fail_msg("case %zu", i);
		assert_null(write_of(plan, "apply", "c-fe"));
		if (!cases[i].restarts)
			continue;
		/* And back: the digest goes on, it is not taken away. */
		accept_plan(w, plan);
		data_set(w, "conf.be", json_string(cases[i].before));
		_cleanup_json_ json_t *back = plan_of(w);
		assert_non_null(template_digest(back));
	}
}

/* Older versions took it for a key that needs no restart; to know better restarts nobody. */
static void a_key_that_came_late_restarts_nobody_by_itself(void **state)
{
	(void)state;
	static const char both[] = "a = 1\nscanner_thread_pool_queue_size = 1",
			  other[] = "a = 1\nscanner_thread_pool_queue_size = 2";
	_cleanup_json_ json_t *old = with_conf("OnChange", "a = 1");
	json_object_del(data_get(object_of(old, "StatefulSet/c-be"), "metadata.annotations"),
	                "roost.io/config-late");
	data_set(old, "conf.be", json_string(both));
	_cleanup_json_ json_t *taken = plan_of(old);
	assert_non_null(write_of(taken, "apply", "c-be"));
	assert_null(template_digest(taken));
	accept_plan(old, taken);
	data_set(old, "conf.be", json_string(other));
	_cleanup_json_ json_t *changed = plan_of(old);
	const char *digest = template_digest(changed);
	assert_non_null(digest);
	/* A set that is made anew around pods that have it goes on so. */
	for (int i = 0; i < 2; i++) {
		autofree char *name = xasprintf("c-be-%d", i);
		data_set(pod_of(old, name), "metadata.annotations.roost\\.io/config",
		         json_string(digest));
	}
	json_object_del(json_object_get(old, "objects"), "StatefulSet/c-be");
	_cleanup_json_ json_t *anew = plan_of(old);
	assert_string_equal(template_digest(anew), digest);
}

static bool restarts_with(json_t *w, const char *conf)
{
	_cleanup_json_ json_t *before =
		json_deep_copy(data_get(object_of(w, "StatefulSet/c-be"), "spec.template"));
	data_set(w, "conf.be", json_string(conf));
	_cleanup_json_ json_t *plan = plan_of(w);
	accept_plan(w, plan);
	return !json_equal(before, data_get(object_of(w, "StatefulSet/c-be"), "spec.template"));
}

static void the_engine_restarts_for_the_dynamic_keys_that_it_reads(void **state)
{
	(void)state;
	static const char one[] = "streaming_load_max_mb = 1", two[] = "streaming_load_max_mb = 2";
	_cleanup_json_ json_t *w = with_conf("OnChange", two);
	assert_false(restarts_with(w, one));
	data_set(w, "cr.metadata.annotations.roost\\.io/engine", json_string("true"));
	for (int role = 0; role < MODEL_ROLES; role++)
		(void)restarts_with(w, one);
	/* As an earlier operator left it. */
	json_object_del(data_get(object_of(w, "StatefulSet/c-be"), "metadata.annotations"),
	                "roost.io/config-engine-first");
	assert_false(restarts_with(w, one));
	assert_false(restarts_with(w, "write_buffer_size = 2\nstreaming_load_max_mb=1"));
	assert_true(restarts_with(w, two));
	assert_false(restarts_with(w, "")); /* the ConfigMap is gone */
	assert_true(restarts_with(w, one));
	data_set(w, "cr.spec.starRocksBeSpec.configRestartPolicy", json_string("Never"));
	assert_false(restarts_with(w, two));
}

static void a_mounted_secret_counts(void **state)
{
	(void)state;
	_cleanup_json_ json_t *w = with_conf("OnChange", "a = 1");
	data_set(w, "mounts", json_pack("{s:s}", "be", "abcd"));
	_cleanup_json_ json_t *plan = plan_of(w);
	assert_non_null(template_digest(plan));
	_cleanup_json_ json_t *never = with_conf("Never", "a = 1");
	data_set(never, "mounts", json_pack("{s:s}", "be", "abcd"));
	_cleanup_json_ json_t *none = plan_of(never);
	assert_null(template_digest(none));
}

static const char *be_copy(const json_t *w)
{
	return step_copy_in(data_get(object_of(w, "StatefulSet/c-be"), "spec.template.spec"));
}

static const char *copied_text(const json_t *w)
{
	autofree char *key = xasprintf("ConfigMap/%s", be_copy(w));
	return data_get_str(object_of(w, key), "data.be\\.conf");
}

static void the_copy_of_starrocks_follows_its_dynamic_keys(void **state)
{
	(void)state;
	_cleanup_json_ json_t *w = with_conf("OnChange", "a = 1");
	assert_false(restarts_with(w, "a = 1\nwrite_buffer_size = 2"));
	assert_string_equal(copied_text(w), "a = 1\nwrite_buffer_size = 2");
	/* The maintenance window holds the template, and so its copy. */
	data_set(object_of(w, "StatefulSet/c-be"), "status.readyReplicas", json_integer(2));
	data_set(w, "cr.spec.maintenanceWindow",
	         parse("{\"start\":\"01:00\",\"durationMinutes\":60}"));
	assert_false(restarts_with(w, "a = 2"));
	assert_string_equal(copied_text(w), "a = 1\nwrite_buffer_size = 2");
}

static void never_mounts_the_users_file(void **state)
{
	(void)state;
	_cleanup_json_ json_t *never = with_conf("Never", "a = 1"),
			      *w = with_conf("OnChange", "a = 1");
	assert_null(be_copy(never));
	data_set(w, "cr.spec.starRocksBeSpec.configRestartPolicy", json_string("Never"));
	_cleanup_json_ json_t *plan = plan_of(w);
	assert_non_null(write_of(plan, "delete", be_copy(w)));
	assert_false(restarts_with(w, "a = 2"));
	data_set(w, "cr.spec.starRocksBeSpec.requests.memory", json_string("9Gi"));
	assert_true(restarts_with(w, "a = 2"));
	assert_null(be_copy(w));
}

static void adopted_pods_get_a_copy_with_their_next_restart(void **state)
{
	(void)state;
	_cleanup_json_ json_t *w = with_conf("Never", "a = 1");
	json_object_del(data_get(object_of(w, "StatefulSet/c-be"), "metadata"), "annotations");
	data_set(w, "cr.spec.starRocksBeSpec.configRestartPolicy", json_string("OnChange"));
	for (int look = 0; look < 2; look++)
		assert_false(restarts_with(w, "a = 1"));
	assert_true(restarts_with(w, "a = 2"));
	assert_string_equal(copied_text(w), "a = 2");
}

static void a_recreated_set_keeps_the_copy_of_its_pods(void **state)
{
	(void)state;
	_cleanup_json_ json_t *w = with_conf("OnChange", "a = 1");
	autofree char *before = xstrdup(be_copy(w));
	json_t *pod = pod_of(w, "c-be-0");
	json_object_set(pod, "spec",
	                data_get(object_of(w, "StatefulSet/c-be"), "spec.template.spec"));
	data_set(pod, "metadata.labels.app\\.starrocks\\.ownerreference/name", json_string("c-be"));
	json_object_del(json_object_get(w, "objects"), "StatefulSet/c-be");
	data_set(w, "conf.be", json_string("# said\na = 1"));
	_cleanup_json_ json_t *plan = plan_of(w);
	accept_plan(w, plan);
	assert_string_equal(be_copy(w), before);
}

static void an_unused_copy_stays_if_the_edit_is_undone(void **state)
{
	(void)state;
	_cleanup_json_ json_t *w = with_conf("OnChange", "a = 1");
	autofree char *first = xstrdup(be_copy(w));
	assert_true(restarts_with(w, "a = 2"));
	data_set(w, "unused_copies", json_pack("[s]", first));
	_cleanup_json_ json_t *collecting = plan_of(w);
	assert_non_null(write_of(collecting, "delete", first));
	data_set(w, "conf.be", json_string("a = 1"));
	_cleanup_json_ json_t *undoing = plan_of(w);
	assert_null(write_of(undoing, "delete", first));
}

static void a_set_that_keeps_an_older_rendering_survives_a_rotation(void **state)
{
	(void)state;
	_cleanup_json_ json_t *w = with_conf("OnChange", "a = 1");
	data_set(w, "mounts.be", json_string("with the first key"));
	assert_true(restarts_with(w, "a = 1"));
	json_t *set = object_of(w, "StatefulSet/c-be");
	data_set(set, "spec.updateStrategy.type", json_string("RollingUpdate"));
	data_set(set, "metadata.annotations.roost\\.io/made",
	         json_sprintf("%.17s%016d", data_text(set, "metadata.annotations.roost\\.io/made"),
	                      0));
	data_set(w, "lasting_mounts.be", json_string("without a key"));
	_cleanup_json_ json_t *upgraded = plan_of(w);
	const json_t *note = write_of(upgraded, "annotate", "c-be");
	assert_non_null(note);
	json_object_set(data_get(set, "metadata.annotations"), data_text(note, "key"),
	                data_get(note, "value"));
	data_set(w, "mounts.be", json_string("with the second key"));
	assert_false(restarts_with(w, "a = 1"));
	assert_true(restarts_with(w, "a = 2"));
}

static void a_single_broken_pod_is_replaced(void **state)
{
	(void)state;
	_cleanup_json_ json_t *w = settled(1, 0);
	json_array_remove(json_object_get(w, "pods"), 1);
	add_pod(w, "be", "c-be-0", "10.0.1.0", false);
	json_t *pod = pod_of(w, "c-be-0");
	data_set(object_of(w, "StatefulSet/c-be"), "status.updateRevision", json_string("undone"));
	data_set(pod, "metadata.labels.controller-revision-hash", json_string("wrong"));
	_cleanup_json_ json_t *starting = plan_of(w);
	assert_null(write_of(starting, "delete", "c-be-0"));
	data_set(pod, "status.containerStatuses",
	         parse("[{\"state\":{\"waiting\":{\"reason\":\"CrashLoopBackOff\"}}}]"));
	_cleanup_json_ json_t *broken = plan_of(w);
	assert_non_null(write_of(broken, "delete", "c-be-0"));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(only_what_needs_it_restarts),
		cmocka_unit_test(a_key_that_came_late_restarts_nobody_by_itself),
		cmocka_unit_test(the_engine_restarts_for_the_dynamic_keys_that_it_reads),
		cmocka_unit_test(a_mounted_secret_counts),
		cmocka_unit_test(a_set_that_keeps_an_older_rendering_survives_a_rotation),
		cmocka_unit_test(a_single_broken_pod_is_replaced),
		cmocka_unit_test(the_copy_of_starrocks_follows_its_dynamic_keys),
		cmocka_unit_test(never_mounts_the_users_file),
		cmocka_unit_test(adopted_pods_get_a_copy_with_their_next_restart),
		cmocka_unit_test(a_recreated_set_keeps_the_copy_of_its_pods),
		cmocka_unit_test(an_unused_copy_stays_if_the_edit_is_undone),
	};
	return cmocka_run_group_tests(tests, setup, NULL);
}
