#include <errno.h>

#include "operator/model/autoscaler.h"
#include "operator/plan/step_for_tests.h"

#define HPA "HorizontalPodAutoscaler"
#define KEDA "cr.spec.starRocksCnSpec.roostAutoscaling.keda"

/* A cluster c whose compute nodes follow the queue between min and max, on a server with KEDA. */
static json_t *world(int min, int max)
{
	return json_pack("{s:{s:{s:s,s:s,s:s,s:i,s:s}, s:{s:{s:s}, s:{s:s,s:i,s:{s:i,s:i}}}}, "
	                 "s:{}, s:[], s:{}, s:b, s:I, s:{s:s,s:s,s:b}}",
	                 "cr", "metadata", "name", "c", "namespace", "n", "uid", "u", "generation",
	                 4, "resourceVersion", "9", "spec", "starRocksFeSpec", "image", "i",
	                 "starRocksCnSpec", "image", "i", "replicas", 3, "roostAutoscaling",
	                 "minReplicas", min, "maxReplicas", max, "objects", "pods", "applied",
	                 "token", 1, "now_ms", NOW_MS, "keda", "url", "http://s:1", "token",
	                 "c-cn-scaler-0a", "have", 1);
}

/* Adds an autoscaler of the cluster, with this owner reference. */
static json_t *autoscaler(json_t *w, const char *kind, const char *name, const char *owner)
{
	autofree char *key = xasprintf("%s/%s", kind, name);
	json_t *o = json_pack("{s:s, s:{s:s, s:[o]}, s:{s:{s:s, s:s}}}", "kind", kind, "metadata",
	                      "name", name, "ownerReferences", parse(owner), "spec",
	                      "scaleTargetRef", "kind", "StarRocksCluster", "name", "c");
	json_object_set_new(json_object_get(w, "objects"), key, o);
	return o;
}

static json_t *with_keda(void)
{
	json_t *w = world(0, 40);
	autoscaler(w, "ScaledObject", "c-cn", "{\"uid\":\"u\"}");
	autoscaler(w, HPA, "h", "{\"kind\":\"ScaledObject\"}");
	return w;
}

static const json_t *write_of(const json_t *plan, const char *verb, const char *kind)
{
	return write_like(plan, verb, kind, NULL);
}

static void one_trigger_that_only_is_carried_out(void **state)
{
	(void)state;
	_cleanup_json_ json_t *w = world(0, 40), *plan = plan_of(w);
	const json_t *x = write_of(plan, "apply", "ScaledObject");
	assert_non_null(x);
	const json_t *spec = data_get(x, "object.spec");
	const json_t *trigger = json_array_get(json_object_get(spec, "triggers"), 0);
	assert_int_equal(json_array_size(json_object_get(spec, "triggers")), 1);
	assert_string_equal(data_get_str(trigger, "type"), "metrics-api");
	assert_string_equal(data_get_str(trigger, "metricType"), "AverageValue");
	assert_string_equal(data_get_str(trigger, "metadata.targetValue"), "1");
	assert_string_equal(data_get_str(trigger, "metadata.valueLocation"), "desired");
	assert_string_equal(data_get_str(trigger, "metadata.timeout"), "800ms");
	assert_string_equal(data_get_str(trigger, "metadata.authMode"), "bearer");
	assert_string_equal(data_get_str(trigger, "metadata.url"),
	                    "http://s:1/v1/namespaces/n/clusters/c/pools/cn");
	assert_string_equal(data_get_str(trigger, "authenticationRef.name"), "c-cn-scaler");
	assert_string_equal(data_get_str(spec, "scaleTargetRef.kind"), "StarRocksCluster");
	assert_int_equal(data_get_int(spec, "pollingInterval", 0), 1);
	assert_int_equal(data_get_int(spec, "fallback.replicas", 0), 1);
	assert_int_equal(data_get_int(spec, "minReplicaCount", -1), 0);
	assert_int_equal(data_get_int(spec, "maxReplicaCount", -1), 40);
	x = write_of(plan, "apply", "TriggerAuthentication");
	assert_string_equal(
		data_get_str(json_array_get(data_get(x, "object.spec.secretTargetRef"), 0), "name"),
		"c-cn-scaler-0a");
	assert_null(write_of(plan, "scaler_secret", "Secret"));
}

