/* The statistics of a bound table, native or external. Thread: any. */
#ifndef ROOST_ENGINE_PLANNER_PLACEMENT_STATISTICS_H
#define ROOST_ENGINE_PLANNER_PLACEMENT_STATISTICS_H

#include "engine/cluster/stats/stats.h"
#include "engine/planner/query/query.h"

/* Those of the table's present columns, borrowed until stats_put(); NULL: none. fetches: as stats_get(), else as stats_peek(). */
const struct stats_table *plan_table_statistics(struct stats *stats, const struct plan_table *table,
                                                bool fetches);
/* The lesser of what the statistics (may be NULL) and the bounds of external files say; 0: not known. */
double plan_column_values(const struct stats_table *known, const struct plan_table *table,
                          const char *column);

#endif
