/* Tier: not in make test-quick. */
/* Upgrades, and volumes that grow. */
#include <errno.h>

#include "operator/plan/testworld.h"
#include "operator/plan/step_priv.h"

static void tags_are_versions(void **state)
{
	(void)state;
	static const struct {
		const char *a, *b;
		int cmp;
	} cases[] = {
		{ "starrocks/fe-ubuntu:3.3.2", "starrocks/fe-ubuntu:3.4.0", -1 },
		{ "r:5000/fe:3.10.0", "r:5000/fe:3.9.9", 1 },
		{ "fe:v3.2.1", "fe:3.2.1", 0 },
		{ "fe:3.5.0-rc01", "fe:3.5.1", -1 },
		{ "fe:3.5-latest", "fe:3.4.9", 1 },
		{ "fe:latest", "fe:3.4.9", 0 },
		{ "fe", "fe:3.4.9", 0 },
		{ "fe@sha256:00", "fe:3.4.9", 0 },
		{ "r:5000/fe", "fe:1.0.0", 0 },
	};
	for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
		int cmp = step_version_cmp(cases[i].a, cases[i].b);
		if (cmp != cases[i].cmp)
			fail_msg("%s and %s: %d", cases[i].a, cases[i].b, cmp);
	}
}

static void images(json_t *w, const char *fe, const char *be, const char *cn)
{
	data_set(w, "cr.spec.starRocksFeSpec.image", json_string(fe));
	data_set(w, "cr.spec.starRocksBeSpec.image", json_string(be));
	data_set(w, "cr.spec.starRocksCnSpec.image", json_string(cn));
}

/* A cluster at rest with all images at 3.3.1, then wanted as said. */
static json_t *at_version(int be, int cn, const char *want)
{
	json_t *w = settled(be, cn);
	images(w, "i:3.3.1", "i:3.3.1", "i:3.3.1");
	json_object_clear(json_object_get(w, "objects"));
	json_object_clear(json_object_get(w, "applied"));
	_cleanup_json_ json_t *plan = plan_of(w);
	accept_plan(w, plan);
	json_t *sets[] = { object_of(w, "StatefulSet/c-fe"), object_of(w, "StatefulSet/c-be"),
		           object_of(w, "Deployment/c-cn") };
	const int n[] = { 1, be, cn };
	for (int i = 0; i < 3; i++)
		json_object_set_new(sets[i], "status",
		                    json_pack("{s:i,s:i,s:i,s:i,s:i,s:s}", "observedGeneration", 1,
		                              "replicas", n[i], "updatedReplicas", n[i],
		                              "readyReplicas", n[i], "availableReplicas", n[i],
		                              "updateRevision", "r1"));
	size_t k;
	json_t *pod;
	json_array_foreach(json_object_get(w, "pods"), k, pod)
		data_set(pod, "metadata.labels.controller-revision-hash", json_string("r1"));
	images(w, want, want, want);
	return w;
}

/* The roles that get another image by the plan. */
static const char *changed(const json_t *w, const json_t *plan)
{
	static const char *const keys[] = { "StatefulSet/c-fe", "StatefulSet/c-be",
		                            "Deployment/c-cn" };
	static const char *const names[] = { "none", "fe",   "be",   "many",
		                             "cn",   "many", "many", "many" };
	const char *image = "spec.template.spec.containers.0.image";
	int got = 0;
	for (int i = 0; i < 3; i++) {
		const json_t *x = write_of(plan, "apply", strchr(keys[i], '/') + 1);
		const char *now = data_get_str(object_of(w, keys[i]), image);
		const char *then = data_get_str(json_object_get(x, "object"), image);
		if (then && strcmp(now, then) != 0)
			got |= 1 << i;
	}
	return names[got];
}

static void live_image(json_t *w, const char *key, const char *image)
{
	json_t *c = data_get(object_of(w, key), "spec.template.spec.containers.0");
	json_object_set_new(c, "image", json_string(image));
}

