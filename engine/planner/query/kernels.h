/* The last pass over a bound tree. It chooses the implementation of each call for a feature level: its body (parser/ast/call.h), a faster
 * function of executor/functions/kernels.c, or the exact JSON of exact_json.h.
 *
 * Partition pruning and view matching read the tree before it. Stored digests cover the bodies, but no choice of a level. Thread: any. */
#ifndef ROOST_ENGINE_PLANNER_QUERY_KERNELS_H
#define ROOST_ENGINE_PLANNER_QUERY_KERNELS_H

#include "engine/planner/query/query.h"

/* Returns a new reference. The tree does not change, and the result shares its other nodes.
 * Level 0 lowers only the calls that DuckDB does not know. */
json_t *plan_lower(json_t *tree, int level);
/* The same for the query's level. Steals a reference to the tree. */
json_t *plan_use_kernels(const struct plan_query *q, json_t *tree);

#endif
