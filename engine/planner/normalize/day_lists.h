/* BI tools select a period by listing its days, often as midnights. Ranges are cheaper to plan, prune by and evaluate.
 * Thread: the query's. */
#pragma once

#include "engine/planner/query/query.h"

/* Returns whether the node is an IN list that starts with a date and is long enough for normalize_day_lists(). */
bool normalize_lists_days(const json_t *node);
/* Rewrites IN lists of dates on a scan's column in place: as a few ranges if possible, and otherwise without casts. */
void normalize_day_lists(struct plan_query *q);
