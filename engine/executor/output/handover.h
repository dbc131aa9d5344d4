/* Hands each file of a write to the worker when it is complete, so that the write need not fit the local disk. DuckDB reports the
 * files of a COPY only when the statement ends, so roost-duck replaces close() to learn of them.
 *
 * Small files are left for the end of the task. Thread: safe. `task` is the task's own session. */
#ifndef ROOST_ENGINE_EXECUTOR_OUTPUT_HANDOVER_H
#define ROOST_ENGINE_EXECUTOR_OUTPUT_HANDOVER_H

#include "engine/executor/db/db.h"

/* Of an entry of the answer, which gets its number as an upload. */
int duck_handover_object(struct duck_session *task, json_t *object, struct err *err);

/* target: the directory that a COPY will create; borrowed. For each file, a sparse one of the same size and with the same Parquet
 * footer stays behind. */
struct duck_handover *duck_handover_begin(struct duck_session *task, const char *target,
                                          bool parquet);
/* After the statement. Returns {path: its number as an upload}, or NULL if an upload has failed. */
json_t *duck_handover_end(struct duck_handover *h, struct err *err);

/* Called before any descriptor is closed. It may wait for an upload. */
void duck_handover_closing(int fd);

#endif
