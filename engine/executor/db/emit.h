/* Passes all rows of a SELECT to a callback, on DuckDB's threads.
 *
 * An outer SELECT calls roost_emit() for each row, so the statement is planned once and its rows are never queued. A streamed
 * statement is planned twice, and takes more than twice the CPU time for many rows. */
#ifndef ROOST_ENGINE_EXECUTOR_DB_EMIT_H
#define ROOST_ENGINE_EXECUTOR_DB_EMIT_H

#include "engine/executor/db/db.h"
#include "engine/executor/types/types.h"

/* Once for a database, on any connection. */
int duck_emit_register(duckdb_connection con, struct err *err);

struct duck_emit {
	/* Once, before any row, when the columns are known. */
	int (*open)(void *arg, struct err *err);
	/* Any thread, several at once. */
	int (*take)(void *arg, const struct xchg_block *b, struct err *err);
	void *arg;
	struct duck_columns *columns; /* filled; the caller's to clear */
	bool in_order;                /* rows come as the SELECT sorted them, on one thread */
	/* In place of open, take and columns: the rows as a flat vector of structs. */
	int (*take_vector)(void *arg, duckdb_vector rows, size_t n, struct err *err);
	/* Optional: replaces take_vector's arg for one of DuckDB's parallel tasks, which may move between threads. */
	void *(*for_source)(void *arg);
};

/* DUCK_EMIT_UNSUPPORTED: no row was taken, nothing was opened; its columns are to be converted or have names that a subquery cannot give. */
enum { DUCK_EMIT_UNSUPPORTED = 1 };
int duck_emit(struct duck_session *s, const char *select, struct duck_emit *e, struct err *err);
/* Likewise for a SELECT over little data, on the calling thread and in order. It spares the planning of the outer SELECT, and uses
 * whichever optimizers are on. */
int duck_emit_small(struct duck_session *s, const char *select, struct duck_emit *e,
                    struct err *err);

/* The constant first argument of a scalar function that is being bound, for duckdb_free(); or NULL. */
char *duck_first_argument(duckdb_bind_info info);

#endif
