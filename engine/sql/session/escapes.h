/* In the Trino dialect, sql_mode includes NO_BACKSLASH_ESCAPES, because MySQL's drivers choose their escaping by it.
 * The mode is not stored: it follows sql_dialect. Thread: the session's. */
#ifndef ROOST_ENGINE_SQL_SESSION_ESCAPES_H
#define ROOST_ENGINE_SQL_SESSION_ESCAPES_H

#include "engine/sql/session/session.h"

/* The stored sql_mode (taken over) as the client sees it; malloc'd. */
char *sql_escapes_shown(struct sql_session *s, char *mode);
/* The client's sql_mode as it is stored; malloc'd. */
char *sql_escapes_stored(const struct sql_session *s, const char *mode);
/* Rejects a string whose end depends on a mode that the client may not know. */
int sql_session_check_quoting(const struct sql_session *s, struct str sql, struct err *err);

#endif
