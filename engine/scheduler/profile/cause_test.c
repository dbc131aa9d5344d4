#include "engine/scheduler/profile/cause.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "lib/base/mem.h"
#include "lib/data/json.h"

#define STAGE(fields) "'run_ms':1000,'stages':[{'task_ms':5},{'task_ms':1000," fields "}]"
#define JOIN(rows)                                                              \
	"'operators':[{'depth':1,'name':'HASH_JOIN','time_us':9e5,'rows':" rows \
	"},{'depth':2,'rows':1e6},{'depth':2,'rows':10}]"

static void the_cause_follows_the_measurements(void **state)
{
	static const char *const cases[][2] = {
		{ "'queue_ms':900,'wait_reason':'no_cn'", "waited for 900 of 1000 ms (no_cn)" },
		{ "'error':'x','run_ms':1000,'stages':[{'tasks':8,'done':8,'task_ms':400,'wall_ms':"
		  "50},{'tasks':2}]",
		  "Stage 1 had finished 0 of 2" },
		{ STAGE("'cpu_ms':990,'operators':[{'name':'OUTPUT','time_us':9e5}]"),
		  "900 ms together" },
		{ STAGE("'cpu_ms':990,'operators':[{'depth':1,'name':'HASH_JOIN','rows':1e6},{'"
		        "depth':2,'name':'UNNEST','rows':1e6,'time_us':9e5},{'depth':3,'rows':10}"
		        "]"),
		  "UNNEST was the slowest" },
		{ "'plan_ms':900", "Planning" },
		{ "'send_ms':900", "Sending" },
		{ "'run_ms':1000,'attempts':3", "3 attempts" },
		{ "'run_ms':1000,'stages':[{'task_ms':5}]", "unknown" },
		{ STAGE("'cpu_ms':990," JOIN("9e6")),
		  "stage 1, a join multiplied 1000010 input rows into 9000000" },
		{ STAGE("'cpu_ms':990," JOIN("1e6")), "HASH_JOIN was the slowest" },
		{ STAGE("'cpu_ms':100,'remote_bytes':2097152"), "cold, and 2.0 MiB" },
		{ STAGE("'cpu_ms':100,'remote_bytes':2097152,'links':[{}]"), "stage 1, 2.0 MiB" },
		{ STAGE("'cpu_ms':990,'remote_bytes':2097152"), "unknown" },
		{ STAGE("'cpu_ms':100"), "100 ms of CPU time in 1000 ms" },
		{ STAGE("'cpu_ms':990,'scan':{'rows':1e7,'predicate':2e5}"), "unknown" },
	};
	(void)state;
	for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
		autofree char *text = xasprintf("{'total_ms':1000,%s}", cases[i][0]);
		for (char *quote = text; (quote = strchr(quote, '\''));)
			*quote = '"';
		_cleanup_json_ json_t *profile = json_loads(text, 0, NULL);
		assert_non_null(profile);
		autofree char *cause = profile_cause(profile);
		if (!strstr(cause ? cause : "unknown", cases[i][1]))
			fail_msg("%s: %s", text, cause ? cause : "unknown");
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = { cmocka_unit_test(the_cause_follows_the_measurements) };
	return cmocka_run_group_tests(tests, NULL, NULL);
}
