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
/* A refresh's error can quote rows of the base tables. Returns the text that replaces it, or NULL for their readers, the creator and operators. */
const char *sql_mv_error_notice(struct sql_session *s, const json_t *properties);
/* The error, which may be NULL or empty, or that notice. */
const char *sql_mv_shown_error(struct sql_session *s, const json_t *properties, const char *error);
/* Sets *ret_invoker if the creator may no longer run the query of this synchronous view. Not under the catalog's lock. */
int sql_mv_check_definer(struct sql_server *server, int64_t view, bool *ret_invoker,
                         struct err *err);

#endif
