/* Prunes for min() and max() of a partition column. Metadata proves a value that the result reaches, and rows give the result.
 * Thread: the session's. */
#pragma once

#include "engine/planner/query/prune/evaluate.h"

/* Adds bounds to the scan's conditions if the scan only feeds min() or max(), or is compared with such an aggregate. */
void plan_add_bounds(struct plan_pruner *p, struct plan_scan *s);
/* Replaces count(*) of all rows of an Iceberg table with its value. No other pruning step changes the statement. */
void plan_count_from_manifests(struct plan_pruner *p, const struct plan_table *t);
