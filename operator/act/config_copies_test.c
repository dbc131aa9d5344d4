#include "operator/act/config_copies.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "lib/base/mem.h"
#include "lib/data/json.h"

#define COPY "c-be-conf-1"
#define POD_SPEC                                                                          \
	"{\"volumes\":[{\"projected\":{\"sources\":[{\"configMap\":{\"optional\":true}}," \
	"{\"configMap\":{\"name\":\"" COPY "\"}}]}}]}"
#define TEMPLATE "\"template\":{\"spec\":" POD_SPEC "}"
#define REVISION(name) "{\"metadata\":{\"name\":\"" name "\"},\"data\":{\"spec\":{" TEMPLATE "}}}"
#define SET(strategy, annotations)                                   \
	"{\"metadata\":{\"annotations\":{" annotations "}},"         \
	"\"spec\":{\"updateStrategy\":{\"type\":\"" strategy "\"}}," \
	"\"status\":{\"currentRevision\":\"current\",\"updateRevision\":\"update\"}}"
#define ROLLING SET("RollingUpdate", "")

static void strike(struct act_copy_search *search, const char *kind, const char *text)
{
	_cleanup_json_ json_t *object = json_loads(text, 0, NULL);
	assert_non_null(object);
	act_strike_copy(search, kind, object);
}

static void only_pods_and_what_can_create_them_keep_a_copy(void **unused)
{
	static const struct {
		const char *set, *kind, *object;
		bool keeps;
	} cases[] = {
		{ ROLLING, "ControllerRevision", REVISION("old"), false },
		{ ROLLING, "ControllerRevision", REVISION("current"), true },
		{ ROLLING, "ControllerRevision", REVISION("update"), true },
		{ SET("OnDelete", ""), "ControllerRevision", REVISION("current"), false },
		{ SET("OnDelete", "\"roost.io/fallback\":\"current\""), "ControllerRevision",
		  REVISION("current"), true },
		{ ROLLING, "ReplicaSet", "{\"spec\":{\"replicas\":0," TEMPLATE "}}", false },
		{ ROLLING, "ReplicaSet", "{\"spec\":{\"replicas\":1," TEMPLATE "}}", true },
		{ ROLLING, "Deployment", "{\"spec\":{\"replicas\":0," TEMPLATE "}}", true },
		{ ROLLING, "StatefulSet", "{\"spec\":{\"replicas\":0," TEMPLATE "}}", true },
		{ ROLLING, "Pod", "{\"spec\":" POD_SPEC "}", true },
		{ ROLLING, "Pod", "{\"spec\":" POD_SPEC ",\"status\":{\"phase\":\"Failed\"}}",
		  false },
	};
	(void)unused;
	for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
		_cleanup_json_ json_t *candidates = json_pack("{s:b}", COPY, true);
		_cleanup_json_ json_t *revisions = json_object();
		struct act_copy_search search = { candidates, revisions };
		strike(&search, "StatefulSet", cases[i].set);
		strike(&search, cases[i].kind, cases[i].object);
		if (cases[i].keeps != (json_object_size(candidates) == 0))
			fail_msg("case %zu", i);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(only_pods_and_what_can_create_them_keep_a_copy),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
