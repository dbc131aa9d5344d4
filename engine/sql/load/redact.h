/* Load jobs as SHOW and information_schema present them: without rejected rows, except to the job's user and operators.
 * Thread: the session's. */
#ifndef ROOST_ENGINE_SQL_LOAD_REDACT_H
#define ROOST_ENGINE_SQL_LOAD_REDACT_H

#include "engine/sql/load/job.h"

/* sql_jobs_list() without the errors that the session must not see. */
json_t *sql_jobs_redacted(struct sql_session *s, const char *type, const char *db);
/* Removes them from a report of one of these jobs. */
void sql_job_hide_report(const json_t *shown, json_t *report);

#endif
