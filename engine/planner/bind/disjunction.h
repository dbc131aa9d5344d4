/* Long ORs of a bound query. Thread: values of one thread. */
#ifndef ROOST_ENGINE_PLANNER_BIND_DISJUNCTION_H
#define ROOST_ENGINE_PLANNER_BIND_DISJUNCTION_H

#include <jansson.h>

/* Hides the long ORs of the tree from DuckDB's optimizer. */
void bind_shield_disjunctions(json_t *tree);

#endif