static void only_a_step_up_that_the_hpa_ignores_raises_the_minimum(void **state)
{
	(void)state;
	static const struct {
		int wanted, min;
		const char *path, *value;
	} cases[] = {
		{ 12, 12, NULL, NULL },
		{ 13, 0, NULL, NULL },
		{ 11, 0, NULL, NULL },
		{ 10, 0, NULL, NULL },
		{ 12, 0, "wanted.at_ms", "1" },
		{ 12, 0, KEDA ".behavior.scaleUp", "{}" },
		{ 12, 0, "objects." HPA "/h.spec.behavior.scaleUp.tolerance", "\"0\"" },
		{ 12, 0, "objects.ScaledObject/c-cn.metadata.annotations",
		  "{\"autoscaling.keda.sh/paused-scale-out\":\"true\"}" },
	};
	for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
		_cleanup_json_ json_t *w = with_keda();
		data_set(w, "cr.spec.starRocksCnSpec.replicas", json_integer(11));
		data_set(w, "wanted",
		         json_pack("{s:i, s:I}", "replicas", cases[i].wanted, "at_ms", NOW_MS));
		if (cases[i].path)
			data_set(w, cases[i].path, parse(cases[i].value));
		_cleanup_json_ json_t *plan = plan_of(w);
		const json_t *x = write_of(plan, "apply", "ScaledObject");
		assert_int_equal(data_get_int(x, "object.spec.minReplicaCount", -1), cases[i].min);
		assert_int_equal(data_get_int(x, "object.spec.maxReplicaCount", -1), 40);
	}
}

static void only_a_measured_trigger_holds_its_peak(void **state)
{
	(void)state;
	static const struct {
		const char *keda;
		int window_s, cooldown_s;
	} cases[] = {
		{ "{}", 0, 15 },
		{ "{\"triggers\":[{\"type\":\"cron\"}]}", 0, 15 },
		{ "{\"triggers\":[{\"type\":\"cron\"},{\"type\":\"cpu\"}]}", 300, 300 },
		{ "{\"triggers\":[{\"type\":\"kafka\"}],\"cooldownSeconds\":20,"
		  "\"behavior\":{\"scaleDown\":{\"stabilizationWindowSeconds\":7}}}",
		  7, 20 },
	};
	for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
		_cleanup_json_ json_t *w = world(0, 40);
		data_set(w, KEDA, parse(cases[i].keda));
		_cleanup_json_ json_t *plan = plan_of(w);
		const json_t *spec =
			data_get(write_of(plan, "apply", "ScaledObject"), "object.spec");
		const json_t *rules =
			data_get(spec, "advanced.horizontalPodAutoscalerConfig.behavior");
		assert_int_equal(data_get_int(rules, "scaleUp.stabilizationWindowSeconds", -1), 0);
		assert_int_equal(data_get_int(rules, "scaleDown.stabilizationWindowSeconds", -1),
		                 cases[i].window_s);
		assert_int_equal(data_get_int(spec, "cooldownPeriod", -1), cases[i].cooldown_s);
	}
}

static void set_condition(json_t *object, const char *type, const char *status, const char *reason)
{
	data_set(object, "status.conditions",
	         json_pack("[{s:s, s:s, s:s}]", "type", type, "status", status, "reason", reason));
}

