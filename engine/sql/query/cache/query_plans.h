/* The validity of a cached plan. Thread: any. */
#ifndef ROOST_ENGINE_SQL_QUERY_PLANS_H
#define ROOST_ENGINE_SQL_QUERY_PLANS_H

#include "engine/sql/plancache/plans.h"
#include "engine/sql/session/session.h"

/* Whether the definitions and entitlements that it was made from are unchanged. */
bool sql_plan_is_valid(const struct sql_server *server, const struct sql_plan *p);

#endif
