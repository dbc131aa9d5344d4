/* What statistics say about a bound query, before the optimizer is called. Thread: one. */
#ifndef ROOST_ENGINE_PLANNER_DISTRIBUTE_FANOUT_H
#define ROOST_ENGINE_PLANNER_DISTRIBUTE_FANOUT_H

#include "engine/planner/placement/plan.h"

/* Those of the table's present columns, borrowed until stats_put(); NULL: none. fetches: as stats_get(), else as stats_peek(). */
const struct stats_table *plan_table_statistics(struct stats *stats, const struct plan_table *table,
                                                bool fetches);
/* The lesser of what the statistics (may be NULL) and the bounds of external files say; 0: not known. */
double plan_column_values(const struct stats_table *known, const struct plan_table *table,
                          const char *column);
/* The number of distinct values of a column; 0: not known. */
double plan_known_values(struct stats *stats, const struct plan_table *table, const char *column);
/* Whether some join order pairs two tables on columns with few values, and so makes more rows than the largest table has. DuckDB has
 * no distinct counts for our scans, and takes such a join for the cheapest, so the planner must order the joins itself. */
bool plan_may_fan_out(const struct plan_query *q, struct stats *stats);

#endif
