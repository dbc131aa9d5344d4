/* What makes a table's definition valid, for CREATE TABLE and ALTER TABLE alike. Thread: the session's, without the catalog's lock. */
#ifndef ROOST_ENGINE_SQL_DDL_DEFINITION_H
#define ROOST_ENGINE_SQL_DDL_DEFINITION_H

#include "engine/catalog/state/meta.h"
#include "engine/sql/session/session.h"

/* Converts the text as an INSERT into the column does. *ret (malloc'd; ret may be NULL): the result, as the executor reads it back.
 * Error 1067: it does not fit. */
int sql_definition_convert(struct sql_server *server, const json_t *column, const char *text,
                           char **ret, struct err *err);
/* The same for the column's default, if that is a constant. */
int sql_definition_check_default(struct sql_server *server, const json_t *column, struct err *err);
/* payload: of alter_table. Appends the steps that keep keys, sort order and indexes consistent with its columns, and fails unless
 * CREATE TABLE would accept the result. */
int sql_definition_alter(struct sql_session *s, const struct meta_table *t, json_t *payload,
                         struct err *err);

#endif
