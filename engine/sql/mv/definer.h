/* A materialized view is refreshed only while its creator may run its query. Thread: any. */
#ifndef ROOST_ENGINE_SQL_MV_DEFINER_H
#define ROOST_ENGINE_SQL_MV_DEFINER_H

#include <jansson.h>

#include "engine/sql/session/session.h"

/* Records the session's user and active roles in the properties of a new view. Root is not recorded. */
void sql_mv_set_definer(const struct sql_session *s, json_t *properties);
int sql_mv_check_definer(struct sql_server *server, const json_t *properties, struct err *err);

#endif
