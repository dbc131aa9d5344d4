/* A transaction whose rows workers pull from files or Kafka (engine/worker/load/pull.h). Thread: the job's. */
#ifndef ROOST_ENGINE_SQL_LOAD_PULL_H
#define ROOST_ENGINE_SQL_LOAD_PULL_H

#include "engine/sql/load/job.h"

/* Job properties that are Stream Load headers too. */
#define SQL_PULL_HEADERS                                                                   \
	"format strict_mode timezone max_filter_ratio partial_update partial_update_mode " \
	"merge_condition jsonpaths json_root strip_outer_array trim_space enclose escape"
#define SQL_PULL_FATAL SQL_ERR(1366) /* any other failure of a worker may pass */

struct sql_pull {
	struct sql_job *job;
	const char *table;
	int64_t table_id; /* what that name must mean when the transaction begins */
	json_t *headers;
	struct deadline by;
	struct meta_txn_begun txn;
	json_t *types; /* of the fields of typed messages (formats/logical.h), or NULL; borrowed */
	json_t *plan;
	json_t *commit, *report; /* the sums of the tasks' */
};

/* The clauses' headers and the job's properties. */
json_t *sql_pull_headers(const struct sql_job *j, json_t *clauses);
/* Has a worker check the headers and compiles their SQL. Does nothing while no worker is alive. */
int sql_pull_check(struct sql_job *j, const char *table, json_t *clauses, struct err *err);
/* The addresses of the workers that take tasks; a new array. */
json_t *sql_pull_workers(struct sql_job *j);
/* Waits for one, up to the pending timeout, and then counts as demand for it during keep_ms. */
int sql_pull_await(struct sql_job *j, int64_t keep_ms, struct err *err);
/* Sends the requests in parallel and gives each its "answer". One without a "worker" gets the same as the last time, if possible. */
int sql_pull_call(struct sql_job *j, json_t *requests, struct deadline by, struct err *err);
/* Whether all rows of a transaction must pass through one task, which keeps one row for each key. */
bool sql_pull_is_serial(const struct sql_pull *p);

/* p has job, table, table_id, headers (taken over) and by. label may be NULL. */
int sql_pull_begin(struct sql_pull *p, const char *label, struct err *err);
/* Runs one task for each source: {s3, objects} or {worker, consumer, batch}, with their `bytes` if uncompressed. */
int sql_pull_write(struct sql_pull *p, json_t *sources, struct err *err);
int sql_pull_check_ratio(const struct sql_pull *p, double absent, struct err *err);
/* Commits atomically. properties: of the table, or NULL. */
int sql_pull_commit(struct sql_pull *all, size_t n, json_t *properties, struct err *err);
/* Aborts unless it has committed. */
void sql_pull_release(struct sql_pull *p);
/* Adds the counts of a report to a sum, and keeps its latest other fields. */
void sql_pull_add(json_t *sum, const json_t *report);

#endif
