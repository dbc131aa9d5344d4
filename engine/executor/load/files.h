/* FILES(): inputs of the kind "lake" with lake.files, and outputs with "unload" (engine/common/rpc.h). Thread: the task's. */
#ifndef ROOST_ENGINE_EXECUTOR_LOAD_FILES_H
#define ROOST_ENGINE_EXECUTOR_LOAD_FILES_H

#include "engine/executor/task/task.h"

int duck_files_input(struct duck_task *t, const json_t *input, struct err *err);
int duck_files_output(struct duck_task *t, const json_t *output, json_t *reply, struct err *err);

#endif
