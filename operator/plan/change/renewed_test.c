/* An operator upgrade that renders different pod templates restarts no pod. */
#include "operator/plan/testworld.h"

#define MADE "metadata.annotations.roost\\.io/made"
#define POLICY "spec.template.spec.securityContext.fsGroupChangePolicy"

/* As an older version left it, which had another word in its templates. */
static json_t *of_an_older_version(void)
{
	static const char *const sets[] = { "StatefulSet/c-fe", "StatefulSet/c-be",
		                            "Deployment/c-cn" };
	json_t *w = settled(2, 2);
	for (size_t i = 0; i < ARRAY_LEN(sets); i++) {
		json_t *set = object_of(w, sets[i]);
		autofree char *made = xstrdup(data_get_str(set, MADE));
		assert_int_equal(strlen(made), 33);
		memset(made + 17, '0', 16);
		data_set(set, MADE, json_string(made));
		data_set(set, POLICY, json_string("Always"));
	}
	json_object_clear(json_object_get(w, "applied"));
	return w;
}

static void nothing_restarts_for_a_new_version(void **state)
{
	(void)state;
	_cleanup_json_ json_t *w = of_an_older_version();
	data_set(w, "cr.spec.starRocksBeSpec.replicas", json_integer(3));
	data_set(w, "cr.spec.maintenanceWindow",
	         parse("{\"start\":\"02:00\",\"durationMinutes\":9}"));
	_cleanup_json_ json_t *plan = plan_of(w);
	assert_null(write_like(plan, "apply", "StatefulSet", "c-fe"));
	assert_null(write_like(plan, "apply", "StatefulSet", "c-be"));
	assert_null(write_like(plan, "apply", "Deployment", "c-cn"));
	assert_int_equal(data_get_int(write_of(plan, "scale", "c-be"), "replicas", 0), 3);
}

static void the_next_change_brings_the_new_template(void **state)
{
	(void)state;
	_cleanup_json_ json_t *w = of_an_older_version();
	data_set(w, "cr.spec.starRocksBeSpec.limits", parse("{\"memory\":\"9Gi\"}"));
	_cleanup_json_ json_t *plan = plan_of(w);
	const json_t *set = write_like(plan, "apply", "StatefulSet", "c-be");
	assert_string_equal(data_get_str(set, "object." POLICY), "OnRootMismatch");
	assert_null(write_like(plan, "apply", "StatefulSet", "c-fe"));
	assert_null(write_like(plan, "apply", "Deployment", "c-cn"));
}

/* What somebody changed by hand is put right, as ever. */
static void drift_is_no_new_version(void **state)
{
	(void)state;
	_cleanup_json_ json_t *w = settled(2, 2);
	data_set(object_of(w, "StatefulSet/c-be"), POLICY, json_string("Always"));
	_cleanup_json_ json_t *plan = plan_of(w);
	assert_non_null(write_like(plan, "apply", "StatefulSet", "c-be"));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(nothing_restarts_for_a_new_version),
		cmocka_unit_test(the_next_change_brings_the_new_template),
		cmocka_unit_test(drift_is_no_new_version),
	};
	return cmocka_run_group_tests(tests, setup, NULL);
}
