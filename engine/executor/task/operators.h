/* DuckDB's operators with their rows and time, for a task that is profiled.
 *
 * Thread: the task's. */
#ifndef ROOST_ENGINE_EXECUTOR_TASK_OPERATORS_H
#define ROOST_ENGINE_EXECUTOR_TASK_OPERATORS_H

#include "engine/executor/task/task.h"

int duck_operators_enable(struct duck_task *t, struct err *err);
/* stats.operators of engine/common/exec/request.h, for the task's last statement; NULL: there are none. */
json_t *duck_operators(const struct duck_task *t, const json_t *inputs, const json_t *reply,
                       bool expressions);
/* The whole statement as one operator. */
json_t *duck_operators_unmeasured(const json_t *reply, int64_t time_us);

#endif
