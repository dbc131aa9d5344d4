/* Data is on a claim, or no pod is created or restarted. */
#include "operator/plan/testworld.h"

#define STORAGE "/opt/starrocks/be/storage"
#define CLAIM(name, path) \
	"{\"name\":\"" name "\",\"mountPath\":\"" path "\",\"storageSize\":\"1Gi\"}"
#define EMPTY_DIR \
	"[{\"name\":\"be-data\",\"mountPath\":\"" STORAGE "\",\"storageClassName\":\"emptyDir\"}]"
#define SPREAD "object.spec.template.spec.affinity.podAntiAffinity"

static void a_new_set_has_claims_or_is_refused(void **state)
{
	(void)state;
	static const struct {
		const char *volumes, *conf;
		size_t claims;
		const char *refused; /* the path in the message */
	} cases[] = {
		{ "[]", "", 1, NULL },
		{ "[]", "storage_root_path = ${STARROCKS_HOME}/storage/a,medium:ssd;", 1, NULL },
		{ "[" CLAIM("be-data", STORAGE "/") "]", "", 1, NULL },
		{ "[" CLAIM("tables", "/data") "]", "", 2, NULL },
		{ "[" CLAIM("home", "/opt/starrocks/be") "]", "", 2, NULL },
		{ "[" CLAIM("tables", STORAGE "0") "]", "", 2, NULL },
		{ "[" CLAIM("tables", "/data") "]", "storage_root_path = ${DISK}/t", 1, NULL },
		{ "[" CLAIM("tables", "/data") "]", "STORAGE_ROOT_PATH = /data", 2, NULL },
		{ "[{\"name\":\"be-data\",\"mountPath\":\"/x\",\"storageSize\":\"0Gi\"}]", "", 1,
		  NULL },
		{ EMPTY_DIR, "", 0, NULL },
		{ "[" CLAIM("be-data", "/data") "]", "", 0, STORAGE },
		{ "[" CLAIM("d", "/data") "]", "storage_root_path = /data; /data1", 0, "/data1" },
		{ "[" CLAIM("d", "/data") "]", "storage_root_path = /data/../t", 0, "/data/../t" },
		{ "[" CLAIM("d", "/data") "]", "storage_root_path = data", 0, "path data " },
		{ "[]", "storage_root_path = ${UNKNOWN}/t", 0, "${UNKNOWN}/t" },
		{ "[]", "storage_root_path = ${STARROCKS_HOME}/log/t", 0, "/be/log/t" },
	};
	for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
		_cleanup_json_ json_t *w = world(1, 1, -1);
		data_set(w, "cr.spec.starRocksBeSpec.storageVolumes", parse(cases[i].volumes));
		data_set(w, "cr.spec.starRocksBeSpec.beEnvVars",
		         parse("[{\"name\":\"DISK\",\"value\":\"/data\"}]"));
		data_set(w, "conf.be", json_string(cases[i].conf));
		_cleanup_json_ json_t *plan = plan_of(w);
		const json_t *set = write_like(plan, "apply", "StatefulSet", "c-be");
		const char *message = condition(plan, "Degraded", "message");
		size_t claims = json_array_size(data_get(set, "object.spec.volumeClaimTemplates"));
		if (claims != cases[i].claims || !set == !cases[i].refused ||
		    (cases[i].refused && !strstr(message, cases[i].refused)))
			fail_msg("case %zu: %zu claims; %s", i, claims, message);
	}
}

/* The BEs of a manifest without volumes, as upstream's operator or an earlier version created them. */
static json_t *without_claims(void)
{
	json_t *w = settled(2, 0);
	json_t *set = object_of(w, "StatefulSet/c-be");
	json_object_del(data_get(set, "spec"), "volumeClaimTemplates");
	json_object_del(data_get(set, "metadata"), "annotations");
	json_object_del(data_get(set, "spec.template.spec"), "affinity");
	json_array_set_new(data_get(set, "spec.template.spec.volumes"), 0,
	                   parse("{\"name\":\"be-data\",\"emptyDir\":{}}"));
	json_object_clear(json_object_get(w, "applied"));
	return w;
}

static void an_existing_set_keeps_its_template(void **state)
{
	(void)state;
	_cleanup_json_ json_t *w = without_claims();
	_cleanup_json_ json_t *plan = plan_of(w);
	const json_t *set = write_like(plan, "apply", "StatefulSet", "c-be");
	assert_true(json_equal(data_get(set, "object.spec.template"),
	                       data_get(object_of(w, "StatefulSet/c-be"), "spec.template")));
	assert_string_equal(condition(plan, "Degraded", "status"), "False");
	assert_non_null(strstr(condition(plan, "EphemeralData", "message"), STORAGE));
}

