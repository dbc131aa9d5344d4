/* Concurrency control of UPDATE and DELETE: optimistic and by key at first, exclusive after a conflict. Thread: the statement's. */
#ifndef ROOST_ENGINE_SQL_CONFLICT_H
#define ROOST_ENGINE_SQL_CONFLICT_H

#include "engine/sql/query/query_priv.h"

/* Marks in the labels of these statements. Open transactions are in the catalog, so all FEs see them in the same order. */
#define SQL_SHARED_LABEL ":shared"
#define SQL_EXCLUSIVE_LABEL ":exclusive"

/* Waits for the table's older transactions with a mark, unless both are shared. Errors: 1205, 1317. */
int sql_conflict_wait(struct sql_query *q, const struct meta_txn_begun *txn);
/* Adds the write set (write_set.h) and the order (write_order.h) to the files that q has written, if it can. */
void sql_conflict_add_keys(struct sql_query *q, const struct sql_insert *in, int64_t table,
                           json_t *files, uint64_t rows);

#endif
