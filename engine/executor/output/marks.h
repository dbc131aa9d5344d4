/* A write that deletes rows by their ids: it stores a delete vector for each data file, beside the rows that it adds.
 * An Iceberg table gets position delete files instead.
 *
 * Thread: the task's; the ids arrive on DuckDB's threads. */
#ifndef ROOST_ENGINE_EXECUTOR_OUTPUT_MARKS_H
#define ROOST_ENGINE_EXECUTOR_OUTPUT_MARKS_H

#include "engine/executor/task/task.h"

int duck_marks_register(duckdb_connection con, struct err *err);
/* An output of the kind "tablets" or "objects" that has "marks" (common/rpc.h). */
int duck_output_marks(struct duck_task *t, const json_t *output, json_t *reply, struct err *err);

#endif
