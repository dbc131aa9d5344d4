#include "engine/cluster/nodes/blame.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdint.h>

#include <cmocka.h>

#include "lib/base/mem.h"
#include "lib/data/json.h"

#define GOOD(to) "\"" to "\":{\"ok\":true}"
#define BAD(to) "\"" to "\":{\"ok\":false}"
#define STALLED(to) "\"" to "\":{\"ok\":false,\"stalled_ms\":5}"
#define STORE(ms) STORE_AT("s3", ms)
#define STORE_AT(to, ms) "\"" to "\":{\"ok\":false,\"stalled_ms\":" #ms ",\"storage\":true}"

static void blames_the_worker_that_is_cut_off(void **state)
{
	static const char *const names[] = { "a", "b", "c" };
	static const struct {
		const char *reach[3], *blamed;
		size_t probes;
	} cases[] = {
		{ { STORE(5), GOOD("s3"), "" }, "a", 1 },
		{ { STORE(99000), GOOD("s3"), "" }, "a", 1 },
		{ { STORE_AT("b.store:443", 99000), GOOD("b.store:443"), "" }, "a", 1 },
		{ { STORE_AT("restore:443", 5), GOOD("restore:443"), "" }, "a", 1 },
		{ { STORE_AT("restore:443", 99000), GOOD("restore:443"), "" }, "", 0 },
		{ { STORE(5), STORE(5), BAD("s3") }, "", 1 }, /* an outage */
		{ { STORE(99000), BAD("s3"), BAD("s3") },
		  "",
		  0 },                                           /* a wrong address is forgotten */
		{ { STORE(5), GOOD("s3"), BAD("s3") }, "a", 1 }, /* c does not need it */
		{ { STALLED("b"), BAD("a"), BAD("a") "," GOOD("b") }, "a", 2 },
		{ { STALLED("b"), BAD("a"), GOOD("a") "," BAD("b") }, "b", 2 },
		{ { STALLED("b"), STALLED("a"), GOOD("a") "," GOOD("b") }, "b", 2 },
		{ { STALLED("b") "," STALLED("c"), STALLED("a"), STALLED("a") }, "a", 2 },
		{ { STALLED("dead"), "", "" }, "", 0 },
	};
	(void)state;
	_cleanup_json_ json_t *volumes = json_pack("[s, s]", "http://s3", "https://store/");
	for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
		struct cluster_witness all[3] = { 0 };
		char blamed[4] = "";
		for (size_t k = 0; k < 3; k++) {
			autofree char *text = xasprintf("{%s}", cases[i].reach[k]);
			all[k].rpc = names[k];
			assert_int_equal(data_json_parse(str_of(text), &all[k].reach, NULL), 0);
		}
		_cleanup_json_ json_t *probes = cluster_blame(all, 3, volumes);
		for (size_t k = 0, n = 0; k < 3; k++) {
			if (all[k].misses)
				blamed[n++] = names[k][0];
			json_decref(all[k].reach);
		}
		assert_string_equal(blamed, cases[i].blamed);
		assert_int_equal(json_array_size(probes), cases[i].probes);
	}
}

static void spares_the_end_that_cannot_be_replaced(void **state)
{
	(void)state;
	for (size_t needed = 0; needed < 2; needed++) {
		_cleanup_json_ json_t *a = json_loads("{" STALLED("b") "}", 0, NULL);
		struct cluster_witness all[2] = { { .rpc = "a", .reach = a }, { .rpc = "b" } };
		all[needed].needed = true;
		json_decref(cluster_blame(all, 2, NULL));
		assert_null(all[needed].misses);
		assert_non_null(all[1 - needed].misses);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = { cmocka_unit_test(blames_the_worker_that_is_cut_off),
		                            cmocka_unit_test(
						    spares_the_end_that_cannot_be_replaced) };
	return cmocka_run_group_tests(tests, NULL, NULL);
}
