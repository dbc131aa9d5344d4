/* Work that reads or deletes a table's rows outside the binder cannot apply its policies. It is refused with error 1142, unless the
 * policies do not restrict the user, or the user could detach them.
 *
 * Thread: the session's, without the catalog's lock. */
#ifndef ROOST_ENGINE_SQL_WRITE_PROTECTED_H
#define ROOST_ENGINE_SQL_WRITE_PROTECTED_H

#include "engine/parser/grammar/statement.h"
#include "engine/sql/session/session.h"

int sql_protected_statement(struct sql_session *s, const struct sql_statement *st, struct err *err);
int sql_protected_read(struct sql_session *s, const char *db, const char *name, struct err *err);
/* The same under the other names of an open external table. */
struct sql_external;
int sql_protected_aliases(struct sql_session *s, const struct sql_external *x, struct err *err);
/* Authorizes a load, which in a table with unique keys can replace hidden rows. *ret_checks gets the checks of its rows
 * (common/exec/row_checks.h), or stays NULL. request: {user, groups?, peer, db, table}. */
int sql_protected_load(struct sql_session *s, const char *db, const char *name, json_t **ret_checks,
                       struct err *err);
int sql_protected_stream_load(struct sql_server *server, const json_t *request, json_t **ret_checks,
                              struct err *err);

#endif
