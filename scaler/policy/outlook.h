/* The document that `kubectl roost forecast` shows: the plan for the next days, and the node time of the last ones.
 *
 * Thread: one owner; no clock, no I/O. */
#ifndef ROOST_SCALER_POLICY_OUTLOOK_H
#define ROOST_SCALER_POLICY_OUTLOOK_H

#include "scaler/policy/foresee.h"

/* {"updated", "timeZone", "enabled", "learn", "error", "usage": as in usage.h, "plan": [{"date", "weekday", "workingDay",
 * "workingDayFromEnd", "periods": [{"from", "until", "replicas", "reason"}]}]} */
json_t *policy_outlook(const struct policy_forecast *f, const struct source_limits *l,
                       int64_t real_ms);
/* Cheap, and small enough for an HTTP header: the first periods of today and tomorrow, and a week's usage. NULL if f is. */
json_t *policy_outlook_brief(const struct policy_forecast *f, const struct source_limits *l,
                             int64_t real_ms);

#endif
