/* SUBMIT TASK and temporary databases (docs/tasks.md). Both are stored in the catalog and processed by the leader.
 *
 * TASK: {user, made, roles?, db, variables, user_variables, steps:[statement…], state, done, rows, created, expires, ended?, error?,
 *   code?, query_id?, unsafe? (a step has begun that cannot be repeated), schedule?:{start, every, zone}, slot? (of its last run), waits? (for its first run),
 *   suspended? (no run starts), history? (task_runs.h)}.
 * A TEMPORARY one is called by its database's id: {db, db_id, expires}.
 * Thread: safe. Limits: `concurrency` run at once; META_DEFINITIONS_MAX of each. */
#ifndef ROOST_ENGINE_SQL_TASKS_H
#define ROOST_ENGINE_SQL_TASKS_H

#include <jansson.h>

#include "engine/catalog/state/load_job.h"
#include "engine/sql/session/session.h"

#define SQL_TASK META_TASK
#define SQL_TEMPORARY "temporary database"
#define SQL_MADE_BY "roost.made_by" /* property of a table: the label of the step that created it */
enum { SQL_TASK_TTL_S = 86400 };

bool sql_task_is_own(void *session, const json_t *definition);
/* owner.c: the fields from user to user_variables, and a new session with them. */
json_t *sql_owner_of(const struct sql_session *s);
struct sql_session *sql_owner_session(struct sql_server *server, const json_t *owner);

struct sql_tasks;
struct sql_tasks *sql_tasks_start(struct sql_server *server, size_t concurrency);
void sql_tasks_stop(struct sql_tasks *t); /* NULL is fine */

#endif