static void a_lasting_failure_of_our_scaled_object_is_degraded(void **state)
{
	(void)state;
	static const struct {
		const char *object, *type, *reason;
		int after_s,
			known_s; /* how long the scaler has responded by then; 0: it does not */
		const char *degraded;
	} cases[] = {
		{ "ScaledObject/c-cn", "Ready", "ScaledObjectCheckFailed", 1, 99, "AsExpected" },
		{ "ScaledObject/c-cn", "Ready", "ScaledObjectCheckFailed", 6, 0,
		  "ScaledObjectRejected" },
		{ HPA "/h", "ScalingActive", "FailedGetExternalMetric", 15, 99, "AsExpected" },
		{ HPA "/h", "ScalingActive", "FailedGetExternalMetric", 30, 99,
		  "AutoscalerFailing" },
		{ HPA "/h", "AbleToScale", "FailedGetScale", 30, 99, "AutoscalerFailing" },
		/* The FE is starting, or has just started. */
		{ HPA "/h", "ScalingActive", "FailedGetExternalMetric", 600, 0, "AsExpected" },
		{ HPA "/h", "ScalingActive", "FailedGetExternalMetric", 600, 15, "AsExpected" },
		/* No CN runs yet. */
		{ HPA "/h", "ScalingActive", "FailedGetResourceMetric", 99, 99, "AsExpected" },
	};
	for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
		_cleanup_json_ json_t *w = with_keda();
		json_int_t then = NOW_MS + 1000LL * cases[i].after_s;
		set_condition(data_get(json_object_get(w, "objects"), cases[i].object),
		              cases[i].type, "False", cases[i].reason);
		_cleanup_json_ json_t *first = plan_of(w);
		assert_string_equal(condition(first, "Degraded", "status"), "False");
		assert_in_range(data_get_int(first, "requeue_ms", 0), 1, 30000);
		data_set(w, "cr.status", json_incref(json_object_get(first, "status")));
		data_set(w, "now_ms", json_integer(then));
		if (cases[i].known_s)
			data_set(w, "wanted",
			         json_pack("{s:i, s:I, s:I}", "replicas", 3, "at_ms", then,
			                   "since_ms", then - 1000LL * cases[i].known_s));
		_cleanup_json_ json_t *plan = plan_of(w);
		assert_string_equal(condition(plan, "ScalingFailed", "status"), "True");
		assert_string_equal(condition(plan, "Degraded", "reason"), cases[i].degraded);
	}
}

static void a_paused_scale_out_is_reported(void **state)
{
	(void)state;
	_cleanup_json_ json_t *w = with_keda();
	data_set(w, "objects.ScaledObject/c-cn.metadata.annotations",
	         parse("{\"autoscaling.keda.sh/paused-scale-out\":\"true\"}"));
	_cleanup_json_ json_t *plan = plan_of(w);
	assert_string_equal(condition(plan, "ScalingPaused", "status"), "True");
}

static void an_owner_that_ignores_the_queue_is_reported(void **state)
{
	(void)state;
	static const struct {
		const char *kind, *path, *source, *reason;
	} cases[] = {
		{ "ScaledObject", "spec.triggers", "[{\"type\":\"cron\"}]", "QueueIgnored" },
		{ "ScaledObject", "spec.triggers",
		  "[{\"metadata\":{\"url\":\"http://s/v1/namespaces/n/clusters/other/pools/cn\"}}]",
		  "QueueIgnored" },
		{ HPA, "spec.metrics", "[{\"resource\":{\"name\":\"cpu\"}}]", "QueueIgnored" },
		{ "ScaledObject", "spec.triggers",
		  "[{\"type\":\"cron\"},{\"metadata\":{\"url\":\"http://s/v1/namespaces/n/clusters/"
		  "c/pools/cn\"}}]",
		  "" },
		{ "ScaledObject", "spec.triggers",
		  "[{\"metadata\":{\"query\":\"max(roost_pool_desired)\"}}]", "" },
		{ HPA, "spec.metrics",
		  "[{\"external\":{\"metric\":{\"name\":\"roost_pool_desired\"}}}]", "" },
	};
	for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
		_cleanup_json_ json_t *w = world(0, 40);
		json_t *own = autoscaler(w, cases[i].kind, "own", "{}");
		set_condition(own, "Ready", "True", "");
		data_set(own, cases[i].path, parse(cases[i].source));
		_cleanup_json_ json_t *plan = plan_of(w);
		assert_string_equal(condition(plan, "ScalingFailed", "reason"), cases[i].reason);
		json_object_del(data_get(w, "cr.spec.starRocksCnSpec"), "roostAutoscaling");
		_cleanup_json_ json_t *unasked = plan_of(w);
		assert_string_equal(condition(unasked, "ScalingFailed", "reason"), "");
	}
}

