/* What the names in a writing statement mean. Such a statement resolves a name several times: to describe its query, to count rows,
 * and to plan again after a wait. The first resolution binds the name to an object's ID and columns. If a later one differs, the
 * binding is stale for good, the step fails with error 1213, and the binding's owner starts the whole statement again.
 *
 * Rows, partitions and properties are not bound, or frequent changes of partitions would keep a statement in the queue forever.
 * A catalog command that depends on those has a guard (catalog/state/apply/guard.h).
 * Thread: the statement's. A binding starts zeroed. Unless stated, it may be NULL, and then accepts everything. */
#ifndef ROOST_ENGINE_SQL_SESSION_BINDING_H
#define ROOST_ENGINE_SQL_SESSION_BINDING_H

#include "engine/catalog/meta/txn.h"
#include "engine/sql/session/retry.h"
#include "lib/base/vec.h"

struct sql_bound {
	char *db, *name;
	int64_t id;         /* 0: not a table or view of the catalog */
	uint64_t digest;    /* of its columns */
	int64_t definition; /* its version at the latest resolution */
};

struct sql_binding {
	VEC(struct sql_bound) objects;
	bool stale;
	bool encloses; /* it also holds for the statements that its session runs, and their restarts */
	struct err why;
	struct sql_retry_history history; /* outlasts sql_binding_clear() */
};
void sql_binding_clear(struct sql_binding *b); /* not NULL */

/* Each binds a name, or compares it with its binding. The first needs the catalog's read lock. The second takes it, and ignores a
 * table that does not exist. */
int sql_binding_table(struct sql_binding *b, const struct meta_table *t, struct err *err);
int sql_binding_name(struct sql_binding *b, struct meta *m, const char *db, const char *name,
                     struct err *err);
int sql_binding_target(struct sql_binding *b, const char *db, const char *name,
                       const struct meta_txn_begun *txn, struct err *err);
/* An external table, files or a function. Messages show `db` and `name`. */
int sql_binding_other(struct sql_binding *b, const char *db, const char *name, uint64_t digest,
                      struct err *err);
uint64_t sql_binding_digest(uint64_t digest, const char *column, const char *type);

/* For a table that the statement itself has dropped. */
void sql_binding_forget(struct sql_binding *b, const char *db, const char *name);

/* Compares all tables and views with the catalog. */
int sql_binding_verify(struct sql_binding *b, struct meta *m, struct err *err);
/* The guard for a table's latest resolution; NULL: it is not bound. */
json_t *sql_binding_guard(const struct sql_binding *b, const char *db, const char *name);
/* Submits a command for the table that the payload names; payload is stolen. exact: any DDL since the table's latest resolution makes
 * the binding stale. */
int sql_binding_submit(struct sql_binding *b, struct meta *m, enum meta_command command,
                       json_t *payload, bool exact, struct err *err);

#endif
