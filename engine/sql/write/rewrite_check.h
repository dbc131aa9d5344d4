/* A last check before a compaction replaces files of an older schema, whose values it has converted. Thread: the statement's. */
#ifndef ROOST_ENGINE_SQL_QUERY_REWRITE_CHECK_H
#define ROOST_ENGINE_SQL_QUERY_REWRITE_CHECK_H

#include "engine/sql/session/query.h"
#include "engine/sql/session/transaction.h"

/* Error 1105 unless the new files have as many rows as the old ones, and as many NULLs in each altered column. */
int sql_rewrite_check(const struct sql_query_context *cx, const struct sql_insert *in,
                      const struct plan_table *read, const struct sql_txn_part *part,
                      struct err *err);

#endif
