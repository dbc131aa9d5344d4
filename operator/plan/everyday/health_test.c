/* Faults that leave the pods ready: their conditions, and what they stop. */
#include "operator/plan/testworld.h"

static json_t *backend(int ordinal, bool alive, int tablets)
{
	return json_pack("{s:o, s:i, s:b, s:i}", "host",
	                 json_sprintf("c-be-%d.c-be-search.n.svc", ordinal), "port", 9050, "alive",
	                 alive, "tablets", tablets);
}

/* Three BEs that have been ready for long. The FE has lost the one of this ordinal; -1 is none. */
static json_t *cluster(int lost)
{
	json_t *w = settled(3, 1);
	set_fe(w, 100, "{\"backends\":[],\"replication\":1,\"unhealthy\":0}");
	for (int i = 0; i < 3; i++) {
		autofree char *name = xasprintf("c-be-%d", i);
		json_object_set_new(pod_of(w, name), "seen_ms", json_integer(NOW_MS - 600000));
		json_array_append_new(data_get(w, "fe.backends"), backend(i, i != lost, 5));
	}
	return w;
}

static void remember_status(json_t *w)
{
	_cleanup_json_ json_t *plan = plan_of(w);
	json_object_set(json_object_get(w, "cr"), "status", json_object_get(plan, "status"));
}

static void set_storage(json_t *w, const char *name, const char *state)
{
	data_set(w, "fe.storage", json_pack("[{s:s, s:s}]", "name", name, "state", state));
}

static void the_remedy_names_where_the_keys_are(void **state)
{
	(void)state;
	static const struct {
		const char *volume, *conf, *remedy;
	} cases[] = {
		{ "builtin_storage_volume", "aws_s3_secret_key_file = /s3-new/key", "Secret new," },
		{ "builtin_storage_volume", "aws_s3_secret_key_file = /s3/key", "Secret old," },
		{ "builtin_storage_volume", "", "ServiceAccount" },
		{ "archive", "aws_s3_secret_key_file = /s3/key", "ALTER STORAGE VOLUME" },
	};
	for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
		_cleanup_json_ json_t *w = cluster(-1);
		data_set(w, "conf.fe", json_string(cases[i].conf));
		data_set(w, "cr.spec.starRocksFeSpec.secrets",
		         parse("[{\"name\":\"old\",\"mountPath\":\"/s3\"},"
		               "{\"name\":\"new\",\"mountPath\":\"/s3-new/\"}]"));
		set_storage(w, cases[i].volume, "REFUSED");
		_cleanup_json_ json_t *plan = plan_of(w);
		assert_string_equal(data_text(plan, "status.summary.reason"), "CredentialsRefused");
		assert_non_null(strstr(condition(plan, "Ready", "message"), cases[i].remedy));
	}
}

static void a_fault_stays_until_it_is_known_to_be_over(void **state)
{
	(void)state;
	_cleanup_json_ json_t *w = cluster(-1);
	set_storage(w, "v", "UNREACHABLE");
	data_set(w, "backup", parse("{\"message\":\"m\"}"));
	remember_status(w);
	set_storage(w, "v", "UNKNOWN");
	data_set(w, "backup", parse("{\"unknown\":true}"));
	_cleanup_json_ json_t *unknown = plan_of(w);
	assert_string_equal(condition(unknown, "Degraded", "reason"), "BucketUnreachable");
	assert_string_equal(condition(unknown, "BackupFailing", "reason"), "BackupFailed");
	/* The engine was rolled back to one without the probe. */
	json_object_del(json_object_get(w, "fe"), "storage");
	json_object_del(w, "backup");
	_cleanup_json_ json_t *over = plan_of(w);
	assert_string_equal(data_text(over, "status.summary.reason"), "Running");
}

static void begin_rollout(json_t *w, int updated)
{
	data_set(w, "cr.spec.starRocksBeSpec.podLabels.edition", json_string("2"));
	_cleanup_json_ json_t *plan = plan_of(w);
	accept_plan(w, plan);
	settle_set(w, "StatefulSet/c-be", 3);
	data_set(object_of(w, "StatefulSet/c-be"), "status.updateRevision", json_string("new"));
	for (int i = 0; i < 3; i++) {
		autofree char *name = xasprintf("c-be-%d", i);
		data_set(pod_of(w, name), "metadata.labels.controller-revision-hash",
		         json_string(i == updated ? "new" : "old"));
	}
}

static void a_rollout_restarts_only_the_lost_backend(void **state)
{
	(void)state;
	static const struct {
		int lost, updated, lost_for_s;
		const char *restarted;
	} cases[] = { { 1, -1, 40, "c-be-1" },
		      { 1, 2, 40, "c-be-1" },
		      { 1, -1, 5, "" },
		      { 1, 1, 40, "" },
		      { -1, -1, 40, "" } };
	for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
		_cleanup_json_ json_t *w = cluster(cases[i].lost);
		data_set(w, "fe.unhealthy", json_integer(5));
		begin_rollout(w, cases[i].updated);
		data_set(w, "now_ms",
		         json_integer(NOW_MS - (json_int_t)1000 * cases[i].lost_for_s));
		remember_status(w);
		data_set(w, "now_ms", json_integer(NOW_MS));
		_cleanup_json_ json_t *plan = plan_of(w);
		assert_string_equal(data_text(write_like(plan, "delete", "Pod", NULL), "name"),
		                    cases[i].restarted);
		assert_string_equal(condition(plan, "BackendLost", "reason"),
		                    cases[i].lost < 0 ? "" : "NotAlive");
	}
}

