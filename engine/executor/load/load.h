/* Inputs of the kind "file": CSV, JSON and Parquet, converted to a table's columns while the task's statement reads them.
 * Each scan parses the files again.
 * Thread: the task's. */
#ifndef ROOST_ENGINE_EXECUTOR_LOAD_LOAD_H
#define ROOST_ENGINE_EXECUTOR_LOAD_LOAD_H

#include "engine/executor/task/task.h"

/* After the statement, which returned rc: sets t->load and applies max_filter_ratio. Returns the task's result. */
int duck_load_finish(struct duck_task *t, int rc, struct err *err);
void duck_load_close(struct duck_task *t);
duckdb_state duck_load_register(duckdb_connection con);

#endif
