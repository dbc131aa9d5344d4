/* Weakens a condition to one on a single column, which can be evaluated for each of that column's days or values. Thread: any. */
#pragma once

#include <stdint.h>

#include "engine/planner/query/prune/condition.h"

struct plan_projection {
	const char *relation, *column;
	/* True if the column is a DATETIME and the result tests the start of its day. */
	bool by_day;
	bool shifted;  /* True if the result tests the column after a time zone conversion. */
	json_t *shift; /* The first time zone conversion that was found. Initialize it to NULL. */
};
void plan_projection_clear(struct plan_projection *p);

/* Returns a new condition that is true for the column's value or day whenever e is true, or NULL if there is none. The result reads no
 * other column of the relation. */
json_t *plan_project(struct plan_projection *p, json_t *e);
/* Returns the minimum and maximum microseconds by which the time zone conversion moves a time. Both are 0 without a conversion. */
void plan_projection_offsets(const struct plan_projection *p, int64_t *ret_least,
                             int64_t *ret_most);
