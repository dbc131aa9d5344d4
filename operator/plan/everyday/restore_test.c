#include "operator/plan/everyday/restore.h"
#include "operator/plan/testworld.h"

#define ANNOTATION "cr.metadata.annotations.roost\\.io/await-restore"

static bool gates(const json_t *set)
{
	DATA_EACH(variable, data_get(set, "spec.template.spec.containers.0.env"))
		if (data_is(variable, "name", "ROOST_AWAIT_RESTORE"))
			return true;
	return false;
}

/* Returns the FEs' StatefulSet after a reconciliation. */
static const json_t *reconcile(json_t *w)
{
	_cleanup_json_ json_t *plan = plan_of(w);
	accept_plan(w, plan);
	settle_set(w, "StatefulSet/c-fe", 1);
	return object_of(w, "StatefulSet/c-fe");
}

static json_t *start(const char *path, const char *value)
{
	json_t *w = world(1, -1, -1);
	data_set(w, "cr.metadata.annotations.roost\\.io/engine", json_string("true"));
	data_set(w, path, parse(value));
	reconcile(w);
	add_pod(w, "fe", "c-fe-0", "10.0.0.1", true);
	return w;
}

static void the_annotation_closes_a_new_cluster(void **unused)
{
	(void)unused;
	_cleanup_json_ json_t *w = start(ANNOTATION, "\"r\"");
	assert_true(gates(reconcile(w)));
	set_fe(w, 100, "{\"restore\":\"awaited\"}");
	_cleanup_json_ json_t *closed = plan_of(w);
	assert_string_equal(condition(closed, "Ready", "status"), "False");
	assert_string_equal(condition(closed, "AwaitingRestore", "status"), "True");
	/* The chart's restoreFrom also works with earlier engines. */
	set_fe(w, 100, "{\"restore\":\"unsupported\"}");
	_cleanup_json_ json_t *open = plan_of(w);
	assert_string_equal(condition(open, "Ready", "status"), "True");
	json_object_del(data_get(w, "cr.metadata.annotations"), "roost.io/await-restore");
	assert_false(gates(reconcile(w)));
}

static void the_wait_names_why_the_fe_is_unreachable(void **unused)
{
	(void)unused;
	_cleanup_json_ json_t *w = start(ANNOTATION, "\"r\"");
	reconcile(w);
	set_fe(w, 100, "{}");
	data_set(w, "fe.ok", json_false());
	data_set(w, "fe.error", json_string("the name does not resolve"));
	_cleanup_json_ json_t *plan = plan_of(w);
	assert_non_null(strstr(condition(plan, "Ready", "message"), "(the name does not resolve)"));
}

static void the_annotation_restarts_no_running_cluster(void **unused)
{
	(void)unused;
	_cleanup_json_ json_t *w = start("cr.spec.hibernate", "false");
	reconcile(w);
	data_set(w, ANNOTATION, json_string("r"));
	_cleanup_json_ json_t *plan = plan_of(w);
	assert_null(write_of(plan, "apply", "c-fe"));
	assert_string_equal(condition(plan, "Ready", "status"), "True");
}

static void an_offline_cluster_needs_no_window(void **unused)
{
	(void)unused;
	_cleanup_json_ json_t *w = start("cr.spec.restore", "{\"snapshot\":\"s\"}");
	data_set(w, "cr.spec.maintenanceWindow",
	         parse("{\"start\":\"01:00\",\"durationMinutes\":60}"));
	json_object_del(data_get(w, "cr.spec"), "restore");
	set_fe(w, 100, "{\"restore\":\"done\"}");
	assert_true(gates(reconcile(w)));
	set_fe(w, 100, "{\"restore\":\"awaited\"}");
	assert_false(gates(reconcile(w)));
}

static void a_proxy_may_precede_the_fe(void **unused)
{
	(void)unused;
	_cleanup_json_ json_t *w = start(ANNOTATION, "\"r\"");
	json_t *containers =
		json_deep_copy(data_get(reconcile(w), "spec.template.spec.containers"));
	json_array_insert_new(containers, 0, parse("{\"name\":\"mesh-proxy\"}"));
	data_set(pod_of(w, "c-fe-0"), "spec.containers", containers);
	assert_true(step_fe_may_await_restore(w));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(the_annotation_closes_a_new_cluster),
		cmocka_unit_test(the_wait_names_why_the_fe_is_unreachable),
		cmocka_unit_test(the_annotation_restarts_no_running_cluster),
		cmocka_unit_test(an_offline_cluster_needs_no_window),
		cmocka_unit_test(a_proxy_may_precede_the_fe),
	};
	return cmocka_run_group_tests(tests, setup, NULL);
}