static void an_autoscaler_of_a_stateful_set_is_reported(void **state)
{
	(void)state;
	static const struct {
		const char *set, *reason;
	} cases[] = { { "c-fe", "UnsupportedTarget" },
		      { "c-cn", "UnsupportedTarget" },
		      { "c-be", "" } };
	for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
		_cleanup_json_ json_t *w = with_keda();
		data_set(w, "objects.StatefulSet/c-fe.metadata",
		         parse("{\"name\":\"c-fe\",\"ownerReferences\":[{\"uid\":\"u\"}]}"));
		/* Another application's. */
		data_set(w, "objects.StatefulSet/c-be.metadata.name", json_string("c-be"));
		data_set(autoscaler(w, HPA, "own", "{}"), "spec.scaleTargetRef",
		         json_pack("{s:s, s:s}", "kind", "StatefulSet", "name", cases[i].set));
		_cleanup_json_ json_t *plan = plan_of(w);
		assert_string_equal(condition(plan, "ScalingFailed", "reason"), cases[i].reason);
		assert_null(write_of(plan, "delete", "ScaledObject"));
		assert_null(write_of(plan, "annotate", HPA));
	}
}

static void a_scaled_object_of_pods_with_data_is_paused(void **state)
{
	(void)state;
	_cleanup_json_ json_t *w = with_keda();
	json_t *own = autoscaler(w, "ScaledObject", "own", "{}");
	data_set(own, "metadata.uid", json_string("o"));
	data_set(own, "spec.scaleTargetRef", parse("{\"kind\":\"StatefulSet\",\"name\":\"c-be\"}"));
	data_set(w, "objects.StatefulSet/c-be.metadata.name", json_string("c-be"));
	_cleanup_json_ json_t *foreign = plan_of(w);
	assert_null(write_of(foreign, "annotate", "ScaledObject"));

	data_set(w, "objects.StatefulSet/c-be.metadata.ownerReferences",
	         parse("[{\"uid\":\"u\"}]"));
	_cleanup_json_ json_t *ours = plan_of(w);
	assert_string_equal(data_text(write_of(ours, "annotate", "ScaledObject"), "key"),
	                    MODEL_PAUSED);

	data_set(own, "metadata.annotations", json_pack("{s:s}", MODEL_PAUSED, "true"));
	_cleanup_json_ json_t *paused = plan_of(w);
	assert_null(write_of(paused, "annotate", "ScaledObject"));
	assert_non_null(strstr(condition(paused, "ScalingFailed", "message"), "kept paused"));
}

static void failures_are_reported(void **state)
{
	(void)state;
	static const struct {
		const char *object, *type, *status, *reason;
		bool failed;
	} cases[] = {
		{ "ScaledObject/c-cn", "Fallback", "True", "FallbackExists", true },
		{ "ScaledObject/c-cn", "Ready", "False", "TriggerError", true },
		{ "ScaledObject/c-cn", "Ready", "Unknown", "PartialTriggerError", true },
		{ "ScaledObject/c-cn", "Ready", "Unknown", "", false },
		{ HPA "/h", "ScalingActive", "False", "FailedGetExternalMetric", true },
		{ HPA "/h", "ScalingActive", "False", "ScalingDisabled", false },
	};
	for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
		_cleanup_json_ json_t *w = with_keda();
		data_set(data_get(json_object_get(w, "objects"), cases[i].object),
		         "status.conditions",
		         json_pack("[{s:s, s:s, s:s}]", "type", cases[i].type, "status",
		                   cases[i].status, "reason", cases[i].reason));
		_cleanup_json_ json_t *plan = plan_of(w);
		assert_string_equal(condition(plan, "Autoscaled", "reason"), "ScaledObject");
		assert_string_equal(condition(plan, "ScalingFailed", "reason"),
		                    cases[i].failed ? "TriggerFailing" : "");
		assert_int_equal(event(plan, "ScalingFailed") != NULL, cases[i].failed);
	}
}

static void the_users_autoscaler_replaces_ours(void **state)
{
	(void)state;
	_cleanup_json_ json_t *w = with_keda();
	data_set(w, KEDA ".behavior", json_object());
	data_set(w, "objects.ScaledObject/c-cn.metadata.resourceVersion", json_string("7"));
	autoscaler(w, HPA, "own", "{}");
	_cleanup_json_ json_t *plan = plan_of(w);
	assert_non_null(write_of(plan, "delete", "ScaledObject"));
	assert_null(json_object_get(write_of(plan, "delete", "ScaledObject"), "version"));
	assert_null(write_of(plan, "delete", HPA));
	assert_string_equal(condition(plan, "Autoscaled", "message"), HPA " own sets the CN count");
	assert_string_equal(condition(plan, "KedaSettingsIgnored", "reason"), "OtherAutoscaler");
	autoscaler(w, "ScaledObject", "second", "{}");
	_cleanup_json_ json_t *two = plan_of(w);
	assert_string_equal(condition(two, "ScalingFailed", "reason"), "SeveralAutoscalers");
}

