/* Writes that copy stored rows: compaction, and the rewrite of a table. Thread: the statement's. */
#ifndef ROOST_ENGINE_SQL_QUERY_COPY_H
#define ROOST_ENGINE_SQL_QUERY_COPY_H

#include "engine/sql/session/query.h"

/* sql_query_insert() without a query: each column that the transaction writes is read from the same column of the table `from`, in
 * the same database. The binding ensures that a column's name identifies it. */
int sql_copy_rows(const struct sql_query_context *cx, const struct sql_insert *insert,
                  const char *from, uint64_t *ret_rows, struct err *err);

#endif
