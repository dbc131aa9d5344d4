/* Any forecast field is either rejected, with a calendar that forecasts nothing, or gives a plan. */
#include <assert.h>

#include "lib/data/json.h"
#include "scaler/policy/outlook.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);
int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	const int64_t now_ms = INT64_C(1798761600000);
	const struct source_limits limits = { .max = 10 };
	autofree char *text = str_dup((struct str){ (const char *)data, size });
	_cleanup_(policy_forecast_freep) struct policy_forecast *f = policy_forecast_new();
	struct policy_state s = { 0 };
	const int rc = policy_forecast_configure(f, text, NULL, &(struct err)ERR_INIT);
	policy_history_note(f->history, now_ms - 86400000, 3);
	policy_history_note(f->history, now_ms, 3);
	policy_foresee(f, &limits, now_ms, &s);
	assert(rc == 0 || (s.forecast == 0 && str_starts(str_of(f->error), "forecast")));
	_cleanup_json_ json_t *stored = NULL, *outlook = NULL;
	if (data_json_parse(str_of(text), &stored, NULL) == 0)
		policy_usage_decode(stored, &f->usage);
	outlook = policy_outlook(f, &limits, now_ms);
	assert(outlook);
	return 0;
}
