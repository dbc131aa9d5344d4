/* The index of a rowset in a DuckDB file. For each indexed column, a sorted table maps hashes to row groups, so a rare value is
 * found without reading the column.
 *
 * Thread: the task's. Older rowsets have no index and are scanned. */
#ifndef ROOST_ENGINE_EXECUTOR_INPUT_INDEX_H
#define ROOST_ENGINE_EXECUTOR_INPUT_INDEX_H

#include "engine/executor/task/task.h"

/* Appends " WHERE …" that leaves out row groups which have none of the needles (exec/request.h); nothing when most have one. */
void duck_index_narrow(struct duck_session *s, const json_t *needles, const char *name,
                       struct buf *sql);

#endif
