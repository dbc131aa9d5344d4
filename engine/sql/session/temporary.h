/* Temporary tables (catalog/state/hidden.h). One hides a permanent table of its name from its session, but not from views.
 * Thread: the session's. */
#ifndef ROOST_ENGINE_SQL_SESSION_TEMPORARY_H
#define ROOST_ENGINE_SQL_SESSION_TEMPORARY_H

#include "engine/catalog/state/hidden.h"
#include "engine/parser/grammar/statement.h"
#include "engine/sql/session/session_priv.h"

enum { SQL_TEMPORARY_PREFIX = 48 };
/* A prefix for the names of tables that are dropped after sql_temporary_end(), or after this process has ended. */
void sql_temporary_begin(struct sql_server *server, char prefix[SQL_TEMPORARY_PREFIX]);
void sql_temporary_end(char prefix[SQL_TEMPORARY_PREFIX]);
void sql_temporary_hide(const char *prefix, char *message); /* removes it from the message */

/* The catalog name of a new temporary table, and of an existing one (else NULL); malloc'd. */
char *sql_temporary_name(struct sql_session *s, const char *name);
char *sql_temporary_find(void *session, const char *db, const char *name);
bool sql_temporary_is_own(const struct sql_session *s, const char *name);
/* The reverse: the user's name, within the catalog's. */
const char *sql_temporary_shown(const char *name);
/* Replaces the statement's table names by those of the session's temporary tables. */
int sql_temporary_resolve(struct sql_session *s, struct sql_statement *st, struct err *err);
/* For a statement that outlives the session, where the name of a temporary table would mean the permanent one. */
int sql_temporary_reject(struct sql_session *s, const struct sql_statement *st, struct err *err);
void sql_temporary_drop_all(struct sql_session *s);
/* Any thread. Drops the hidden tables whose session, FE or table no longer exists. */
void sql_temporary_sweep(struct sql_server *server);

#endif
