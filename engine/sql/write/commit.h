/* The commit of a transaction: conflict checks, table locks, and one catalog command. docs/transactions.md has the rules.
 *
 * Thread: the statement's. */
#ifndef ROOST_ENGINE_SQL_COMMIT_H
#define ROOST_ENGINE_SQL_COMMIT_H

#include "engine/sql/session/query.h"
#include "engine/sql/session/transaction.h"

/* After 0 the transaction is cleared. So it is if the outcome is not known. After any other failure nothing is committed, and
 * the caller rolls back: 1213, 1205, 1317. A single statement that lost with 1213 holds its table's lock, and may
 * run again in the same catalog transaction. */
int sql_commit(const struct sql_query_context *cx, struct sql_txn *t, struct err *err);

#endif