static void a_restart_waits_until_the_loss_is_accepted(void **state)
{
	(void)state;
	_cleanup_json_ json_t *w = without_claims();
	data_set(w, "cr.spec.starRocksBeSpec.image", json_string("j"));
	data_set(w, "cr.spec.starRocksBeSpec.replicas", json_integer(3));
	_cleanup_json_ json_t *held = plan_of(w);
	assert_null(write_like(held, "apply", "StatefulSet", "c-be"));
	assert_non_null(write_of(held, "scale", "c-be"));
	assert_string_equal(condition(held, "Degraded", "reason"), "RestartWouldLoseData");
	data_set(w, "cr.spec.starRocksBeSpec.storageVolumes", parse(EMPTY_DIR));
	_cleanup_json_ json_t *accepted = plan_of(w);
	assert_non_null(data_get(write_like(accepted, "apply", "StatefulSet", "c-be"), SPREAD));
	assert_string_equal(condition(accepted, "EphemeralData", "status"), "");
}

static void a_removed_field_is_a_restart_too(void **state)
{
	(void)state;
	_cleanup_json_ json_t *w = without_claims();
	json_t *set = object_of(w, "StatefulSet/c-be");
	data_set(set, "spec.template.spec.nodeSelector", parse("{\"a\":\"b\"}"));
	data_set(set, "metadata.annotations.roost\\.io/made",
	         json_string("0000000000000000.0000000000000000"));
	_cleanup_json_ json_t *plan = plan_of(w);
	assert_null(write_like(plan, "apply", "StatefulSet", "c-be"));
}

static void hibernation_keeps_such_pods(void **state)
{
	(void)state;
	_cleanup_json_ json_t *w = without_claims();
	data_set(w, "cr.spec.hibernate", json_true());
	data_set(w, "cr.status.starRocksBeStatus.hibernatedReplicas", json_integer(2));
	_cleanup_json_ json_t *plan = plan_of(w);
	const json_t *set = write_like(plan, "apply", "StatefulSet", "c-be");
	assert_int_equal(data_get_int(set, "object.spec.replicas", 0), 2);
	assert_string_equal(condition(plan, "Degraded", "reason"), "RestartWouldLoseData");
}

static void a_set_around_such_pods_replaces_none(void **state)
{
	(void)state;
	_cleanup_json_ json_t *w = without_claims();
	json_object_set(pod_of(w, "c-be-0"), "spec",
	                data_get(object_of(w, "StatefulSet/c-be"), "spec.template.spec"));
	json_object_del(json_object_get(w, "objects"), "StatefulSet/c-be");
	_cleanup_json_ json_t *plan = plan_of(w);
	const json_t *set = write_like(plan, "apply", "StatefulSet", "c-be");
	assert_null(data_get(set, "object.spec.volumeClaimTemplates"));
	assert_null(data_get(set, SPREAD));
	assert_true(data_is(set, "object.spec.updateStrategy.type", "OnDelete"));
}

static void new_pods_spread_unless_the_manifest_places_them(void **state)
{
	(void)state;
	_cleanup_json_ json_t *w = world(1, 1, -1);
	data_set(w, "cr.spec.starRocksFeSpec.affinity", parse("{\"nodeAffinity\":{}}"));
	data_set(w, "cr.spec.starRocksBeSpec.topologySpreadConstraints",
	         parse("[{\"maxSkew\":1}]"));
	_cleanup_json_ json_t *plan = plan_of(w);
	const json_t *fe = write_like(plan, "apply", "StatefulSet", "c-fe");
	assert_non_null(data_get(fe, SPREAD));
	assert_non_null(data_get(fe, "object.spec.template.spec.affinity.nodeAffinity"));
	assert_null(data_get(write_like(plan, "apply", "StatefulSet", "c-be"), SPREAD));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_new_set_has_claims_or_is_refused),
		cmocka_unit_test(an_existing_set_keeps_its_template),
		cmocka_unit_test(a_restart_waits_until_the_loss_is_accepted),
		cmocka_unit_test(a_removed_field_is_a_restart_too),
		cmocka_unit_test(hibernation_keeps_such_pods),
		cmocka_unit_test(a_set_around_such_pods_replaces_none),
		cmocka_unit_test(new_pods_spread_unless_the_manifest_places_them),
	};
	return cmocka_run_group_tests(tests, setup, NULL);
}
