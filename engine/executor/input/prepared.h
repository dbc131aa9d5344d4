/* A cache of small prepared statements, which run with new parameter values without being planned again.
 *
 * A request may also carry its fragment with ? for values ("kept", engine/common/exec/request.h). Over segments of at most
 * DUCK_PREPARED_ROWS rows, that is prepared on a connection without the optimizer, because DuckDB plans an optimized statement again
 * for each run.
 * Thread: any; a statement belongs to one task at a time. Limits: DUCK_PREPARED_MAX statements, with LRU eviction. */
#ifndef ROOST_ENGINE_EXECUTOR_INPUT_PREPARED_H
#define ROOST_ENGINE_EXECUTOR_INPUT_PREPARED_H

#include "engine/executor/db/emit.h"
#include "engine/executor/task/task.h"
#include "lib/base/str.h"

enum {
	DUCK_PREPARED_MAX = 256,
	DUCK_PREPARED_ROWS = 20000,
	DUCK_PREPARED_BYTES = 256 * 1024,
	DUCK_PREPARED_FILES = 16,
	DUCK_PREPARED_VALUES = 64
};

struct duck_prepared;
struct duck_prepared *duck_prepared_new(void);
void duck_prepared_free(struct duck_prepared *r);
/* At most so many rows of the task's kept fragment; false when the fragment is to run as it is, for whatever reason, its errors
 * too. The statement stays the task's until duck_prepared_give(). */
bool duck_prepared_select(struct duck_task *t, int rows, duckdb_result *ret);
/* Likewise all rows of a recurring statement that reads only a scan's groups, of which there are at most DUCK_PREPARED_ROWS. */
bool duck_prepared_groups(struct duck_task *t, duckdb_result *ret);
/* Likewise for a statement that merges as few rows of the query cache (form.h's `merges`). */
bool duck_prepared_merge(struct duck_task *t, duckdb_result *ret);
/* duck_emit() with take_vector. A statement over a few rows of INSERT … VALUES (form.h's `listed`) is planned once for all such rows. */
int duck_prepared_emit(struct duck_task *t, const char *select, struct duck_emit *e,
                       struct err *err);
void duck_prepared_give(struct duck_task *t);
/* As duck_call(), for a quick function of a text; NULL: call that instead. */
char *duck_prepared_call(struct duck *d, const char *sql, struct str text);
size_t duck_prepared_count(struct duck_prepared *r);

#endif
