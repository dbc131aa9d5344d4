/* The partitions of a view that a refresh covers. Thread: any. */
#ifndef ROOST_ENGINE_SQL_MV_RANGE_H
#define ROOST_ENGINE_SQL_MV_RANGE_H

#include "engine/planner/rewrite/rewrite.h"

enum { SQL_MV_FULL_REFRESH = 1 };
/* Sets chosen[i] for the units that have rows of the view's partitions in range {start, end} or {values}; end is exclusive.
 * SQL_MV_FULL_REFRESH: the view's partitions do not follow those of its base table. 1064: a bound is invalid. */
int sql_mv_choose_units(const struct rewrite_view *v, const json_t *range, bool *chosen,
                        struct err *err);
/* The same without a range: all but the expired ones, and if automatic only those within auto_refresh_partitions_limit. */
int sql_mv_choose_current(const struct rewrite_view *v, bool automatic, bool *chosen,
                          struct err *err);

#endif
