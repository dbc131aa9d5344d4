/* The partitions of an external table's files, in the form of a Roost table's, so that ranges share cache entries alike.
 * Thread: one. */
#ifndef ROOST_ENGINE_PLAN_LAKE_PARTITIONS_H
#define ROOST_ENGINE_PLAN_LAKE_PARTITIONS_H

#include "engine/planner/querycache/split.h"

/* Sets the partition of each of the table's scan ranges. NULL: no column partitions it by value or by time. */
struct meta_partitions *plan_lake_partitions(const struct plan_table *t,
                                             struct plan_cached_range *ranges, size_t n);

#endif
