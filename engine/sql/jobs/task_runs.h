/* What this FE does or did in the background, for information_schema.task_runs: the last SQL_TASK_RUNS refreshes of materialized
 * views. In memory. Thread: safe. Submitted tasks are shown beside them. */
#ifndef ROOST_ENGINE_SQL_TASK_RUNS_H
#define ROOST_ENGINE_SQL_TASK_RUNS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include <jansson.h>

#include "lib/base/err.h"

enum { SQL_TASK_RUNS = 1000 };

/* A scheduled task stores its earlier runs in is.history: {SUCCESS or FAILED: {count, runs:{count % SQL_TASK_HISTORY: run}}}.
 * Returns what adds the run that has ended to it, or NULL if there is none. */
enum { SQL_TASK_HISTORY = 32 };
json_t *sql_task_history_add(const json_t *is);

struct sql_task_runs;
struct sql_task_runs *sql_task_runs_new(void);
void sql_task_runs_free(struct sql_task_runs *t);

/* A view has one refresh at a time; false: another's. */
bool sql_task_runs_claim(struct sql_task_runs *t, int64_t view);
/* Whether another refresh has asked for the view since it was claimed. */
bool sql_task_runs_awaited(struct sql_task_runs *t, int64_t view);
void sql_task_runs_release(struct sql_task_runs *t, int64_t view);
void sql_task_runs_cancel(struct sql_task_runs *t, int64_t view);

/* The times of the view's latest refresh on this FE; *ret_ended_ts is 0 while it runs. t may be NULL. */
bool sql_task_runs_last(struct sql_task_runs *t, int64_t view, int64_t *ret_began_ts,
                        int64_t *ret_ended_ts);

struct sql_progress {
	char query_id[33]; /* of the last step */
	size_t done, total;
	uint64_t rows;
};
/* The number of the run. */
uint64_t sql_task_run_begin(struct sql_task_runs *t, int64_t view);
void sql_task_run_report(struct sql_task_runs *t, uint64_t run, const struct sql_progress *p);
bool sql_task_run_cancelled(struct sql_task_runs *t, uint64_t run);
void sql_task_run_end(struct sql_task_runs *t, uint64_t run,
                      const struct err *failure /* or NULL */);

#endif
