/* Evaluates the queries of audit logs: estimates their CPU times, finds the close, and replays them.
 *
 * Thread: the call uses one for each simulated pool. */
#ifndef ROOST_SCALER_EVALUATE_PAST_H
#define ROOST_SCALER_EVALUATE_PAST_H

#include "scaler/evaluate/audit.h"
#include "scaler/evaluate/comparison.h"

/* Evaluates a sorted audit log. On entry, `c` has only its settings. measured_pct is the pool's mean CPU utilization in that period, or
 * 0. After an error, `c` has no results that may be shown. */
int evaluate_past(const struct evaluate_audit *audit, double measured_pct,
                  struct evaluate_comparison *c, struct err *err);

#endif
