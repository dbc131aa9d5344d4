/* DuckDB's JSON functions and casts read every fraction as a DOUBLE. This replaces them in bound expressions with forms that keep
 * all digits. It needs feature level 14, and uses only functions that every worker of that level has. Thread: any. */
#ifndef ROOST_ENGINE_PLANNER_QUERY_EXACT_JSON_H
#define ROOST_ENGINE_PLANNER_QUERY_EXACT_JSON_H

#include "engine/planner/query/substitute.h"

/* Returns a new reference. */
json_t *plan_exact_json(json_t *tree);
/* For another pass: the replacement of one node, with fn applied to its operands, or NULL. */
json_t *plan_exact_json_node(json_t *node, plan_substitute_fn *fn);

#endif
