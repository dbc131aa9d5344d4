/* The FE's part of a write that stores delete vectors (catalog/state/files/vectors.h). It numbers the target's files; the query returns row
 * ids; the writers store a vector for each number; and the numbers become names again for the commit.
 *
 * Thread: the statement's. */
#ifndef ROOST_ENGINE_SQL_MARKS_H
#define ROOST_ENGINE_SQL_MARKS_H

#include "engine/sql/query/fileset/subset.h"
#include "engine/sql/session/transaction.h"

/* Whether its columns and the formats of its files allow row ids. Under the catalog's read lock. */
bool sql_marks_possible(const struct meta_table *t);
/* Numbers the data files, and adds the column RPC_ROW_ID. */
int sql_marks_number(struct plan_table *t, enum sql_marking how, struct err *err);
/* Adapts rpc.h's OUTPUT. */
void sql_marks_output(json_t *output, enum sql_marking how);

/* Completes the vectors among the part's pieces, and sets gone and scope. A file without further rows is removed instead.
 * txn: without the part. *ret_changed: the rows that were inserted, updated or deleted. */
int sql_marks_name(struct meta *m, const struct plan_table *t, const struct sql_txn *txn,
                   struct sql_txn_part *part, int64_t *ret_changed, struct err *err);
/* The same for SQL_MARKS_RENEW. *ret_resolved: for meta_txn_part; NULL for a Duplicate Key table. */
int sql_marks_renew(const struct plan_table *t, struct sql_txn_part *part, json_t **ret_resolved,
                    struct err *err);

#endif
