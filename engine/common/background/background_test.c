#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "engine/common/background/background.h"
#include "engine/common/rpc.h"
#include "engine/common/sqlerr.h"
#include "lib/base/mem.h"
#include "lib/data/json.h"

static void errors_are_typed(void **state)
{
	static const struct {
		int code, cause;
		bool transient, outage;
	} cases[] = {
		{ SQL_ERR(1064), RPC_CAUSE_NONE, false, false },
		{ SQL_ERR(1064), RPC_CAUSE_UNAVAILABLE, true, true },
		{ SQL_ERR(1105), RPC_CAUSE_DENIED, true, false },
		{ SQL_ERR(1146), RPC_CAUSE_NONE, false, false },
		{ SQL_ERR(5905), RPC_CAUSE_NONE, true, true },
		{ -ECONNREFUSED, RPC_CAUSE_NONE, true, true },
		{ -EBADMSG, RPC_CAUSE_NONE, false, false },
	};
	(void)state;
	for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
		const struct err err = { .code = cases[i].code, .cause = cases[i].cause };
		assert_int_equal(background_is_transient(&err), cases[i].transient);
		assert_int_equal(background_is_outage(&err), cases[i].outage);
	}
	assert_int_equal(background_backoff_ms(3), 2000);
	assert_int_equal(background_backoff_ms(UINT32_MAX), 30000);
}

static void successes_displace_no_failure(void **state)
{
	const struct err err = { .code = -EIO, .msg = "down" };
	(void)state;
	for (int i = 0; i < 4; i++)
		background_report(BACKGROUND_PIPE, i == 2 ? NULL : &err, "p");
	for (int i = 0; i < 2 * BACKGROUND_HISTORY; i++)
		background_report(BACKGROUND_PIPE, NULL, "other %d", i);
	_cleanup_json_ json_t *all = background_history();
	assert_int_equal(json_array_size(all), BACKGROUND_HISTORY + 2);
	assert_int_equal(data_get_int(json_array_get(all, BACKGROUND_HISTORY), "runs", 0), 2);
	assert_string_equal(data_text(json_array_get(all, BACKGROUND_HISTORY + 1), "error"),
	                    "down");
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(errors_are_typed),
		cmocka_unit_test(successes_displace_no_failure),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
