/* A pool's node time on each of the last local days, by the reason for each node.
 *
 * Thread: one owner. A zeroed value is empty. */
#ifndef ROOST_SCALER_POLICY_USAGE_H
#define ROOST_SCALER_POLICY_USAGE_H

#include <jansson.h>

#include "scaler/policy/plan.h"
#include "scaler/policy/policy.h"

enum { POLICY_USAGE_DAYS = 14 };

/* These follow those of enum policy_source. */
enum policy_reason {
	POLICY_FOR_CYCLE = POLICY_DECLARED + 1,
	POLICY_FOR_MINIMUM,
	POLICY_FOR_QUERIES,
	POLICY_FOR_RESERVE,
	POLICY_REASONS,
};
/* Stored, and shown to users. */
extern const char *const policy_reason_names[POLICY_REASONS];

struct policy_usage {
	struct policy_usage_day {
		int64_t day;
		int64_t node_ms[POLICY_REASONS];
	} *days; /* oldest first */
	size_t n;
	int64_t noted_ms;
};
void policy_usage_release(struct policy_usage *u);

/* Counts the time since the last call, unless that is longer than POLICY_GAP_MS. */
void policy_usage_note(struct policy_usage *u, int64_t day, int64_t real_ms, int64_t nodes,
                       const struct source_limits *l, const struct policy_state *s);
void policy_usage_add(struct policy_usage *u, const struct policy_usage *more);

/* [{"date": "2027-01-04", "weekday": "Mon", "nodeSeconds": {"queries": 7200}}] */
json_t *policy_usage_encode(const struct policy_usage *u);
/* Adds the days of such a list, and skips what is invalid. */
void policy_usage_decode(const json_t *list, struct policy_usage *u);
/* The date and the weekday, as in that list. */
json_t *policy_usage_date(int64_t day);

#endif
