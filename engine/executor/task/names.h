/* Resolves the names of a task's inputs while DuckDB binds a statement, so that no statement has to be rewritten for them.
 *
 * Thread: DuckDB binds on the calling thread, whose task is the one that it sees. */
#ifndef ROOST_ENGINE_EXECUTOR_TASK_NAMES_H
#define ROOST_ENGINE_EXECUTOR_TASK_NAMES_H

#include "engine/executor/task/task.h"

/* Once for a database, before its first query. */
int duck_names_register(struct duck *d, struct err *err);
/* The task of this thread's statements; NULL: none. */
void duck_names_use(const struct duck_task *t);

#endif
