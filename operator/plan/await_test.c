/* Tests the reported reason and start time of a cluster's wait. */
#include "operator/plan/testworld.h"

static const char *waits(const json_t *plan)
{
	return condition(plan, "Progressing", "message");
}

/* Of two backends with the pods' revision r1, whose set is at r2. */
static json_t *changed(const char *strategy)
{
	json_t *w = settled(2, 0);
	data_set(w, "cr.spec.starRocksBeSpec.updateStrategy", parse(strategy));
	_cleanup_json_ json_t *first = plan_of(w);
	accept_plan(w, first);
	settle_set(w, "StatefulSet/c-be", 2);
	json_t *set = object_of(w, "StatefulSet/c-be");
	data_set(set, "status.updatedReplicas", json_integer(0));
	data_set(set, "status.updateRevision", json_string("r2"));
	for (int i = 0; i < 2; i++) {
		autofree char *name = xasprintf("c-be-%d", i);
		data_set(pod_of(w, name), "metadata.labels.controller-revision-hash",
		         json_string("r1"));
	}
	return w;
}

static void who_keeps_the_old_template_is_named(void **state)
{
	(void)state;
	static const struct {
		const char *strategy, *says;
	} cases[] = {
		{ "{\"type\":\"OnDelete\"}", "waits for you to delete c-be-0, c-be-1 (since " },
		{ "{\"type\":\"RollingUpdate\",\"rollingUpdate\":{\"partition\":2}}",
		  "partition is 2, and below it c-be-0, c-be-1 keep the old template" },
	};
	for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
		_cleanup_json_ json_t *w = changed(cases[i].strategy);
		_cleanup_json_ json_t *plan = plan_of(w);
		if (!strstr(waits(plan), cases[i].says))
			fail_msg("case %zu: %s", i, waits(plan));
	}
}

static void since_when_is_told(void **state)
{
	(void)state;
	_cleanup_json_ json_t *w = changed("{\"type\":\"OnDelete\"}");
	_cleanup_json_ json_t *first = plan_of(w);
	assert_non_null(strstr(waits(first), "(since 2027-01-15T08:00:00Z)"));
	json_object_set(json_object_get(w, "cr"), "status", json_object_get(first, "status"));
	data_set(w, "now_ms", json_integer(NOW_MS + 60000));
	_cleanup_json_ json_t *same = plan_of(w);
	assert_string_equal(waits(same), waits(first));
	data_set(pod_of(w, "c-be-0"), "metadata.labels.controller-revision-hash",
	         json_string("r2"));
	_cleanup_json_ json_t *other = plan_of(w);
	assert_non_null(strstr(waits(other), "delete c-be-1 (since 2027-01-15T08:01:00Z)"));
}

#define BE(n, alive) "{\"host\":\"c-be-" n ".x\",\"alive\":" alive "}"

/* Ready means that the FE can use the node, as far as it says anything. */
static void ready_is_what_the_fe_can_use(void **state)
{
	(void)state;
	static const struct {
		const char *fe;
		int64_t age_ms, seen_ms; /* of the answer, of the pod's last change */
		const char *ready, *degraded, *says;
	} cases[] = {
		{ "{\"backends\":[" BE("0", "true") "," BE("1", "true") "]}", 10, 20, "True",
		  "AsExpected", "" },
		{ "{\"backends\":[" BE("0", "true") "," BE("1", "false") "]}", 10, 20, "False",
		  "AsExpected", "the FE does not see c-be-1 alive yet" },
		{ "{\"backends\":[" BE("0", "true") "]}", 10, 20, "False", "AsExpected",
		  "the FE does not see c-be-1 alive yet" },
		{ "{\"backends\":[" BE("0", "true") "," BE("1", "false") "]}", 10, 70000, "False",
		  "NotAlive", "c-be-1" },
		/* An answer of before the pod's restart says nothing of it. */
		{ "{\"backends\":[" BE("0", "true") "," BE("1", "true") "]}", 30, 20, "False",
		  "AsExpected", "asking the FE whether it sees c-be-0" },
		/* By addresses, which nobody here knows. */
		{ "{\"backends\":[{\"host\":\"x\",\"alive\":true},{\"host\":\"y\",\"alive\":true}]"
		  "}",
		  10, 20, "True", "AsExpected", "" },
		{ "{}", 10, 20, "True", "AsExpected", "" },
	};
	for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
		_cleanup_json_ json_t *w = settled(2, 0);
		set_fe(w, cases[i].age_ms, cases[i].fe);
		for (int k = 0; k < 2; k++) {
			autofree char *name = xasprintf("c-be-%d", k);
			json_object_set_new(pod_of(w, name), "seen_ms",
			                    json_integer(NOW_MS - cases[i].seen_ms));
		}
		_cleanup_json_ json_t *plan = plan_of(w);
		if (strcmp(condition(plan, "Ready", "status"), cases[i].ready) != 0 ||
		    strcmp(condition(plan, "Degraded", "reason"), cases[i].degraded) != 0 ||
		    !strstr(waits(plan), cases[i].says))
			fail_msg("case %zu: %s: %s", i, condition(plan, "Ready", "status"),
			         waits(plan));
	}
	/* Ready does not flicker when a pod gets an annotation. */
	_cleanup_json_ json_t *ready = settled(2, 0);
	set_fe(ready, 5000, "{\"backends\":[" BE("0", "true") "," BE("1", "true") "]}");
	json_object_set_new(pod_of(ready, "c-be-1"), "seen_ms", json_integer(NOW_MS - 10));
	data_set(ready, "cr.status.conditions",
	         parse("[{\"type\":\"Ready\",\"status\":\"True\"}]"));
	_cleanup_json_ json_t *same = plan_of(ready);
	assert_string_equal(condition(same, "Ready", "status"), "True");
	/* Without an answer the pods' own word counts. */
	_cleanup_json_ json_t *w = settled(2, 0);
	_cleanup_json_ json_t *plan = plan_of(w);
	assert_string_equal(condition(plan, "Ready", "status"), "True");
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(who_keeps_the_old_template_is_named),
		cmocka_unit_test(since_when_is_told),
		cmocka_unit_test(ready_is_what_the_fe_can_use),
	};
	return cmocka_run_group_tests(tests, setup, NULL);
}
