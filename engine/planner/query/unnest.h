/* Turns the table function unnest() into DuckDB's operator of that name, which expands each row where it is. As a lateral join, it
 * would hash every array and could not be distributed. Thread: one. */
#ifndef ROOST_ENGINE_PLANNER_QUERY_UNNEST_H
#define ROOST_ENGINE_PLANNER_QUERY_UNNEST_H

#include <jansson.h>

/* Returns a new reference: to a rewritten copy of the bound query, or to the query itself if it has no such function. The result is
 * for DuckDB only, because other rules assume that a select list does not multiply rows. */
json_t *plan_lower_unnest(json_t *node);

#endif
