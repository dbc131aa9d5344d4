/* A task's share of a mixed object: the rows of the buckets that the file's `keep` lists (engine/common/exec/file.h).
 *
 * Thread: the task's. */
#ifndef ROOST_ENGINE_EXECUTOR_INPUT_SHARE_H
#define ROOST_ENGINE_EXECUTOR_INPUT_SHARE_H

#include "engine/executor/scan/source.h"
#include "engine/executor/task/task.h"

/* Appends " WHERE the row belongs to the share", or nothing if the whole file is read. */
int duck_share_where(struct buf *sql, const json_t *input, const json_t *keep, struct err *err);
/* Adds the rows of all other buckets to the delete vector of the part. */
int duck_share_hide(struct duck_task *t, const json_t *input, const json_t *keep,
                    struct scan_part *part, struct err *err);

#endif