static void an_owner_that_cannot_work_is_reported(void **state)
{
	(void)state;
	_cleanup_json_ json_t *w = world(0, 40);
	json_t *own = autoscaler(w, "ScaledObject", "own", "{}");
	_cleanup_json_ json_t *alone = plan_of(w);
	assert_string_equal(condition(alone, "ScalingFailed", "reason"), "NotReconciled");
	autoscaler(w, HPA, "c-cn-autoscaler", "{\"uid\":\"u\"}");
	_cleanup_json_ json_t *two = plan_of(w);
	assert_string_equal(condition(two, "ScalingFailed", "reason"), "SeveralAutoscalers");
	data_set(own, "spec.scaleTargetRef", parse("{\"name\":\"c-cn\"}"));
	data_set(w, "cr.spec.hibernate", json_true());
	_cleanup_json_ json_t *asleep = plan_of(w);
	assert_string_equal(condition(asleep, "ScalingFailed", "reason"), "Hibernating");
}

static void the_secret_is_made_once_and_not_with_the_users_own_reference(void **state)
{
	(void)state;
	_cleanup_json_ json_t *w = world(0, 40);
	data_set(w, "keda.have", json_false());
	_cleanup_json_ json_t *plan = plan_of(w);
	assert_string_equal(data_get_str(write_of(plan, "scaler_secret", "Secret"), "name"),
	                    "c-cn-scaler-0a");
	data_set(w, "cr.spec.starRocksCnSpec.roostAutoscaling.keda",
	         json_pack("{s:{s:s,s:s}}", "authenticationRef", "name", "mine", "kind",
	                   "ClusterTriggerAuthentication"));
	_cleanup_json_ json_t *own = plan_of(w);
	const json_t *x = write_of(own, "apply", "ScaledObject");
	const json_t *trigger = json_array_get(data_get(x, "object.spec.triggers"), 0);
	assert_null(write_of(own, "scaler_secret", "Secret"));
	assert_null(write_of(own, "apply", "TriggerAuthentication"));
	assert_string_equal(data_get_str(trigger, "authenticationRef.name"), "mine");
}

/* What is there is taken away again, when it is ours. */
static void not_wanted_is_deleted(void **state)
{
	(void)state;
	static const char *const off[] = { "enabled", "keda" };
	for (size_t i = 0; i < ARRAY_LEN(off); i++) {
		_cleanup_json_ json_t *w = world(0, 40);
		json_t *scaling = data_get(w, "cr.spec.starRocksCnSpec.roostAutoscaling");
		json_object_set_new(scaling, off[i],
		                    i ? json_pack("{s:b}", "enabled", 0) : json_false());
		json_object_set_new(json_object_get(w, "objects"), "ScaledObject/c-cn",
		                    json_pack("{s:{s:s,s:s,s:[{s:s}]}}", "metadata", "name", "c-cn",
		                              "uid", "x", "ownerReferences", "uid", "u"));
		_cleanup_json_ json_t *plan = plan_of(w);
		assert_non_null(write_of(plan, "delete", "ScaledObject"));
		assert_null(write_of(plan, "apply", "ScaledObject"));
	}
}

static void who_holds_the_number_is_told(void **state)
{
	(void)state;
	_cleanup_json_ json_t *w = world(0, 40);
	data_set(autoscaler(w, "ScaledObject", "own", "{}"), "metadata.annotations",
	         parse("{\"autoscaling.keda.sh/paused-replicas\":\"2\"}"));
	_cleanup_json_ json_t *plan = plan_of(w);
	assert_non_null(strstr(condition(plan, "ScalingPaused", "message"), "paused-replicas"));
	assert_non_null(event(plan, "ScalingPaused"));
}

