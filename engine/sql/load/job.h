/* Load jobs: Broker Load, EXPORT, pipes and Routine Load. Each is a definition in the catalog that a thread of the leader runs as its
 * owner.
 *
 * is: the owner (jobs/tasks.h), the statement's payload (grammar/load_job.c), and {name, db_id, table_id, state, epoch, created, ended?,
 * paused?, reason?, message?, failed? (an error paused it)}.
 * Each statement that changes a job raises its epoch, which ends the current run and rejects its updates. */
#ifndef ROOST_ENGINE_SQL_LOAD_JOB_H
#define ROOST_ENGINE_SQL_LOAD_JOB_H

#include "engine/catalog/meta/txn.h"
#include "engine/catalog/state/load_job.h"
#include "engine/common/background/background.h"
#include "engine/sql/session/run.h"

/* sql_session_run(), which is in a higher module. */
typedef int (*sql_job_execute)(struct sql_session *s, struct str sql, struct sql_sink *sink,
                               struct err *err);

struct sql_job {
	struct sql_sink sink;
	struct sql_session *session; /* the owner's */
	sql_job_execute execute;
	struct meta *meta;
	json_t *definition, *is;
	int64_t id;
	char db[META_NAME_MAX + 1], table[META_NAME_MAX + 1]; /* their current names */
	uint64_t rows;                                        /* that the sink was told of */
	unsigned failures;                                    /* consecutive */
	atomic_bool stop;
};

struct sql_job_type {
	const char *name;
	enum background_type reported_as;
	const char *first, *paused, *stopped; /* states; paused NULL: the job runs once */
	uint64_t privilege;                   /* on its table */
	/* Validates and completes j->is, for CREATE and ALTER. changes: the statement's payload. */
	int (*check)(struct sql_job *j, const json_t *changes, struct err *err);
	/* Returns when the job has ended or must stop. A failure pauses or cancels it. */
	int (*run)(struct sql_job *j, struct err *err);
};
extern const struct sql_job_type sql_broker_load, sql_export, sql_pipe, sql_routine_load;

/* job.c */
bool sql_job_stops(void *job);
bool sql_job_sleep(struct sql_job *j, int64_t ms); /* false if the job must stop */
/* Merges the fields (stolen) into the job, unless its epoch or the fields of `expected` (stolen, may be NULL) have changed. */
int sql_job_update(struct sql_job *j, json_t *expected, json_t *fields, struct err *err);
int sql_job_end(struct sql_job *j, const char *state, const char *reason, struct err *err);
/* sql_job_update() that also deletes members of objects. removed: {field: [name…]}, borrowed. */
int sql_job_rewrite(struct sql_job *j, json_t *expected, json_t *fields, json_t *removed,
                    struct err *err);
char *sql_job_name(const struct sql_job *j); /* "db.name", malloc'd */
/* Reports a success (NULL) or a failure that will be retried. Returns the pause before that retry, in ms. */
int64_t sql_job_report(struct sql_job *j, const struct err *failure);
/* Shows a transient failure, or with "" its end. */
void sql_job_note(struct sql_job *j, const char *message);
/* Looks up the table's name and checks the session's privilege on it. 1146: it was dropped. */
int sql_job_authorize(struct sql_job *j, uint64_t privilege, struct err *err);
/* Authorizes and runs a statement that names j->db and j->table. It starts again if that name changes its meaning meanwhile. */
int sql_job_run_bound(struct sql_job *j, uint64_t privilege,
                      int (*statement)(struct sql_job *j, struct err *err), struct err *err);
/* The jobs of a type whose tables the session sees, oldest first, with is.db and is.table as they are now. db may be NULL. */
json_t *sql_jobs_list(struct sql_session *s, const char *type, const char *db);
/* Lists are separated by spaces. numbers must be positive integers; ignored ones give a warning; unlisted ones fail. */
int sql_job_check_properties(struct sql_job *j, const char *numbers, const char *others,
                             const char *ignored, struct err *err);
int64_t sql_job_number(const struct sql_job *j, const char *property, int64_t absent);
bool sql_job_word_in(const char *word, const char *list);

/* runner.c */
const struct sql_job_type *sql_job_type(const json_t *is);
struct sql_jobs *sql_jobs_start(struct sql_server *server, sql_job_execute execute);
void sql_jobs_stop(struct sql_jobs *all);

/* show.c: rows of SHOW LOAD or information_schema.loads. Returns their labels: {db: {label: true}}. */
json_t *sql_broker_load_rows(struct sql_session *s, const char *db, struct sql_rows *rows);
void sql_infoschema_pipes(struct sql_session *s, struct sql_rows *rows);
void sql_infoschema_pipe_files(struct sql_session *s, struct sql_rows *rows);
void sql_infoschema_routine_loads(struct sql_session *s, struct sql_rows *rows);

/* routine.c: the committed progress, a new object. */
json_t *sql_routine_progress(struct meta *m, const json_t *definition);

#endif
