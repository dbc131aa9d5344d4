/* Finds conflicts between a transaction and those that have committed since its snapshot: the first committer wins.
 *
 * Plain loads record nothing for this. The transaction that has read a key table joins its own files with the newer ones.
 * Thread: the statement's. */
#ifndef ROOST_ENGINE_SQL_CONFLICT_H
#define ROOST_ENGINE_SQL_CONFLICT_H

#include "engine/sql/session/query.h"
#include "engine/sql/session/transaction.h"

/* parts: the transaction's as they are sent, which get `read` and `exact` even if it conflicts (1213). *checked: the index of the
 * log up to which an earlier call has found no conflict, or 0; it is advanced. */
int sql_conflict_check(const struct sql_query_context *cx, const struct sql_txn *t,
                       struct meta_txn_part *parts, int64_t *checked, struct err *err);

#endif
