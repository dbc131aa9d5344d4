#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "engine/common/background/background.h"
#include "engine/common/sqlerr.h"
#include "engine/sql/session/binding.h"
#include "lib/data/json.h"

static void every_retry_is_bounded_and_named(void **state)
{
	(void)state;
	for (enum sql_retry_scope scope = 0; scope <= SQL_RETRY_STATEMENT; scope++) {
		for (enum rpc_cause cause = 0; cause < RPC_CAUSES; cause++) {
			struct sql_retry_history history = { 0 };
			struct sql_retry r = { .scope = scope, .history = &history };
			const bool retried = sql_retry_again(&r, cause);
			_cleanup_json_ json_t *named = sql_retry_json(&history);
			assert_int_equal(json_object_size(named), retried);
			assert_false(retried &&
			             (cause == RPC_CAUSE_NONE || cause == RPC_CAUSE_RAISED));
			r.spent[cause] = UINT8_MAX;
			assert_false(sql_retry_again(&r, cause));
		}
	}
}

static void a_stale_binding_counts_only_if_nothing_was_committed(void **state)
{
	(void)state;
	const struct sql_binding stale = { .stale = true };
	const struct err err = ERR_INIT;
	assert_int_equal(sql_retry_cause(SQL_ERR(1213), NULL, &err), RPC_CAUSE_CONFLICT);
	assert_int_equal(sql_retry_cause(SQL_ERR(1213), &stale, &err), RPC_CAUSE_STALE_BINDING);
	assert_int_equal(sql_retry_cause(-ETIMEDOUT, &stale, &err), RPC_CAUSE_NONE);
	assert_int_equal(sql_retry_cause(0, &stale, &err), RPC_CAUSE_NONE);
}

static void a_job_outlasts_an_outage_but_not_an_error(void **state)
{
	(void)state;
	struct sql_retry retry = { .scope = SQL_RETRY_TASK };
	struct err err = { .code = SQL_ERR(1064), .cause = RPC_CAUSE_DECIMAL_OVERFLOW };
	assert_false(sql_retry_again(&retry, sql_retry_cause(err.code, NULL, &err)));
	err.cause = RPC_CAUSE_NONE;
	assert_false(sql_retry_again(&retry, sql_retry_cause(err.code, NULL, &err)));
	err.cause = RPC_CAUSE_UNKNOWN;
	for (int i = 0; i < 300; i++) {
		assert_int_equal(sql_retry_again(&retry, sql_retry_cause(err.code, NULL, &err)),
		                 i < 4);
		assert_true(sql_retry_again(&retry, RPC_CAUSE_UNAVAILABLE));
	}
	retry.outage_ms -= BACKGROUND_PATIENCE_MS;
	assert_false(sql_retry_again(&retry, RPC_CAUSE_UNAVAILABLE));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_job_outlasts_an_outage_but_not_an_error),
		cmocka_unit_test(every_retry_is_bounded_and_named),
		cmocka_unit_test(a_stale_binding_counts_only_if_nothing_was_committed),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
