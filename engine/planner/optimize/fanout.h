/* What statistics say about a bound query, before the optimizer is called. Thread: one. */
#ifndef ROOST_ENGINE_PLANNER_OPTIMIZE_FANOUT_H
#define ROOST_ENGINE_PLANNER_OPTIMIZE_FANOUT_H

#include "engine/planner/placement/plan.h"

/* The number of distinct values of a column; 0: not known. */
double plan_known_values(struct stats *stats, const struct plan_table *table, const char *column);
/* Whether some join order pairs two tables on columns with few values, and so makes more rows than the largest table has. DuckDB has
 * no distinct counts for our scans, and takes such a join for the cheapest, so the planner must order the joins itself. */
bool plan_may_fan_out(const struct plan_query *q, struct stats *stats);

#endif
