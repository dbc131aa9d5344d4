#include "scaler/policy/outlook.h"

#include <sys/param.h>

#include "lib/base/clock.h"
#include "lib/data/json.h"

enum { DAYS = 14, GAP_SLOTS = 12 /* a shorter pause does not end a period */ };

static void add_period(json_t *periods, int from, int until, int64_t replicas, int source)
{
	autofree char *begin = xasprintf("%02d:%02d", from / 60, from % 60),
		      *end = xasprintf("%02d:%02d", until / 60, until % 60);
	json_array_append_new(periods, json_pack("{s:s, s:s, s:I, s:s}", "from", begin, "until",
	                                         end, "replicas", (json_int_t)replicas, "reason",
	                                         policy_reason_names[source]));
}

/* The most that the sources after this one plan from slot `from` to slot `last`. */
static int64_t covered(const struct policy_plan *plan, int source, int from, int last)
{
	int64_t most = 0;
	for (int other = source + 1; other < POLICY_LEARNED; other++)
		for (int slot = from; slot <= last; slot++)
			most = MAX(most, plan->nodes[other][slot]);
	return most;
}

static void add_learned(const struct policy_plan *plan, int source, const struct source_limits *l,
                        json_t *periods)
{
	const int16_t *nodes = plan->nodes[source];
	for (int from = 0; from < POLICY_SLOTS; from++) {
		int64_t most = nodes[from];
		int last = from;
		if (most <= l->min)
			continue;
		for (int slot = from; slot < MIN(last + GAP_SLOTS, POLICY_SLOTS); slot++) {
			last = nodes[slot] > l->min ? slot : last;
			most = MAX(most, nodes[slot]);
		}
		if (most > covered(plan, source, from, last))
			add_period(periods, from * POLICY_SLOT_MIN, (last + 1) * POLICY_SLOT_MIN,
			           MIN(most, l->max), source);
		from = last;
	}
}

/* Adds the close's periods in the calendar's time zone, which can differ from the close's own by more than a day. */
static void add_declared(const struct policy_calendar *c, const struct policy_close *close,
                         int64_t day, int64_t max, json_t *periods)
{
	struct policy_span span;
	for (int64_t own = day - 2; own <= day + 2; own++) {
		if (!policy_calendar_closes_on(c, close, own, &span) ||
		    policy_calendar_day(c, span.from_ms) != day)
			continue;
		const int until = policy_calendar_minute(c, span.until_ms);
		add_period(periods, policy_calendar_minute(c, span.from_ms),
		           until ? until : POLICY_MINUTES, MIN(close->replicas, max),
		           POLICY_DECLARED);
	}
}

static json_t *day_of(const struct policy_calendar *c, const struct policy_plan *plan,
                      const struct source_limits *l, int64_t day)
{
	const struct policy_month month = policy_calendar_month(c, day, 0);
	const int at = policy_month_position(&month, day);
	json_t *j = policy_usage_date(day), *periods = json_array();
	if (at) {
		json_object_set_new(j, "workingDay", json_integer(at));
		json_object_set_new(j, "workingDayFromEnd", json_integer(at - month.n - 1));
	}
	for (const struct policy_close *close = c->closes; close < c->closes + c->n_closes; close++)
		add_declared(c, close, day, l->max, periods);
	for (int source = POLICY_LEARNED - 1; source >= 0; source--)
		add_learned(plan, source, l, periods);
	json_object_set_new(j, "periods", periods);
	return j;
}

json_t *policy_outlook(const struct policy_forecast *f, const struct source_limits *l,
                       int64_t real_ms)
{
	const struct policy_calendar *c = policy_forecast_calendar(f);
	const int64_t today = policy_calendar_day(c, real_ms);
	autofree struct policy_plan *plans = xcalloc(DAYS, sizeof(*plans));
	autofree char *zone = data_zone_name(&c->zone);
	char updated[CLOCK_RFC3339_MAX];
	json_t *days = json_array();
	if (c->learn && policy_history_days(f->history) > 1)
		policy_plan_days(f->history, c, today, today, DAYS, plans);
	for (int i = 0; c->enabled && i < DAYS; i++)
		json_array_append_new(days, day_of(c, &plans[i], l, today + i));
	clock_rfc3339(real_ms, updated);
	json_t *j = json_pack("{s:s, s:s, s:b, s:b, s:o, s:o}", "updated", updated, "timeZone",
	                      zone, "enabled", c->enabled, "learn", c->learn, "plan", days, "usage",
	                      policy_usage_encode(&f->usage));
	if (f->error)
		json_object_set_new(j, "error", data_json_string(f->error, "forecast is invalid"));
	return j;
}

json_t *policy_outlook_brief(const struct policy_forecast *f, const struct source_limits *l,
                             int64_t real_ms)
{
	enum { PERIODS_MAX = 12, WEEK = 7 };
	static const struct policy_plan none;
	if (!f)
		return NULL;
	const struct policy_calendar *c = policy_forecast_calendar(f);
	const int64_t today = policy_calendar_day(c, real_ms);
	autofree char *zone = data_zone_name(&c->zone);
	json_t *days = json_array();
	for (int64_t day = today; c->enabled && day <= today + 1; day++) {
		const int64_t at = day - f->today + 1;
		json_t *one = day_of(
			c, c->learn && f->plans && at >= 0 && at <= 2 ? &f->plans[at] : &none, l,
			day);
		json_t *periods = json_object_get(one, "periods");
		while (json_array_size(periods) > PERIODS_MAX)
			json_array_remove(periods, PERIODS_MAX);
		json_array_append_new(days, one);
	}
	struct policy_usage week = f->usage;
	for (; week.n && week.days->day <= today - WEEK; week.n--)
		week.days++;
	return json_pack("{s:s, s:o, s:o, s:o, s:o*}", "timeZone", zone, "today",
	                 policy_usage_date(today), "plan", days, "usage",
	                 policy_usage_encode(&week), "error",
	                 f->error ? data_json_string(f->error, "forecast is invalid") : NULL);
}