static void roles_change_in_order(void **state)
{
	(void)state;
	static const struct {
		const char *want, *fe, *be, *cn; /* live images */
		int cn_available, be_ready;
		const char *changed;
	} cases[] = {
		{ "i:3.4.0", "i:3.3.1", "i:3.3.1", "i:3.3.1", 2, 2, "be" },
		{ "i:3.4.0", "i:3.3.1", "i:3.4.0", "i:3.3.1", 2, 2, "cn" },
		/* A backend of the new version does not become ready: halt. */
		{ "i:3.4.0", "i:3.3.1", "i:3.4.0", "i:3.3.1", 2, 1, "none" },
		{ "i:3.4.0", "i:3.3.1", "i:3.4.0", "i:3.4.0", 1, 2, "none" },
		{ "i:3.4.0", "i:3.3.1", "i:3.4.0", "i:3.4.0", 2, 2, "fe" },
		/* Down again: the other way round. */
		{ "i:3.2.9", "i:3.3.1", "i:3.3.1", "i:3.3.1", 2, 2, "fe" },
		{ "i:3.2.9", "i:3.2.9", "i:3.3.1", "i:3.3.1", 2, 2, "cn" },
		{ "i:3.2.9", "i:3.2.9", "i:3.3.1", "i:3.2.9", 2, 2, "be" },
		/* Tags that are no versions: as for an upgrade. */
		{ "i:new", "i:3.3.1", "i:3.3.1", "i:3.3.1", 2, 2, "be" },
		/* Unless their feature levels are known. */
		{ "i:after", "i:before", "i:before", "i:before", 2, 2, "be" },
		{ "i:before", "i:after", "i:after", "i:after", 2, 2, "fe" },
		{ "i:before", "i:new", "i:new", "i:new", 2, 2, "fe" },
	};
	for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
		_cleanup_json_ json_t *w = at_version(2, 2, cases[i].want);
		data_set(w, "cr.status.featureLevel.images",
		         json_pack("[{s:s, s:i}, {s:s, s:i}]", "image", "i:before", "supported", 12,
		                   "image", "i:after", "supported", 13));
		live_image(w, "StatefulSet/c-fe", cases[i].fe);
		live_image(w, "StatefulSet/c-be", cases[i].be);
		live_image(w, "Deployment/c-cn", cases[i].cn);
		/* As after a restart: nothing is known of what was applied. */
		json_object_clear(json_object_get(w, "applied"));
		json_t *sets[] = { object_of(w, "StatefulSet/c-fe"),
			           object_of(w, "StatefulSet/c-be"),
			           object_of(w, "Deployment/c-cn") };
		for (int k = 0; k < 3; k++)
			json_object_set_new(sets[k], "status",
			                    json_pack("{s:i,s:i,s:i,s:i}", "observedGeneration", 1,
			                              "updatedReplicas", 2, "availableReplicas",
			                              k == 2 ? cases[i].cn_available : 2,
			                              "readyReplicas", 2));
		if (cases[i].be_ready < 2)
			data_set(pod_of(w, "c-be-1"), "status.conditions", json_array());
		_cleanup_json_ json_t *plan = plan_of(w);
		if (strcmp(changed(w, plan), cases[i].changed) != 0)
			fail_msg("case %zu: %s", i, changed(w, plan));
	}
}

static void what_waits_may_still_scale(void **state)
{
	(void)state;
	_cleanup_json_ json_t *w = at_version(2, 2, "i:3.4.0");
	data_set(w, "cr.spec.starRocksCnSpec.replicas", json_integer(4));
	_cleanup_json_ json_t *plan = plan_of(w);
	assert_null(write_of(plan, "apply", "c-cn"));
	assert_int_equal(data_get_int(write_of(plan, "scale", "c-cn"), "replicas", 0), 4);
}

static void an_edit_that_is_no_image_waits_for_nobody(void **state)
{
	(void)state;
	_cleanup_json_ json_t *w = at_version(2, 2, "i:3.3.1");
	data_set(w, "cr.spec.starRocksFeSpec.limits", parse("{\"memory\":\"9Gi\"}"));
	data_set(w, "cr.spec.starRocksBeSpec.image", json_string("i:3.3.2"));
	_cleanup_json_ json_t *plan = plan_of(w);
	assert_non_null(write_of(plan, "apply", "c-fe"));
	assert_non_null(write_of(plan, "apply", "c-be"));
}

