#include "operator/plan/testworld.h"

#define ROW(n) "{\"host\":\"10.0.1." n "\",\"port\":9050,\"alive\":true,\"location\":\"\"}"
#define ANSWER(more) "{" more "\"backends\":[" ROW("0") "," ROW("1") "]}"

/* An engine whose FE has answered once. */
static json_t *running(void)
{
	json_t *w = settled(2, 0);
	data_set(w, "cr.metadata.annotations", json_pack("{s:s}", "roost.io/engine", "true"));
	_cleanup_json_ json_t *before = plan_of(w);
	assert_null(write_of(before, "apply", "c-fe-founded"));
	set_fe(w, 100, ANSWER("\"under_replicated\":0,"));
	for (int i = 0; i < 2; i++) {
		_cleanup_json_ json_t *plan = plan_of(w);
		accept_plan(w, plan);
		settle_set(w, "StatefulSet/c-fe", 1);
		settle_set(w, "StatefulSet/c-be", 2);
		settle_set(w, "Deployment/c-cn", 0);
	}
	assert_string_equal(data_text(object_of(w, "ConfigMap/c-fe-founded"), "data.persistent"),
	                    "true");
	json_object_del(json_object_get(w, "cr"), "status");
	return w;
}

static void ready_and_the_budget_wait_for_replicas(void **state)
{
	static const struct {
		const char *answer;
		int64_t pod_age_ms;
		bool ready;
	} cases[] = {
		{ NULL, 5000, false },
		{ ANSWER(""), 5000, false },
		{ ANSWER("\"under_replicated\":7,"), 5000, false },
		{ ANSWER("\"health_error\":\"no front end leads\","), 5000, false },
		{ ANSWER("\"under_replicated\":0,"), 500, false },
		{ ANSWER("\"under_replicated\":0,\"cloning\":3,"), 5000, true },
		{ ANSWER("\"health_error\":\"Proc path '/statistic' doesn't exist\","), 5000,
		  true },
	};
	(void)state;
	for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
		_cleanup_json_ json_t *w = running();
		if (cases[i].answer)
			set_fe(w, 100, cases[i].answer);
		else
			data_set(w, "fe.ok", json_false());
		data_set(pod_of(w, "c-be-0"), "seen_ms",
		         json_integer(NOW_MS - cases[i].pod_age_ms));
		_cleanup_json_ json_t *plan = plan_of(w);
		accept_plan(w, plan);
		assert_string_equal(condition(plan, "Ready", "status"),
		                    cases[i].ready ? "True" : "False");
		assert_int_equal(data_get_int(object_of(w, "PodDisruptionBudget/c-be"),
		                              "spec.maxUnavailable", -1),
		                 cases[i].ready);
	}
}

static void a_catalog_without_a_claim_is_recorded(void **state)
{
	_cleanup_json_ json_t *w = running();
	(void)state;
	json_object_del(data_get(object_of(w, "StatefulSet/c-fe"), "spec"), "volumeClaimTemplates");
	_cleanup_json_ json_t *plan = plan_of(w);
	assert_string_equal(
		data_text(write_of(plan, "apply", "c-fe-founded"), "object.data.persistent"),
		"false");
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(ready_and_the_budget_wait_for_replicas),
		cmocka_unit_test(a_catalog_without_a_claim_is_recorded),
	};
	return cmocka_run_group_tests(tests, setup, NULL);
}
