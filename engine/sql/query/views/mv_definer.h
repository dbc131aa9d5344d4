/* A materialized view's query runs as its creator. Thread: any. */
#ifndef ROOST_ENGINE_SQL_QUERY_MV_DEFINER_H
#define ROOST_ENGINE_SQL_QUERY_MV_DEFINER_H

#include <jansson.h>

#include "engine/sql/session/query.h"

/* Records the session's user and active roles in the properties of a new view. Root is not recorded. */
void sql_mv_set_definer(const struct sql_session *s, json_t *properties);
/* Gives cx the creator's user and session, which the caller frees also after a failure. For root, cx is unchanged and *ret is NULL.
 * 1045: the creator was dropped. */
int sql_mv_as_definer(struct sql_query_context *cx, const json_t *properties,
                      struct sql_session **ret, struct err *err);
/* Adds the creator to the message of a denial; returns rc. */
int sql_mv_name_definer(const struct sql_session *definer, int rc, struct err *err);

#endif
