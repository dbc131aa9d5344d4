/* Hands each Parquet file of a COPY to the worker when DuckDB closes it, so that a write need not fit the local disk. DuckDB reports
 * its files only when the statement ends, so roost-duck replaces close().
 *
 * A sparse file of the same size and with the same footer stays behind. Small files are left for the end of the task.
 * Thread: safe. */
#ifndef ROOST_ENGINE_EXECUTOR_OUTPUT_HANDOVER_H
#define ROOST_ENGINE_EXECUTOR_OUTPUT_HANDOVER_H

#include "engine/executor/db/db.h"

/* target: the file or directory that the COPY writes; borrowed. task: the task's own session. */
struct duck_handover *duck_handover_begin(struct duck_session *task, const char *target);
/* After the statement. Returns {path: its number as an upload}, or NULL if an upload has failed. */
json_t *duck_handover_end(struct duck_handover *h, struct err *err);

/* Called before any descriptor is closed. It may wait for an upload. */
void duck_handover_closing(int fd);

#endif
