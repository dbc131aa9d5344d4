/* Transaction handling before and after each statement. Thread: the session's. */
#ifndef ROOST_ENGINE_SQL_DML_TRANSACTIONS_H
#define ROOST_ENGINE_SQL_DML_TRANSACTIONS_H

#include "engine/sql/session/run.h"

/* Rejects a write in a READ ONLY transaction, commits before DDL, and starts a driver's transaction at its first write. */
int sql_transaction_enter(struct sql_session *s, const struct sql_statement *st, struct err *err);
void sql_transaction_leave(struct sql_session *s, const struct sql_statement *st, int rc);
/* An implicit COMMIT. The transaction has ended afterwards, whatever the outcome. */
int sql_transaction_commit(struct sql_session *s, struct err *err);

#endif
