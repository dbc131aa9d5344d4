/* Conflicts by row in Duplicate Key tables. The catalog accepts a delete vector only if its writer has seen all others of the file.
 * A transaction that has not compares them with its own, and has then seen them.
 *
 * Thread: the statement's. */
#ifndef ROOST_ENGINE_SQL_CONFLICT_ROWS_H
#define ROOST_ENGINE_SQL_CONFLICT_ROWS_H

#include "engine/sql/session/query.h"

/* pieces: all that the transaction adds to the table; their marks.seen is updated. *ret_overlap: another one has deleted one of its rows. */
int sql_conflict_rows(const struct sql_query_context *cx, int64_t table, const json_t *pieces,
                      bool *ret_overlap, struct err *err);

#endif
