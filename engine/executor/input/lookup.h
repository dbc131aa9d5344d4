/* The task of engine/common/exec/lookup.h.
 *
 * Thread: the task's. */
#ifndef ROOST_ENGINE_EXECUTOR_INPUT_LOOKUP_H
#define ROOST_ENGINE_EXECUTOR_INPUT_LOOKUP_H

#include "engine/executor/db/emit.h"
#include "engine/executor/task/task.h"

int duck_lookups(struct duck_task *t, const json_t *lookups, struct duck_emit *to, struct err *err);

#endif
