/* The nodes that earlier days predict for a local day, in slots of five minutes. docs/forecast.md gives the rules.
 *
 * Thread: one owner; no clock, no I/O. */
#ifndef ROOST_SCALER_POLICY_PLAN_H
#define ROOST_SCALER_POLICY_PLAN_H

#include "scaler/policy/calendar.h"
#include "scaler/policy/history.h"

enum { POLICY_SLOTS = POLICY_MINUTES / POLICY_SLOT_MIN };

/* The decision log stores these numbers. */
enum policy_source {
	POLICY_DAILY,
	POLICY_WEEKLY,
	POLICY_MONTHLY,
	POLICY_DECLARED,
	POLICY_LEARNED = POLICY_DECLARED, /* so many come from the history */
};

/* The start of a decision's reason, such as "prior days needed". Any number is accepted. */
const char *policy_source_text(int64_t source);

struct policy_plan { /* each source is withdrawn on its own, so they are not merged */
	int16_t nodes[POLICY_LEARNED][POLICY_SLOTS];
};

/* Fills ret[0] to ret[n - 1] for the days from `first` on. Only the days before `today` are evidence. */
void policy_plan_days(const struct policy_history *h, const struct policy_calendar *c,
                      int64_t today, int64_t first, size_t n, struct policy_plan *ret);

/* Whether the difference is more than the noise of a steady load. */
static inline bool policy_exceeds(int64_t nodes, int64_t usual)
{
	return nodes > usual + ((usual + 3) / 5);
}

#endif
