/* Lowers the JSON functions of parser/ast/json_call.h. DuckDB's JSON functions and casts read every fraction as a DOUBLE, so from
 * feature level 14 on they get forms that keep all digits. Thread: any. */
#ifndef ROOST_ENGINE_PLANNER_QUERY_EXACT_JSON_H
#define ROOST_ENGINE_PLANNER_QUERY_EXACT_JSON_H

#include <jansson.h>

/* For kernels.h: what replaces a call whose operands are lowered, or NULL. */
json_t *plan_exact_json(const json_t *call, int level);

#endif
