/* A set whose template a mutating webhook changes on its way in. */
#include "operator/plan/step_priv.h"
#include "operator/plan/testworld.h"

#define ROW(n) "{\"host\":\"c-be-" n ".x\",\"port\":9050,\"alive\":true,\"tablets\":5}"

/* Two backends with the old template, and a set that has the new one with another registry's image. */
static json_t *rewritten(void)
{
	json_t *w = settled(2, 1);
	char digest[17];
	data_set(w, "cr.spec.starRocksBeSpec.image", json_string("be:new"));
	_cleanup_json_ json_t *plan = plan_of(w);
	accept_plan(w, plan);
	json_t *set = object_of(w, "StatefulSet/c-be");
	json_object_set_new(data_get(set, "spec.template.spec.containers.0"), "image",
	                    json_string("house/be:new"));
	step_live_digest(json_object_get(write_of(plan, "apply", "c-be"), "object"), set, digest);
	data_set(w, "applied.StatefulSet/c-be.live", json_string(digest));
	json_object_set_new(set, "status",
	                    json_pack("{s:i,s:i,s:i,s:s}", "observedGeneration", 1, "replicas", 2,
	                              "readyReplicas", 2, "updateRevision", "r2"));
	data_set(pod_of(w, "c-be-0"), "metadata.labels.controller-revision-hash",
	         json_string("r1"));
	data_set(pod_of(w, "c-be-1"), "metadata.labels.controller-revision-hash",
	         json_string("r1"));
	set_fe(w, 100, "{\"unhealthy\":0,\"backends\":[" ROW("0") "," ROW("1") "]}");
	return w;
}

static void its_image_stays_and_the_pods_follow(void **state)
{
	(void)state;
	_cleanup_json_ json_t *w = rewritten();
	_cleanup_json_ json_t *plan = plan_of(w);
	assert_null(write_of(plan, "apply", "c-be"));
	assert_non_null(write_of(plan, "delete", "c-be-1"));
}

int main(void)
{
	const struct CMUnitTest tests[] = { cmocka_unit_test(its_image_stays_and_the_pods_follow) };
	return cmocka_run_group_tests(tests, setup, NULL);
}
