/* A cache of small prepared statements, which run with new parameter values without being planned again.
 *
 * A request may also carry its fragment with ? for values ("kept", engine/common/exec/request.h). Over segments of at most
 * DUCK_READY_ROWS rows, that is prepared on a connection without the optimizer, because DuckDB plans an optimized statement again
 * for each run.
 * Thread: any; a statement belongs to one task at a time. Limits: DUCK_READY_MAX statements, with LRU eviction. */
#ifndef ROOST_ENGINE_EXECUTOR_INPUT_PREPARED_H
#define ROOST_ENGINE_EXECUTOR_INPUT_PREPARED_H

#include "engine/executor/task/task.h"
#include "lib/base/str.h"

enum {
	DUCK_READY_MAX = 256,
	DUCK_READY_ROWS = 20000,
	DUCK_READY_BYTES = 256 * 1024,
	DUCK_READY_FILES = 16,
	DUCK_READY_VALUES = 64
};

struct duck_ready;
struct duck_ready *duck_ready_new(void);
void duck_ready_free(struct duck_ready *r);
/* At most so many rows of the task's kept fragment; false when the fragment is to run as it is, for whatever reason, its errors
 * too. The statement stays the task's until duck_ready_give(). */
bool duck_ready_select(struct duck_task *t, int rows, duckdb_result *ret);
void duck_ready_give(struct duck_task *t);
/* As duck_call(), for a quick function of a text; NULL: call that instead. */
char *duck_ready_call(struct duck *d, const char *sql, struct str text);
size_t duck_ready_count(struct duck_ready *r);

#endif