static void nothing_without_keda(void **state)
{
	(void)state;
	_cleanup_json_ json_t *w = world(0, 40);
	json_object_del(w, "keda");
	_cleanup_json_ json_t *plan = plan_of(w);
	assert_null(write_of(plan, "apply", "ScaledObject"));
	assert_null(write_of(plan, "apply", "TriggerAuthentication"));
}

static void an_unknown_queue_is_reported_without_keda(void **state)
{
	(void)state;
	_cleanup_json_ json_t *w = world(0, 40);
	json_object_del(w, "keda");
	data_set(w, "queue_unknown", json_string("access denied"));
	_cleanup_json_ json_t *plan = plan_of(w);
	assert_string_equal(condition(plan, "ScalingFailed", "reason"), "QueueUnknown");
	assert_non_null(strstr(condition(plan, "ScalingFailed", "message"), "access denied"));
}

static void enabling_autoscaling_keeps_the_count(void **state)
{
	(void)state;
	static const struct {
		int live, spec, min;
		bool edited, autoscaled;
		int kept; /* 0: the spec's count applies */
	} cases[] = {
		{ 8, 1, 6, true, false, 8 },   /* the manifest omits the count */
		{ 8, 3, 0, true, false, 8 },   /* or has an outdated one */
		{ 2, 1, 6, true, false, 6 },   /* minReplicas is higher */
		{ 50, 1, 0, true, false, 40 }, /* maxReplicas is lower */
		{ 8, 1, 0, true, true, 8 },    /* a later manifest omits it */
		{ 8, 1, 0, false, true, 8 },   /* the CNs could not be planned at the edit */
		{ 2, 1, 0, false, true, 0 },   /* a disrupted CN and its replacement */
		{ 3, 5, 0, true, false, 0 },
	};
	for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
		_cleanup_json_ json_t *w = world(cases[i].min, 40);
		data_set(w, "cr.spec.starRocksCnSpec.replicas", json_integer(cases[i].spec));
		data_set(w, "cr.status.observedGeneration", json_integer(4 - cases[i].edited));
		if (cases[i].autoscaled)
			data_set(w, "cr.status.conditions",
			         parse("[{\"type\":\"Autoscaled\",\"status\":\"True\"}]"));
		data_set(w, "objects.Deployment/c-cn",
		         json_pack("{s:{s:s,s:[{s:s}]}, s:{s:i}}", "metadata", "name", "c-cn",
		                   "ownerReferences", "uid", "u", "spec", "replicas",
		                   cases[i].live));
		_cleanup_json_ json_t *plan = plan_of(w);
		const json_t *scale = write_of(plan, "scale", "StarRocksCluster");
		if (data_get_int(scale, "replicas", 0) != cases[i].kept)
			fail_msg("case %zu: %lld", i,
			         (long long)data_get_int(scale, "replicas", 0));
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(one_trigger_that_only_is_carried_out),
		cmocka_unit_test(only_a_step_up_that_the_hpa_ignores_raises_the_minimum),
		cmocka_unit_test(an_owner_that_cannot_work_is_reported),
		cmocka_unit_test(a_scaled_object_of_pods_with_data_is_paused),
		cmocka_unit_test(failures_are_reported),
		cmocka_unit_test(only_a_measured_trigger_holds_its_peak),
		cmocka_unit_test(a_lasting_failure_of_our_scaled_object_is_degraded),
		cmocka_unit_test(a_paused_scale_out_is_reported),
		cmocka_unit_test(an_owner_that_ignores_the_queue_is_reported),
		cmocka_unit_test(an_autoscaler_of_a_stateful_set_is_reported),
		cmocka_unit_test(the_users_autoscaler_replaces_ours),
		cmocka_unit_test(the_secret_is_made_once_and_not_with_the_users_own_reference),
		cmocka_unit_test(not_wanted_is_deleted),
		cmocka_unit_test(who_holds_the_number_is_told),
		cmocka_unit_test(nothing_without_keda),
		cmocka_unit_test(an_unknown_queue_is_reported_without_keda),
		cmocka_unit_test(enabling_autoscaling_keeps_the_count),
	};
	struct err err = ERR_INIT;
	if (render_init(&err) < 0)
		return 1;
	return cmocka_run_group_tests(tests, NULL, NULL);
}
