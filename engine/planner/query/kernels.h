/* Replaces bound expressions with faster functions of executor/functions/kernels.c that have the same results.
 * The same pass applies exact_json.h.
 *
 * This comes last in planning, because partition pruning and stored expressions depend on the binder's output. Thread: any. */
#ifndef ROOST_ENGINE_PLANNER_QUERY_KERNELS_H
#define ROOST_ENGINE_PLANNER_QUERY_KERNELS_H

#include "engine/planner/query/query.h"

/* Steals a reference to the tree, but does not change it: the result shares its other nodes. */
json_t *plan_use_kernels(const struct plan_query *q, json_t *tree);

#endif