/* ---- one pod after the other ---- */
/* Backends in the middle of a change: pods below `old` have the old template. */
static json_t *changing(int be, int old)
{
	json_t *w = at_version(be, 1, "i:3.4.0");
	_cleanup_json_ json_t *plan = plan_of(w);
	accept_plan(w, plan);
	json_t *set = object_of(w, "StatefulSet/c-be");
	assert_string_equal(data_get_str(set, "spec.updateStrategy.type"), "OnDelete");
	json_object_set_new(set, "status",
	                    json_pack("{s:i,s:i,s:i,s:i,s:s}", "observedGeneration", 1, "replicas",
	                              be, "updatedReplicas", be - old, "readyReplicas", be,
	                              "updateRevision", "r2"));
	for (int i = 0; i < be; i++) {
		autofree char *name = xasprintf("c-be-%d", i);
		data_set(pod_of(w, name), "metadata.labels.controller-revision-hash",
		         json_string(i < old ? "r1" : "r2"));
	}
	return w;
}

#define ROW(n, alive) "{\"host\":\"c-be-" n ".x\",\"port\":9050,\"alive\":" alive ",\"tablets\":5}"

static void the_next_backend_waits_for_its_tablets(void **state)
{
	(void)state;
	static const struct {
		const char *fe; /* NULL: no answer */
		int old;
		bool last_ready;
		const char *victim, *reason;
	} cases[] = {
		{ NULL, 3, true, NULL, "AsExpected" },
		{ "{\"backends\":[" ROW("0", "true") "," ROW("1", "true") "," ROW("2", "true") "]}",
		  3, true, NULL, "AsExpected" },
		{ "{\"unhealthy\":3,\"backends\":[" ROW("0", "true") "," ROW("1", "true") "," ROW(
			  "2", "true") "]}",
		  3, true, NULL, "AsExpected" },
		{ "{\"unhealthy\":0,\"backends\":[" ROW("0", "true") "," ROW("1", "false") "," ROW(
			  "2", "true") "]}",
		  3, true, NULL, "AsExpected" },
		{ "{\"unhealthy\":0,\"backends\":[" ROW("0", "true") "," ROW("1", "true") "," ROW(
			  "2", "true") "]}",
		  3, true, "c-be-2", "AsExpected" },
		{ "{\"unhealthy\":0,\"backends\":[" ROW("0", "true") "," ROW("1", "true") "," ROW(
			  "2", "true") "]}",
		  2, true, "c-be-1", "AsExpected" },
		/* The one with the new template is not ready: the others keep the old one. */
		{ "{\"unhealthy\":0,\"backends\":[" ROW("0", "true") "," ROW("1", "true") "," ROW(
			  "2", "true") "]}",
		  2, false, NULL, "AsExpected" },
		{ "{\"health_error\":\"denied\",\"backends\":[" ROW("0", "true") "," ROW(
			  "1", "true") "," ROW("2", "true") "]}",
		  2, true, NULL, "UpgradeHalted" },
	};
	for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
		_cleanup_json_ json_t *w = changing(3, cases[i].old);
		if (cases[i].fe)
			set_fe(w, 100, cases[i].fe);
		if (!cases[i].last_ready)
			data_set(pod_of(w, "c-be-2"), "status.conditions", json_array());
		_cleanup_json_ json_t *plan = plan_of(w);
		const char *victim = NULL;
		for (int k = 0; k < 3; k++) {
			autofree char *name = xasprintf("c-be-%d", k);
			const json_t *x = write_of(plan, "delete", name);
			victim = x ? data_get_str(x, "name") : victim;
		}
		if ((victim != NULL) != (cases[i].victim != NULL) ||
		    (victim && strcmp(victim, cases[i].victim) != 0) ||
		    strcmp(condition(plan, "Degraded", "reason"), cases[i].reason) != 0)
			fail_msg("case %zu: %s, %s", i, victim ? victim : "nobody",
			         condition(plan, "Degraded", "reason"));
	}
}

/* An answer from before the last pod became ready says nothing about it. */
static void an_old_answer_restarts_nobody(void **state)
{
	(void)state;
	_cleanup_json_ json_t *w = changing(2, 1);
	char at[CLOCK_RFC3339_MAX];
	clock_rfc3339(NOW_MS - 50, at);
	data_set(json_array_get(data_get(pod_of(w, "c-be-1"), "status.conditions"), 0),
	         "lastTransitionTime", json_string(at));
	set_fe(w, 100,
	       "{\"unhealthy\":0,\"backends\":[" ROW("0", "true") "," ROW("1", "true") "]}");
	_cleanup_json_ json_t *plan = plan_of(w);
	assert_null(write_of(plan, "delete", "c-be-0"));
}

