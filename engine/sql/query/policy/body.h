/* Parses the bodies of policies, and the views that they read. Thread: the session's. */
#ifndef ROOST_ENGINE_SQL_QUERY_POLICY_BODY_H
#define ROOST_ENGINE_SQL_QUERY_POLICY_BODY_H

#include "engine/sql/query/query_priv.h"

/* Of the session, only the identity counts: not its transaction, database, sql_mode or time zone. */
struct sql_query_context sql_body_context(const struct sql_query_context *of, const char *db,
                                          int64_t mode);
/* These functions report errors in q, and record there whether the text depends on the time. */
int sql_body_parse(struct sql_query *q, const struct sql_query_context *cx, const char *body,
                   json_t **ret);
int sql_body_parse_query(struct sql_query *q, const struct sql_query_context *cx, const char *text,
                         json_t **ret);
/* Implements the `view` callback of struct bind_catalog. */
int sql_body_view(void *query, const struct meta_view *v, json_t **ret_node, char **ret_text,
                  struct err *err);
/* The catalog checks neither privileges nor policies, so what it binds must not run. */
struct bind_catalog sql_body_catalog(struct sql_query *q);

#endif
