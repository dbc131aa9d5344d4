/* Plans for the Spark and Flink connectors: a projection and filter of one table, in splits that workers scan on request.
 * Thread: safe. */
#ifndef ROOST_ENGINE_SQL_LOAD_SCAN_H
#define ROOST_ENGINE_SQL_LOAD_SCAN_H

#include <jansson.h>

#include "engine/sql/session/session.h"

/* request: {user, peer, db, table, sql}. Adds StarRocks' `partitions` to the answer, and
 * plan: {ast, columns, input, splits:{id: the input's tablets or objects}, expires, table, peer}. */
int sql_scan_plan(struct sql_server *server, const json_t *request, json_t *answer,
                  struct err *err);
/* Fails if a policy now restricts the user of a plan. request: {user, groups, peer, db, table}. */
int sql_scan_check(struct sql_server *server, const json_t *request, struct err *err);
/* The FE does not learn when a read ends, so it retains the files of a plan for a fixed time. */
void sql_scan_release(bool all);

#endif
