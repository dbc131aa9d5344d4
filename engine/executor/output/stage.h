/* The rows that a task writes, cast to the table's columns and grouped by bucket and partition.
 *
 * Thread: the task's. */
#ifndef ROOST_ENGINE_EXECUTOR_OUTPUT_STAGE_H
#define ROOST_ENGINE_EXECUTOR_OUTPUT_STAGE_H

#include "engine/executor/task/task.h"

struct duck_stage {
	struct duck_task *t;
	const json_t *output;
	const struct duck_columns *columns;
};

/* SELECT the target's rows as they come. */
void duck_stage_rows(const struct duck_stage *s, struct buf *sql);
/* The same, with two more columns: the bucket and the partition. */
int duck_stage_select(const struct duck_stage *s, int64_t buckets, struct buf *sql,
                      struct err *err);

/* Appends "SELECT * REPLACE (the generated columns) FROM ", or nothing and returns false. */
bool duck_stage_generated(const json_t *described, const struct duck_columns *columns,
                          struct buf *sql);

/* segments_write.c: the files of output "tablets", as the answer lists them. */
int duck_segments_write(const struct duck_stage *s, int64_t buckets, json_t **ret_list,
                        struct err *err);
/* The same memtable for other files. rows: of duck_stage_select(). */
struct memtable_drain;
int duck_stage_drain(const struct duck_stage *s, const struct buf *rows,
                     const struct memtable_drain *to, struct err *err);

#endif
