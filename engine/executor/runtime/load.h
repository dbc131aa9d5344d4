/* Inputs of the kind "file": CSV, JSON and Parquet, converted to a table's columns while the task's statement reads them.
 * Thread: the task's. */
#ifndef ROOST_ENGINE_DUCK_LOAD_H
#define ROOST_ENGINE_DUCK_LOAD_H

#include "engine/executor/runtime/task.h"

/* Appends the input's SELECT. Each scan of it parses the files again. */
int duck_load_input(struct duck_task *t, const json_t *input, const struct duck_columns *columns,
                    struct buf *sql, struct err *err);
/* After the statement, which returned rc: sets t->load and applies max_filter_ratio. Returns the task's result. */
int duck_load_finish(struct duck_task *t, int rc, struct err *err);
void duck_load_close(struct duck_task *t);
duckdb_state duck_load_register(duckdb_connection con);

#endif
