/* Metrics of the Routine Load jobs that this FE runs as the leader. Thread: safe. */
#ifndef ROOST_ENGINE_SQL_LOAD_METRICS_H
#define ROOST_ENGINE_SQL_LOAD_METRICS_H

#include "lib/base/buf.h"

struct sql_routine_sample {
	int64_t lag, max_lag, rows, errors, paused;
};
void sql_routine_metrics_set(int64_t id, const char *db, const char *name,
                             const struct sql_routine_sample *sample);
void sql_routine_metrics_remove(int64_t id);
void sql_routine_metrics(struct buf *out);

#endif
