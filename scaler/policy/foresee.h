/* A pool's forecast: declared closes (calendar.h), earlier days (plan.h) and cycles within the day (cycle.h).
 *
 * A learned forecast only bridges a rise in demand. It begins a lead time before the rise and ends a grace period after it. By then
 * the measured demand holds the nodes, or nobody has come and they leave.
 * Thread: one owner; no clock, no I/O. Times are real time. */
#ifndef ROOST_SCALER_POLICY_FORESEE_H
#define ROOST_SCALER_POLICY_FORESEE_H

#include "scaler/policy/plan.h"
#include "scaler/policy/policy.h"
#include "scaler/policy/usage.h"

struct policy_forecast {
	struct policy_history *history;
	struct policy_calendar *calendar; /* NULL: the defaults, in UTC */
	char *error;                      /* why the calendar cannot be read; or NULL */
	struct policy_usage usage;
	int64_t minute;    /* + 1, of the last look ahead; 0: look again */
	int64_t today;     /* of the plans */
	int replan_minute; /* of the day, before noon; until then the previous day's plans serve */
	struct policy_plan *plans; /* yesterday's, today's and tomorrow's; or NULL */
};

struct policy_forecast *policy_forecast_new(void);
struct policy_forecast *policy_forecast_copy(const struct policy_forecast *f);
void policy_forecast_free(struct policy_forecast *f);
/* As policy_calendar_parse(). A failure also sets f->error. */
int policy_forecast_configure(struct policy_forecast *f, const char *text, const char *zone,
                              struct err *err);
const struct policy_calendar *policy_forecast_calendar(const struct policy_forecast *f);
/* Takes ownership of a stored history, in place of its own up to the last stored day. */
void policy_forecast_restore(struct policy_forecast *f, struct policy_history *h);

/* Before each step: sets the state's forecasts. It computes them once a minute. */
void policy_foresee(struct policy_forecast *f, const struct source_limits *l, int64_t real_ms,
                    struct policy_state *s);
/* After each step: records the need, and the node time by its reason. */
void policy_forecast_note(struct policy_forecast *f, const struct source_limits *l,
                          const struct source_snapshot *snap, int64_t real_ms,
                          const struct policy_state *s);

DEFINE_CLEANUP(struct policy_forecast, policy_forecast_free)

#endif
