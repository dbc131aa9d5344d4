/* ALTER TABLE … MODIFY COLUMN: what the column keeps, which type may become which, and the check of the stored rows.
 * Thread: the session's, without the catalog's lock. */
#ifndef ROOST_ENGINE_SQL_DDL_MODIFY_H
#define ROOST_ENGINE_SQL_DDL_MODIFY_H

#include "engine/catalog/state/meta.h"
#include "engine/sql/session/session.h"

/* Completes a step of alter_table for the table t. If not every value converts, appends {column, type, condition} to `checks`;
 * the condition is true for those that do not. */
int sql_modify_complete(struct sql_session *s, const struct meta_table *t, json_t *step,
                        json_t *checks, struct err *err);

enum { SQL_MODIFY_OVERWRITTEN = 1 };
/* Error 1292 names a value that fails a check. SQL_MODIFY_OVERWRITTEN, with the same message: only rows fail that have been
 * overwritten or deleted, and that a compaction would remove. */
int sql_modify_check(struct sql_session *s, const struct meta_table *t, const json_t *checks,
                     struct err *err);

#endif