static void unhealthy_tablets_stop_the_scale_in_of_other_backends(void **state)
{
	(void)state;
	for (int lost = 1; lost <= 2; lost++) {
		_cleanup_json_ json_t *w = cluster(lost);
		data_set(w, "fe.under_replicated", json_integer(5));
		data_set(w, "cr.spec.starRocksBeSpec.replicas", json_integer(2));
		_cleanup_json_ json_t *plan = plan_of(w);
		assert_string_equal(data_text(plan, "intents.0.do"),
		                    lost == 2 ? "decommission" : "");
	}
}

static void a_backend_without_a_pod_is_dropped_only_when_empty(void **state)
{
	(void)state;
	static const struct {
		const char *host;
		bool decommissioned;
		int tablets;
		const char *intent, *reason;
	} cases[] = {
		{ "c-be-3.c-be-search.n.svc", false, 5, "decommission", "NotAlive" },
		{ "c-be-3.c-be-search.n.svc", true, 5, "", "NotAlive" },
		{ "c-be-3.c-be-search.n.svc", true, 0, "drop_backend", "NotAlive" },
		{ "c-be-3.c-be-search.other.svc", false, 0, "", "" },
		{ "10.0.0.9", false, 0, "", "" },
	};
	for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
		_cleanup_json_ json_t *w = cluster(-1);
		json_t *row = backend(3, false, cases[i].tablets);
		json_object_set_new(row, "host", json_string(cases[i].host));
		json_object_set_new(row, "decommissioned", json_boolean(cases[i].decommissioned));
		json_array_append_new(data_get(w, "fe.backends"), row);
		_cleanup_json_ json_t *plan = plan_of(w);
		assert_string_equal(data_text(plan, "intents.0.do"), cases[i].intent);
		assert_string_equal(condition(plan, "BackendLost", "reason"), cases[i].reason);
	}
}

static int64_t planned_backends(json_t *w)
{
	_cleanup_json_ json_t *plan = plan_of(w);
	const json_t *write = write_like(plan, "apply", "StatefulSet", "c-be");
	return write ? data_get_int(write, "object.spec.replicas", -1)
	             : data_get_int(w, "objects.StatefulSet/c-be.spec.replicas", -1);
}

static void a_dropped_backend_restarts_when_the_count_rises_again(void **state)
{
	(void)state;
	_cleanup_json_ json_t *w = cluster(-1);
	data_set(w, "cr.spec.starRocksBeSpec.replicas", json_integer(2));
	remember_status(w);

	data_set(w, "cr.spec.starRocksBeSpec.replicas", json_integer(3));
	json_array_remove(data_get(w, "fe.backends"), 2);
	assert_int_equal(planned_backends(w), 2);
	remember_status(w);
	data_set(w, "objects.StatefulSet/c-be.spec.replicas", json_integer(2));
	assert_int_equal(planned_backends(w), 2);
	data_set(pod_of(w, "c-be-2"), "metadata.deletionTimestamp",
	         json_string("2020-01-01T00:00:00Z"));
	assert_int_equal(planned_backends(w), 3);
}

static void a_rising_count_waits_until_the_decommission_is_cancelled(void **state)
{
	(void)state;
	_cleanup_json_ json_t *w = cluster(-1);
	data_set(w, "cr.spec.starRocksBeSpec.replicas", json_integer(2));
	json_t *leaving = json_array_get(data_get(w, "fe.backends"), 2);
	json_object_set_new(leaving, "decommissioned", json_true());
	remember_status(w);

	data_set(w, "cr.spec.starRocksBeSpec.replicas", json_integer(5));
	_cleanup_json_ json_t *plan = plan_of(w);
	assert_string_equal(data_text(plan, "intents.0.do"), "cancel_decommission");
	assert_int_equal(planned_backends(w), 3);
	json_object_set_new(leaving, "decommissioned", json_false());
	assert_int_equal(planned_backends(w), 5);
}

static void a_hibernated_backend_is_not_lost(void **state)
{
	(void)state;
	_cleanup_json_ json_t *w = cluster(2);
	/* The count was lowered during the hibernation, and the FE has returned first. */
	data_set(w, "cr.spec.starRocksBeSpec.replicas", json_integer(2));
	data_set(w, "cr.status",
	         parse("{\"starRocksBeStatus\":{\"hibernatedReplicas\":3},"
	               "\"conditions\":[{\"type\":\"Hibernated\",\"status\":\"True\"}]}"));
	data_set(w, "objects.StatefulSet/c-be.spec.replicas", json_integer(0));
	while (json_array_size(data_get(w, "pods")) > 1)
		json_array_remove(data_get(w, "pods"), 1);
	_cleanup_json_ json_t *plan = plan_of(w);
	assert_string_equal(condition(plan, "BackendLost", "reason"), "");
	assert_int_equal(planned_backends(w), 3);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(the_remedy_names_where_the_keys_are),
		cmocka_unit_test(a_fault_stays_until_it_is_known_to_be_over),
		cmocka_unit_test(a_rollout_restarts_only_the_lost_backend),
		cmocka_unit_test(unhealthy_tablets_stop_the_scale_in_of_other_backends),
		cmocka_unit_test(a_backend_without_a_pod_is_dropped_only_when_empty),
		cmocka_unit_test(a_dropped_backend_restarts_when_the_count_rises_again),
		cmocka_unit_test(a_rising_count_waits_until_the_decommission_is_cancelled),
		cmocka_unit_test(a_hibernated_backend_is_not_lost),
	};
	return cmocka_run_group_tests(tests, setup, NULL);
}
