/* A table that gains row access policies with a new name is like a write of its rows, so they must pass those that restrict the user.
 * Otherwise the call fails with error 1142. Thread: the session's, without the catalog's lock. */
#pragma once

#include "engine/sql/query/external/lake.h"
#include "engine/sql/session/session.h"

/* Checks the table of a RENAME, or one table of a SWAP. If it reads the rows, it adds a guard to the command's payload, so that a
 * write during the check fails the command. */
int sql_new_name_check(struct sql_session *s, const char *db, const char *table, const char *name,
                       json_t *payload, struct err *err);
/* Sets *ret_checked if it reads the rows. The table must then be renamed only if it has not changed. */
int sql_new_name_check_external(struct sql_session *s, const struct sql_external *x,
                                const char *name, bool *ret_checked, struct err *err);
