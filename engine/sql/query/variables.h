/* User and system variables in queries, and expressions on the right side of SET.
 *
 * Thread: the session's. A user variable is stored as a literal ('text', 5, 1.5, NULL). */
#ifndef ROOST_ENGINE_SQL_VARIABLES_H
#define ROOST_ENGINE_SQL_VARIABLES_H

#include "engine/sql/session/session_priv.h"
#include "engine/sql/session/vars.h"
#include "lib/base/buf.h"

/* The scope that "global.x" and the like say (else *scope stays), and the name without it. */
const char *sql_var_scoped(const char *name, enum sql_scope *scope);

/* The `variable` of qp_options; 1193 for an unknown one. */
struct sql_token;
int sql_variable_literal(void *session, const struct sql_token *name, char **ret, struct err *err);
/* The value of an expression as text (NULL: SQL NULL) and as a literal; both malloc'd. */
int sql_variables_eval(struct sql_session *s, const char *expression, char **ret_text,
                       char **ret_literal, struct err *err);

/* Gives a parsed query the session's sql_select_limit, unless it has a limit. */
void sql_variables_limit(struct sql_session *s, json_t *query);

void sql_put_text(struct buf *out, struct str text); /* 'text' */

#endif
