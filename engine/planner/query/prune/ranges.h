/* Turns conditions that pruning does not understand into ranges of a date or integer column.
 *
 * The conditions are evaluated for each day or value of a span, and the ranges include all values outside it. So a span is only a hint.
 * Thread: the session's. */
#pragma once

#include "engine/planner/query/prune/evaluate.h"

enum plan_axis {
	PLAN_AXIS_NONE,
	PLAN_AXIS_DAYS,
	PLAN_AXIS_INTEGERS,
	/* The column's integers are likely to prune only if a calendar table supplies them. */
	PLAN_AXIS_DATE_KEY,
};

/* The columns by which a table can be pruned. */
struct plan_axes {
	enum plan_axis (*axis_of)(void *arg, const char *column);
	/* Finds the column's minimum and maximum, as days since 1970 or as integers. Returns false if they are not known. */
	bool (*span_of)(void *arg, const char *column, struct plan_run *ret);
	void *arg;
	int64_t rows;
};

/* Appends ranges to the scan's conditions, and removes the conditions that they stand for from `undecided`. */
void plan_evaluate_ranges(struct plan_pruner *p, struct plan_scan *s, const struct plan_axes *axes,
                          json_t *undecided);
/* Appends the ranges that joins to small tables and subqueries give. */
void plan_look_up_ranges(struct plan_pruner *p, struct plan_scan *s, const struct plan_axes *axes);
