/* BEGIN … COMMIT: what its statements wrote lies on the workers, named by nobody, until one command of the catalog makes all
 * of it visible. Statements inside see what was there before it.
 *
 * Thread: the session's. Ownership: a transaction owns what it holds; sql_txn_drop() leaves it empty and closed. */
#ifndef ROOST_ENGINE_SQL_TRANSACTION_H
#define ROOST_ENGINE_SQL_TRANSACTION_H

#include "engine/catalog/meta/txn.h"
#include "lib/base/vec.h"

/* How long what was written may wait for COMMIT. */
enum { SQL_TXN_TIMEOUT_MS = 3600 * 1000 };

struct sql_txn_table {
	int64_t id;
	uint64_t
		partial; /* as in sql_insert; partial updates of the same columns may follow each other */
};

struct sql_txn {
	bool open;
	VEC(struct meta_txn_part) parts;  /* their JSON is owned */
	VEC(struct sql_txn_table) tables; /* of each part */
	json_t *savepoints;               /* [{name, parts}…], oldest first; may be NULL */
};

/* Whether a statement may change rows of the table, not only add some: 1235 after another has written into it. */
int sql_txn_may_change(const struct sql_txn *t, int64_t table, uint64_t partial, struct err *err);
/* part is copied; it is refused when there are too many. */
int sql_txn_add(struct sql_txn *t, int64_t table, uint64_t partial,
                const struct meta_txn_part *part, struct err *err);
/* All at once or none; it is closed then. */
int sql_txn_commit(struct sql_txn *t, struct meta *m, struct err *err);
void sql_txn_drop(struct sql_txn *t, struct meta *m, const char *why);

#endif
