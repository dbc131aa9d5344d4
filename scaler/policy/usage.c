#include "scaler/policy/usage.h"

#include <sys/param.h>

#include "lib/base/clock.h"
#include "lib/data/json.h"

enum { DAY_MS = 86400000, DATE_LEN = 10 };

const char *const policy_reason_names[POLICY_REASONS] = {
	[POLICY_DAILY] = "daily forecast",     [POLICY_WEEKLY] = "weekday forecast",
	[POLICY_MONTHLY] = "monthly forecast", [POLICY_DECLARED] = "declared close",
	[POLICY_FOR_CYCLE] = "cycle forecast", [POLICY_FOR_MINIMUM] = "minReplicas",
	[POLICY_FOR_QUERIES] = "queries",      [POLICY_FOR_RESERVE] = "awaiting scale-in",
};

void policy_usage_release(struct policy_usage *u)
{
	free(u->days);
	*u = (struct policy_usage){ 0 };
}

static void add(struct policy_usage *u, int64_t day, int64_t reason, int64_t node_ms)
{
	size_t at = u->n;
	if (node_ms <= 0)
		return;
	while (at && u->days[at - 1].day > day)
		at--;
	if (!at || u->days[at - 1].day != day) {
		u->days = xreallocarray(u->days, u->n + 1, sizeof(*u->days));
		memmove(u->days + at + 1, u->days + at, (u->n++ - at) * sizeof(*u->days));
		u->days[at++] = (struct policy_usage_day){ .day = day };
	}
	u->days[at - 1].node_ms[reason] += node_ms;
	if (u->n > POLICY_USAGE_DAYS)
		memmove(u->days, u->days + 1, --u->n * sizeof(*u->days));
}

void policy_usage_note(struct policy_usage *u, int64_t day, int64_t real_ms, int64_t nodes,
                       const struct source_limits *l, const struct policy_state *s)
{
	/* A node belongs to the first reason that calls for it. */
	const int64_t claims[][2] = { { POLICY_FOR_MINIMUM, l->min },
		                      { POLICY_FOR_QUERIES, s->need },
		                      { s->forecast_source, s->forecast },
		                      { POLICY_FOR_CYCLE, s->cycle },
		                      { POLICY_FOR_RESERVE, nodes } };
	const int64_t passed = real_ms - u->noted_ms;
	int64_t claimed = 0;
	u->noted_ms = real_ms;
	for (size_t i = 0; passed > 0 && passed <= POLICY_GAP_MS && i < ARRAY_LEN(claims); i++) {
		const int64_t upto = MAX(claimed, MIN(claims[i][1], nodes));
		add(u, day, claims[i][0], (upto - claimed) * passed);
		claimed = upto;
	}
}

void policy_usage_add(struct policy_usage *u, const struct policy_usage *more)
{
	for (size_t i = 0; i < more->n; i++)
		for (int reason = 0; reason < POLICY_REASONS; reason++)
			add(u, more->days[i].day, reason, more->days[i].node_ms[reason]);
}

json_t *policy_usage_date(int64_t day)
{
	char text[CLOCK_RFC3339_MAX];
	clock_rfc3339(day * DAY_MS, text);
	return json_pack("{s:s#, s:s}", "date", text, DATE_LEN, "weekday",
	                 policy_calendar_weekday(day));
}

json_t *policy_usage_encode(const struct policy_usage *u)
{
	json_t *list = json_array();
	for (size_t i = 0; i < u->n; i++) {
		json_t *day = policy_usage_date(u->days[i].day), *seconds = json_object();
		for (int reason = 0; reason < POLICY_REASONS; reason++)
			if (u->days[i].node_ms[reason] >= 1000)
				json_object_set_new(
					seconds, policy_reason_names[reason],
					json_integer(u->days[i].node_ms[reason] / 1000));
		json_object_set_new(day, "nodeSeconds", seconds);
		json_array_append_new(list, day);
	}
	return list;
}

void policy_usage_decode(const json_t *list, struct policy_usage *u)
{
	DATA_EACH(day, list) {
		autofree char *midnight = xasprintf("%.20sT00:00:00Z", data_text(day, "date"));
		const json_t *seconds = data_get(day, "nodeSeconds");
		int64_t at_ms = 0;
		if (day_at >= POLICY_USAGE_DAYS || clock_from_rfc3339(midnight, &at_ms) < 0)
			continue;
		for (int reason = 0; reason < POLICY_REASONS; reason++) {
			const int64_t n = data_get_int(seconds, policy_reason_names[reason], 0);
			if (n > 0 && n <= INT32_MAX)
				add(u, at_ms / DAY_MS, reason, n * 1000);
		}
	}
}
