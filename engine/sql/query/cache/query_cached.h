/* Whether the planner tries the query cache. Thread: the query's. */
#ifndef ROOST_ENGINE_SQL_QUERY_CACHED_H
#define ROOST_ENGINE_SQL_QUERY_CACHED_H

#include "engine/sql/query/query_priv.h"

/* plan_make() of the bound query, with the query cache if the session uses it and the statement may gain from it. */
int sql_query_plan_cached(struct sql_query *q, struct plan_input *in);
/* Whether its plan bypasses the cache although an equal query has run since, or before. */
bool sql_query_has_recurred(const struct sql_query *q);
/* Whether its earlier runs were too short for the cache; whether a plan bypasses the cache for that reason. */
bool sql_query_is_fast(const struct sql_query *q);
bool sql_query_planned_as_fast(const struct coord_dag *d);

#endif
