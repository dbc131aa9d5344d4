/* Load jobs in the catalog: definitions that engine/sql/load/job.h describes. Thread: the state's lock. */
#ifndef ROOST_ENGINE_META_LOAD_JOB_H
#define ROOST_ENGINE_META_LOAD_JOB_H

#include "engine/catalog/state/external.h"

#define META_LOAD_JOB "load job"
#define META_TASK "task" /* engine/sql/jobs/tasks.h */
/* With the job's id, the table property that holds a Routine Load's progress: {job, epoch, batch, offsets…} as text.
 * It changes in the commit of the rows. */
#define META_PROGRESS "roost.routine_load."

struct meta_state;
/* Admits only the next batch of a job that nobody has changed since, so a former leader cannot load one twice. */
int meta_progress_check(const struct meta_state *s, const struct meta_table *t, json_t *properties,
                        struct err *err);
/* Removes the progress of a job that is being deleted. */
void meta_progress_forget(struct meta_state *s, const json_t *job);
/* The change of META_REDEFINE. removed: {field: [name…]} of members to delete from objects in `is`, or NULL. */
void meta_job_merge(json_t *is, json_t *fields, json_t *removed);
/* For a table that was rewritten under a new id. */
void meta_load_jobs_move(struct meta_state *s, int64_t from, int64_t to);

#endif
