/* Segments as the inputs of a task.
 *
 * Thread: the task's. Sources live until duck_task_close(). Messages: engine/common/exec/request.h. */
#ifndef ROOST_ENGINE_EXECUTOR_INPUT_SEGMENTS_H
#define ROOST_ENGINE_EXECUTOR_INPUT_SEGMENTS_H

#include "engine/executor/task/task.h"
#include "engine/executor/scan/source.h"

/* segments_read.c */
bool duck_is_segment(const json_t *file);
/* Whether the scan can resolve the input's duplicate keys: each file is or has a segment with the key columns of today. */
bool duck_segments_can_merge(const json_t *input, const struct duck_columns *columns);
/* Appends a SELECT over the input's files that are or have segments. *ret_whole: the source that is the whole input, or NULL.
 * If the input has `select`, the segments whose scan supplies those columns go to `selected` instead. */
int duck_segments_select(struct duck_task *t, const json_t *input,
                         const struct duck_columns *columns, struct buf *sql, struct buf *selected,
                         struct scan_source **ret_whole, struct err *err);
/* One file with all of its columns, for one statement. */
int duck_segment_open(struct duck_task *t, const char *path, struct scan_source **ret,
                      struct err *err);
/* Files that all have these columns ([{name}…]), with each file's position as SCAN_VERSION. */
int duck_segments_open(struct duck_task *t, const json_t *files, const json_t *columns,
                       struct scan_source **ret, struct err *err);
char *duck_source_table(const struct scan_source *s); /* its name in SQL, malloc'd */

/* segments_plan.c: once the fragment is a statement, applies the inputs' hints. */
int duck_segments_plan(struct duck_task *t, const json_t *inputs, struct err *err);
json_t *duck_segments_stats(const struct duck_task *t); /* NULL without sources */

#endif