static void at_rest_the_strategy_is_upstreams(void **state)
{
	(void)state;
	_cleanup_json_ json_t *w = changing(3, 0);
	_cleanup_json_ json_t *plan = plan_of(w);
	assert_string_equal(
		data_get_str(write_of(plan, "apply", "c-be"), "object.spec.updateStrategy.type"),
		"RollingUpdate");
}

#define FE(n, role, alive)                                                        \
	"{\"host\":\"c-fe-" n ".x\",\"port\":9010,\"join\":true,\"role\":\"" role \
	"\",\"alive\":" alive "}"

static void the_leader_is_last(void **state)
{
	(void)state;
	static const struct {
		const char *rows, *revisions, *victim;
	} cases[] = {
		{ FE("0", "FOLLOWER", "true") "," FE("1", "FOLLOWER", "true") "," FE("2", "LEADER",
		                                                                     "true"),
		  "111", "c-fe-1" },
		{ FE("0", "FOLLOWER", "true") "," FE("1", "FOLLOWER", "true") "," FE("2", "LEADER",
		                                                                     "true"),
		  "121", "c-fe-0" },
		{ FE("0", "FOLLOWER", "true") "," FE("1", "FOLLOWER", "true") "," FE("2", "LEADER",
		                                                                     "true"),
		  "221", "c-fe-2" },
		{ FE("0", "FOLLOWER", "true") "," FE("1", "FOLLOWER", "false") "," FE("2", "LEADER",
		                                                                      "true"),
		  "111", NULL },
		/* One of them has not joined yet. */
		{ FE("0", "FOLLOWER", "true") "," FE("2", "LEADER", "true"), "111", NULL },
		{ FE("0", "FOLLOWER", "true") "," FE("1", "FOLLOWER",
		                                     "true") "," FE("2", "FOLLOWER", "true"),
		  "111", NULL },
	};
	for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
		_cleanup_json_ json_t *w = at_version(1, 1, "i:3.3.1");
		json_t *set = object_of(w, "StatefulSet/c-fe");
		autofree char *fe =
			xasprintf("{\"leader_stays\":\"no\",\"frontends\":[%s]}", cases[i].rows);
		data_set(w, "cr.spec.starRocksFeSpec.replicas", json_integer(3));
		data_set(w, "cr.spec.starRocksFeSpec.image", json_string("i:3.3.9"));
		data_set(set, "spec.replicas", json_integer(3));
		add_pod(w, "fe", "c-fe-1", "10.0.0.2", true);
		add_pod(w, "fe", "c-fe-2", "10.0.0.3", true);
		_cleanup_json_ json_t *plan = plan_of(w);
		accept_plan(w, plan);
		set = object_of(w, "StatefulSet/c-fe");
		json_object_set_new(
			set, "status",
			json_pack("{s:i,s:s}", "observedGeneration", 1, "updateRevision", "r2"));
		for (int k = 0; k < 3; k++) {
			autofree char *name = xasprintf("c-fe-%d", k);
			data_set(pod_of(w, name), "metadata.labels.controller-revision-hash",
			         json_sprintf("r%c", cases[i].revisions[k]));
		}
		set_fe(w, 100, fe);
		_cleanup_json_ json_t *next = plan_of(w);
		const char *victim = NULL;
		for (int k = 0; k < 3; k++) {
			autofree char *name = xasprintf("c-fe-%d", k);
			const json_t *x = write_of(next, "delete", name);
			victim = x ? data_get_str(x, "name") : victim;
		}
		if (cases[i].victim ? !victim || strcmp(victim, cases[i].victim) != 0
		                    : victim != NULL)
			fail_msg("case %zu: %s", i, victim ? victim : "nobody");
	}
}

/* ---- volumes ---- */
static void volume(json_t *w, const char *size)
{
	data_set(w, "cr.spec.starRocksBeSpec.storageVolumes",
	         json_pack("[{s:s, s:s, s:s}]", "name", "be-data", "mountPath",
	                   "/opt/starrocks/be/storage", "storageSize", size));
}

/* A set that was made with it. */
static void with_volume(json_t *w)
{
	json_object_del(json_object_get(w, "objects"), "StatefulSet/c-be");
	volume(w, "10Gi");
	_cleanup_json_ json_t *first = plan_of(w);
	accept_plan(w, first);
}

