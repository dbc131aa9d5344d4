/* ALTER TABLE … MODIFY COLUMN: what the column keeps, and which type may become which.
 * Thread: the session's, without the catalog's lock. */
#ifndef ROOST_ENGINE_SQL_DDL_MODIFY_H
#define ROOST_ENGINE_SQL_DDL_MODIFY_H

#include "engine/catalog/state/meta.h"
#include "engine/sql/session/session.h"

/* Completes a step of alter_table for the table t. If not every value converts, appends {column, type, condition} to `checks`;
 * the condition is true for those that do not. */
int sql_modify_complete(struct sql_session *s, const struct meta_table *t, json_t *step,
                        json_t *checks, struct err *err);

#endif
