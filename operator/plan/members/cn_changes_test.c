/* The Event of a changed CN count names its cause, once. */
#include "operator/plan/testworld.h"

static void each_change_is_reported_once(void **state)
{
	(void)state;
	static const struct {
		int before, count, wanted; /* -1: none */
		const char *reason, *message;
	} cases[] = {
		{ 2, 5, 5, "ScaledOut", "from 2 to 5: queue: 9 slots wait" },
		{ 5, 2, -1, "ScaledIn", "from 5 to 2: replicas was changed in the manifest" },
		{ 2, 8, 5, "ScaledOut", "The scaler asks for 5: queue: 9 slots wait" },
		{ 2, 2, 5, "", "" },
		{ -1, 2, 2, "", "" },
	};
	for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
		_cleanup_json_ json_t *w = settled(1, cases[i].count);
		if (cases[i].before >= 0)
			data_set(w, "cr.status.starRocksCnStatus.desiredReplicas",
			         json_integer(cases[i].before));
		if (cases[i].wanted >= 0)
			data_set(w, "wanted",
			         json_pack("{s:i, s:I, s:s}", "replicas", cases[i].wanted, "at_ms",
			                   NOW_MS, "cause", "queue: 9 slots wait"));
		_cleanup_json_ json_t *plan = plan_of(w);
		assert_string_equal(data_text(plan, "events.0.reason"), cases[i].reason);
		assert_non_null(strstr(data_text(plan, "events.0.message"), cases[i].message));
		json_object_set(json_object_get(w, "cr"), "status",
		                json_object_get(plan, "status"));
		_cleanup_json_ json_t *next = plan_of(w);
		assert_null(data_get(next, "events.0"));
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = { cmocka_unit_test(each_change_is_reported_once) };
	return cmocka_run_group_tests(tests, setup, NULL);
}