static void volumes_grow_and_never_shrink(void **state)
{
	(void)state;
	static const struct {
		const char *to;
		int grown;
		bool orphan;
		const char *reason;
	} cases[] = {
		{ "10Gi", 0, false, "AsExpected" },
		{ "10240Mi", 0, false, "AsExpected" },
		{ "20Gi", 2, true, "AsExpected" },
		{ "5Gi", 0, false, "VolumeShrinkRefused" },
	};
	for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
		_cleanup_json_ json_t *w = settled(2, 0);
		with_volume(w);
		settle_set(w, "StatefulSet/c-be", 2);
		data_set(object_of(w, "StatefulSet/c-be"), "spec.updateStrategy.type",
		         json_string("RollingUpdate"));
		volume(w, cases[i].to);
		_cleanup_json_ json_t *plan = plan_of(w);
		const json_t *claim = write_of(plan, "grow", "be-data-c-be-1");
		const json_t *orphan = write_of(plan, "orphan", "c-be");
		int grown = (claim != NULL) + (write_of(plan, "grow", "be-data-c-be-0") != NULL);
		if (grown != cases[i].grown || (orphan != NULL) != cases[i].orphan ||
		    strcmp(condition(plan, "Degraded", "reason"), cases[i].reason) != 0)
			fail_msg("case %zu: %d, %s", i, grown,
			         condition(plan, "Degraded", "reason"));
		if (claim)
			assert_string_equal(data_get_str(claim, "size"), cases[i].to);
	}
}

#define DATA(more)                                                 \
	"{\"name\":\"be-data\",\"mountPath\":\"/opt/starrocks/be/" \
	"storage\",\"storageSize\":\"10Gi\"" more "}"
#define LOG(more) "{\"name\":\"be-log\",\"mountPath\":\"/l\"" more "}"

/* The server would refuse all of it, in words of its own. The image of the same edit goes on, and pods keep what they mount. */
static void what_cannot_be_done_is_named_and_the_rest_is_done(void **state)
{
	(void)state;
	static const struct {
		const char *field, *value, *reason, *says;
	} cases[] = {
		{ "storageVolumes", "[" DATA("") "," LOG(",\"storageSize\":\"1Gi\"") "]",
		  "FixedField",
		  "starRocksBeSpec.storageVolumes: nodes that exist cannot get the volume be-log" },
		{ "storageVolumes", "[]", "FixedField", "the volume be-data cannot be taken" },
		{ "storageVolumes", "[" DATA(",\"storageClassName\":\"emptyDir\"") "]",
		  "FixedField", "the volume be-data cannot be taken" },
		{ "storageVolumes", "[" DATA(",\"storageClassName\":\"fast\"") "]", "FixedField",
		  "storageClassName (none) and cannot get fast" },
		{ "storageVolumes",
		  "[{\"name\":\"be-data\",\"mountPath\":\"/opt/starrocks/be/"
		  "storage\",\"storageSize\":\"5Gi\"}]",
		  "VolumeShrinkRefused", "has 10Gi and cannot shrink to 5Gi" },
		{ "storageVolumes",
		  "[{\"name\":\"be-data\",\"mountPath\":\"/opt/starrocks/be/"
		  "storage\",\"storageSize\":\"30Gi\"}]",
		  "VolumeGrowthRefused",
		  "has 10Gi and cannot grow to 30Gi; put the old size back" },
		{ "podManagementPolicy", "\"OrderedReady\"", "FixedField",
		  "starRocksBeSpec.podManagementPolicy is Parallel and cannot become "
		  "OrderedReady" },
		{ "minReadySeconds", "3", "AsExpected", "" },
	};
	for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
		_cleanup_json_ json_t *w = settled(2, 0);
		with_volume(w);
		settle_set(w, "StatefulSet/c-be", 2);
		_cleanup_json_ json_t *before = json_deep_copy(object_of(w, "StatefulSet/c-be"));
		autofree char *path = xasprintf("cr.spec.starRocksBeSpec.%s", cases[i].field);
		json_t *value = json_loads(cases[i].value, JSON_DECODE_ANY, NULL);
		assert_non_null(value);
		data_set(w, path, value);
		data_set(w, "ungrown",
		         parse("{\"c-be/be-data\":{\"size\":\"30Gi\",\"why\":\"no\"}}"));
		data_set(w, "cr.spec.starRocksBeSpec.replicas", json_integer(3));
		data_set(w, "cr.spec.starRocksBeSpec.image", json_string("j"));
		_cleanup_json_ json_t *plan = plan_of(w);
		const json_t *set = json_object_get(write_of(plan, "apply", "c-be"), "object");
		if (strcmp(condition(plan, "Degraded", "reason"), cases[i].reason) != 0 ||
		    !strstr(condition(plan, "Degraded", "message"), cases[i].says) || !set)
			fail_msg("case %zu: %s", i, condition(plan, "Degraded", "message"));
		assert_int_equal(data_get_int(set, "spec.replicas", -1), 3);
		assert_string_equal(data_get_str(set, "spec.template.spec.containers.0.image"),
		                    "j");
		data_set(before, "spec.template.spec.containers.0.image", json_string("j"));
		assert_false(step_template_differs(set, before));
		assert_string_equal(data_get_str(set, "spec.podManagementPolicy"), "Parallel");
		assert_true(json_equal(data_get(set, "spec.volumeClaimTemplates"),
		                       data_get(before, "spec.volumeClaimTemplates")));
	}
}

