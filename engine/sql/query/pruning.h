/* Gives pruning (planner/query/prune/pruner.h) the parser, the workers and the cache of a query. Thread: the session's. */
#pragma once

#include "engine/planner/query/prune/pruner.h"
#include "engine/sql/query/query_priv.h"

/* Returns a pruner for q's bound query. The caller clears it. */
struct plan_pruner sql_pruner(struct sql_query *q);
#define _cleanup_pruner_ _cleanup_(plan_pruner_clear)

/* Prunes the partitions of Roost's own tables beyond what binding has done, and gives deferred tables their files. Returns false if a deferred
 * table has changed, so that the snapshot must be repeated. */
bool sql_query_prune(struct sql_query *q);
