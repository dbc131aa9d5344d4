/* Replaces the literals of a write's statement with parameters, so that a repeated change is not parsed again. Thread: the task's. */
#ifndef ROOST_ENGINE_EXECUTOR_TASK_LITERALS_H
#define ROOST_ENGINE_EXECUTOR_TASK_LITERALS_H

#include "engine/executor/task/task.h"

/* Rewrites t->fragment, and adds the values to the thread's parameters (db/parameters.h), which the caller clears. */
int duck_literals_extract(struct duck_task *t, struct err *err);

#endif
