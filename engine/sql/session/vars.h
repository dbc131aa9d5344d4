/* System variables: the one table of them, and their values for a session.
 *
 * Thread: the session's. A value is the session's, else the catalog's (SET GLOBAL), else the table's default.
 * StarRocks' own variables and those that MySQL clients ask for when they connect; unknown ones are error 1193. */
#ifndef ROOST_ENGINE_SQL_VARS_H
#define ROOST_ENGINE_SQL_VARS_H

#include "engine/scheduler/coord/settings.h"
#include "engine/parser/grammar/statement.h"
#include "engine/sql/result/rows.h"
#include "engine/sql/session/session_priv.h"

enum sql_var_type { SQL_VAR_STRING, SQL_VAR_INT, SQL_VAR_BOOL };

/* The value as text (BOOL: "true" or "false"); *ret is malloc'd. */
int sql_var_get(struct sql_session *s, const char *name, enum sql_scope scope, char **ret,
                enum sql_var_type *ret_type, struct err *err);
/* value NULL: DEFAULT. Checks type and range; GLOBAL goes through the catalog. */
int sql_var_set(struct sql_session *s, const char *name, enum sql_scope scope, const char *value,
                struct err *err);
void sql_var_list(struct sql_session *s, enum sql_scope scope, struct sql_rows *rows);
void sql_var_list_verbose(struct sql_session *s, struct sql_rows *rows); /* with their defaults */

/* Stores the checked value of a global variable. */
int sql_var_store(struct sql_session *s, const char *name, const char *value, struct err *err);

char *sql_session_text(struct sql_session *s, const char *variable); /* malloc'd */
bool sql_session_is_auto(struct sql_session *s, const char *variable);
bool sql_session_limits_rows(struct sql_session *s); /* It has a sql_select_limit. */
/* Returns the session's dialect as a value of sql_dialect. */
const char *sql_var_dialect(const struct sql_session *s);
/* Values of exchange_medium and query_goal; false: it is none. */
bool sql_var_medium(const char *text, enum coord_medium *ret);
bool sql_var_goal(const char *text, enum coord_goal *ret, double *ret_limit);

/* Takes the global values that must not change under a connected client. */
void sql_var_note_login(struct sql_session *s);

#endif
