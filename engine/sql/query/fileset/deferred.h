/* The snapshot of a SELECT copies the files of a table with many partitions only after partition pruning.
 *
 * Thread: the session's. */
#ifndef ROOST_ENGINE_SQL_DEFERRED_H
#define ROOST_ENGINE_SQL_DEFERRED_H

#include "engine/planner/query/query.h"

/* If the table has many partitions, gives its copy everything for pruning except the files, and returns true. The caller holds the catalog's read
 * lock. */
bool sql_defer_files(struct plan_table *copy, const struct meta_table *t);
/* Adds the files that pruning has left. Returns false if a table has changed, so that the snapshot would be inconsistent. */
bool sql_deferred_files(struct meta *m, struct plan_query *q);

#endif
