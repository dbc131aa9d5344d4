#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "lib/base/mem.h"
#include "lib/data/json.h"
#include "lib/data/yaml.h"
#include "operator/model/autoscaler.h"

#define TARGET "scaleTargetRef: {kind: StarRocksCluster, name: c}, "
#define OURS "ownerReferences: [{uid: u}], "
#define PAUSE(rest) "annotations: {" MODEL_PAUSED rest "}"
#define IS(type, status, reason) \
	"conditions: [{type: " type ", status: '" status "', reason: " reason "}]"
#define RECONCILED IS("Ready", "True", "ScaledObjectReady")
#define REJECTED IS("Ready", "False", "ScaledObjectCheckFailed")
#define NO_METRIC IS("ScalingActive", "False", "FailedGetExternalMetric")
#define KEDAS_HPA(status)                                                               \
	"k: {kind: HorizontalPodAutoscaler, spec: {" TARGET "}, status: {" status "}, " \
	"metadata: {ownerReferences: [{kind: ScaledObject, uid: s}]}}\n"
#define QUEUE(more)                                                                    \
	"triggers: [{metadata: {url: 'http://s/v1/namespaces/n/clusters/c/pools/cn', " \
	"valueLocation: desired, " more "}}], "
#define SCALED(metadata, spec, status)                                                         \
	"s: {kind: ScaledObject, metadata: {" metadata "}, spec: {" spec "}, status: {" status \
	"}}\n"
#define HPA(metadata, spec) \
	"h: {kind: HorizontalPodAutoscaler, metadata: {" metadata "}, spec: {" spec "}}\n"

/* What the operator writes if the scaler wants 3 and there are 0, 1 or 5. */
static const struct {
	const char *objects;
	int from_0, from_1, from_5;
} CASES[] = {
	{ "{}", 3, 3, 3 },
	{ SCALED("", "scaleTargetRef: {kind: StarRocksCluster, name: other}", ""), 3, 3, 3 },
	{ SCALED("deletionTimestamp: t", TARGET, RECONCILED), 3, 3, 3 },
	/* KEDA's CRDs without KEDA. */
	{ SCALED(OURS, TARGET QUEUE(""), ""), 3, 3, 3 },
	{ SCALED(OURS PAUSE(": 'False'"), TARGET, ""), 3, 3, 3 },
	{ SCALED(OURS PAUSE(": 'yes'"), TARGET, ""), 0, 1, 5 },
	{ SCALED(OURS PAUSE("-scale-in: 'true'"), TARGET, ""), 3, 3, 5 },
	{ SCALED(OURS PAUSE("-scale-out: 'true'"), TARGET, ""), 0, 1, 3 },
	/* Nothing else scales. */
	{ SCALED(OURS, TARGET QUEUE(""), REJECTED), 3, 3, 3 },
	{ SCALED(OURS "uid: s, deletionTimestamp: t", TARGET, RECONCILED) KEDAS_HPA(""), 3, 3, 3 },
	{ SCALED("uid: s, deletionTimestamp: t", TARGET, RECONCILED) KEDAS_HPA(""), 3, 3, 3 },
	{ SCALED("", "scaleTargetRef: {kind: StatefulSet, name: c-be}", RECONCILED), 3, 3, 3 },
	/* Ours cannot act, but may have had a reason for more. */
	{ SCALED(OURS, TARGET, RECONCILED), 3, 3, 5 },
	{ SCALED(OURS, TARGET, REJECTED) KEDAS_HPA(""), 3, 3, 5 },
	{ SCALED(OURS, TARGET, RECONCILED) KEDAS_HPA(NO_METRIC), 3, 3, 5 },
	{ SCALED(OURS, TARGET, IS("Fallback", "True", "FallbackExists")) KEDAS_HPA(""), 3, 3, 5 },
	{ SCALED(OURS PAUSE("-scale-out: 'true'"), TARGET, RECONCILED) KEDAS_HPA(NO_METRIC), 0, 1,
	  5 },
	/* An owner that would wake the pool too. */
	{ SCALED(OURS, TARGET QUEUE(""), RECONCILED) KEDAS_HPA(""), 1, 1, 5 },
	{ SCALED(OURS, TARGET QUEUE(""), RECONCILED)
	          KEDAS_HPA(IS("ScalingActive", "False", "ScalingDisabled")),
	  1, 1, 5 },
	{ SCALED("", TARGET QUEUE(""), REJECTED) KEDAS_HPA(NO_METRIC), 1, 1, 5 },
	{ SCALED("", TARGET QUEUE(""), ""), 1, 1, 5 },
	{ SCALED("",
	         TARGET "triggers: [{metadata: {query: "
	                "'roost_pool_desired{namespace=\"n\",cluster=\"c\",pool=\"cn\"}'}}]",
	         ""),
	  1, 1, 5 },
	{ HPA("", TARGET), 1, 1, 5 },
	/* One that might not. */
	{ SCALED(PAUSE("-replicas: '0'"), TARGET QUEUE(""), ""), 0, 1, 5 },
	{ SCALED(PAUSE(": 'true'"), TARGET QUEUE(""), ""), 0, 1, 5 },
	{ SCALED("", TARGET "triggers: [{type: cron}]", ""), 0, 1, 5 },
	{ SCALED("", TARGET QUEUE("activationTargetValue: '4'"), ""), 0, 1, 5 },
	{ SCALED("", TARGET QUEUE("") "advanced: {scalingModifiers: {formula: x}}", ""), 0, 1, 5 },
	{ SCALED("", TARGET QUEUE("") "fallback: {replicas: 0}", ""), 0, 1, 5 },
	{ SCALED("", QUEUE("") "scaleTargetRef: {name: c-cn}", ""), 0, 1, 5 },
	{ HPA("", TARGET "minReplicas: 0"), 0, 1, 5 },
	{ HPA("ownerReferences: [{kind: ScaledObject}]", TARGET), 0, 1, 5 },
};

static void the_operator_undoes_no_decision_of_an_owner(void **state)
{
	(void)state;
	const struct model_pool pool = { "n", "c", "u" };
	for (size_t i = 0; i < ARRAY_LEN(CASES); i++) {
		_cleanup_json_ json_t *objects = NULL;
		assert_int_equal(data_yaml_parse(str_of(CASES[i].objects), &objects, NULL), 0);
		if (model_direct_replicas(objects, &pool, 0, 3) != CASES[i].from_0 ||
		    model_direct_replicas(objects, &pool, 1, 3) != CASES[i].from_1 ||
		    model_direct_replicas(objects, &pool, 5, 3) != CASES[i].from_5 ||
		    model_direct_replicas(objects, &pool, 0, 0) != 0)
			fail_msg("%s", CASES[i].objects);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = { cmocka_unit_test(
		the_operator_undoes_no_decision_of_an_owner) };
	return cmocka_run_group_tests(tests, NULL, NULL);
}
