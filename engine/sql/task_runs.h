/* What this FE does or did in the background, for information_schema.task_runs: the last SQL_TASK_RUNS refreshes of materialized
 * views. In memory. Thread: safe. NULL for the list is fine. */
#ifndef ROOST_ENGINE_SQL_TASK_RUNS_H
#define ROOST_ENGINE_SQL_TASK_RUNS_H

#include <stdint.h>

#include "lib/base/err.h"

enum { SQL_TASK_RUNS = 1000 };

struct sql_task_runs;
struct sql_task_runs *sql_task_runs_new(void);
void sql_task_runs_free(struct sql_task_runs *t);

/* The number of the run. */
uint64_t sql_task_run_begin(struct sql_task_runs *t, const char *query_id, int64_t view);
void sql_task_run_end(struct sql_task_runs *t, uint64_t run, uint64_t rows,
                      const struct err *failure /* or NULL */);

#endif