/* Two claims: another order of them is no change, and one that grows does not wait for one that cannot come. */
static void claims_keep_their_order_and_grow_beside_a_refusal(void **state)
{
	(void)state;
	static const char
		two[] = "[" DATA("") "," LOG(",\"storageSize\":\"1Gi\"") "]",
		turned[] = "[" LOG(
			",\"storageSize\":\"2Gi\"") ","
						    "{\"name\":\"spill\",\"mountPath\":\"/s\","
						    "\"storageSize\":\"1Gi\"}," DATA("") "]";
	_cleanup_json_ json_t *w = settled(2, 0);
	json_object_del(json_object_get(w, "objects"), "StatefulSet/c-be");
	data_set(w, "cr.spec.starRocksBeSpec.storageVolumes", parse(two));
	_cleanup_json_ json_t *first = plan_of(w);
	accept_plan(w, first);
	settle_set(w, "StatefulSet/c-be", 2);
	data_set(w, "cr.spec.starRocksBeSpec.storageVolumes", parse(turned));
	_cleanup_json_ json_t *plan = plan_of(w);
	const json_t *set = json_object_get(write_of(plan, "apply", "c-be"), "object");
	assert_string_equal(data_get_str(write_of(plan, "grow", "be-log-c-be-1"), "size"), "2Gi");
	/* Made anew it would get the volume that its pods cannot have. */
	assert_null(write_of(plan, "orphan", "c-be"));
	assert_true(json_equal(
		data_get(set, "spec.volumeClaimTemplates"),
		data_get(object_of(w, "StatefulSet/c-be"), "spec.volumeClaimTemplates")));
}

/* While the set is away its pods say how many there are: none is lost, none added. */
static void a_set_comes_back_as_large_as_it_was(void **state)
{
	(void)state;
	_cleanup_json_ json_t *w = settled(3, 0);
	json_object_del(json_object_get(w, "objects"), "StatefulSet/c-be");
	data_set(w, "cr.spec.starRocksBeSpec.replicas", json_integer(1));
	_cleanup_json_ json_t *plan = plan_of(w);
	const json_t *set = write_of(plan, "apply", "c-be");
	assert_int_equal(data_get_int(set, "object.spec.replicas", 0), 3);
	/* What it brings besides is not for Kubernetes to roll out by numbers. */
	assert_string_equal(data_get_str(set, "object.spec.updateStrategy.type"), "OnDelete");
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(tags_are_versions),
		cmocka_unit_test(roles_change_in_order),
		cmocka_unit_test(what_waits_may_still_scale),
		cmocka_unit_test(an_edit_that_is_no_image_waits_for_nobody),
		cmocka_unit_test(the_next_backend_waits_for_its_tablets),
		cmocka_unit_test(an_old_answer_restarts_nobody),
		cmocka_unit_test(at_rest_the_strategy_is_upstreams),
		cmocka_unit_test(the_leader_is_last),
		cmocka_unit_test(volumes_grow_and_never_shrink),
		cmocka_unit_test(what_cannot_be_done_is_named_and_the_rest_is_done),
		cmocka_unit_test(claims_keep_their_order_and_grow_beside_a_refusal),
		cmocka_unit_test(a_set_comes_back_as_large_as_it_was),
	};
	return cmocka_run_group_tests(tests, setup, NULL);
}
