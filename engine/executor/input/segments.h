/* Segments as the inputs of a task.
 *
 * Thread: the task's. Sources live until duck_task_close(). Messages: engine/common/exec/request.h. */
#ifndef ROOST_ENGINE_EXECUTOR_INPUT_SEGMENTS_H
#define ROOST_ENGINE_EXECUTOR_INPUT_SEGMENTS_H

#include "engine/executor/input/parts.h"

/* segments_read.c: opens the segments and objects of one of Roost's tables. If the input has `select`, a SELECT that returns its
 * `columns` instead goes to `sql`; without one, sql is table->rest.
 * DUCK_SEGMENTS_UNMERGED: nothing is opened, since the scan cannot resolve the input's duplicate keys. */
enum { DUCK_SEGMENTS_UNMERGED = 1 };
int duck_segments_select(struct duck_table *table, struct buf *sql, struct err *err);
/* One file with all of its columns, for one statement. */
int duck_segment_open(struct duck_task *t, const char *path, struct scan_source **ret,
                      struct err *err);

/* segments_plan.c: once the fragment is a statement, applies the inputs' hints. */
int duck_segments_plan(struct duck_task *t, const json_t *inputs, struct err *err);
json_t *duck_segments_stats(const struct duck_task *t); /* NULL without sources */

#endif
