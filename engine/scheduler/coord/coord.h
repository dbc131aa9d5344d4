/* Runs the stages of a planned query on the workers and brings its result.
 *
 * Thread: a struct coord is shared by all sessions and safe; coord_run() is the session's thread and returns when
 * the query has ended. One thread of its own drops the exchange files of ended queries.
 * What fails is tried again: a task elsewhere, a lost input's producer first, RPC_ATTEMPTS_MAX times a task. A result
 * is read from its worker on demand, after the last task has ended unless it is streamed.
 * Its reader must not outlive the job's `arg` or the coord. */
#ifndef ROOST_ENGINE_COORD_COORD_H
#define ROOST_ENGINE_COORD_COORD_H

#include <stdbool.h>
#include <stdint.h>

#include <jansson.h>

#include "engine/scheduler/coord/dag.h"
#include "engine/scheduler/coord/sweep.h"
#include "engine/scheduler/coord/settings.h"
#include "engine/catalog/state/access/workload.h"
#include "lib/base/clock.h"
#include "lib/base/err.h"

struct cluster;
struct admit;
struct admit_ticket;
struct coord;
struct profile_scan;
struct xchg_reader;

struct coord_config {
	struct meta *meta;
	struct cluster *cluster; /* NULL: nobody is told of suspects (tests) */
	struct admit *admit;
	const char *token_file; /* NULL: no token is sent (tests) */
	const char *self;       /* "host:rpc_port" of this FE, for logs */
	struct coord_bucket bucket;
};
int coord_new(const struct coord_config *config, struct coord **ret, struct err *err);
void coord_free(struct coord *c);

/* Delivery of a large result while it is computed. Tasks never wait for the reader, and one whose rows it has begun is not retried. */
enum { COORD_DECLINED = 1 };
struct coord_streaming {
	/* Called at most once in a run. Takes the reader over, for another thread; freeing it early cancels the run. It may outlive the job.
	 * COORD_DECLINED: the result is wanted at the end. */
	int (*begin)(void *arg, struct xchg_reader *rows, struct err *err);
	void *arg;
	bool begun;    /* if so, coord_run() returns no rows, and must not be repeated */
	uint64_t rows; /* of the result; after a failure, those that were read */
};

struct coord_job {
	const char *query_id; /* 32 hex digits */
	struct deadline by;
	int64_t mem_limit;               /* of a task; 0: the group's */
	bool big_query;                  /* that is the group's big_query_mem_limit */
	bool isolated;                   /* even first attempts run in processes of their own */
	const struct meta_group *group;  /* NULL: default_wg */
	struct admit_ticket *ticket;     /* a task needs a slot of it; NULL: none (tests) */
	const struct coord_cache *cache; /* that the plan was made with */
	struct coord_settings settings;
	struct coord_streaming *streaming; /* or NULL */
	struct coord_usage *usage;         /* is added to; may be NULL */
	/* Filled at the end: [{done, retries, rows, task_rows, bytes, input_bytes, wall_ms, cpu_ms, mem_bytes, out_of_memory,
	 * stored (outputs in the bucket)}…]
	 * by stage, of the tasks that are done; out_of_memory counts attempts, mem_bytes is the most of one task;
	 * rows and bytes are what they made, task_rows one of them at most, wall_ms the longest one's. The caller
	 * owns it. NULL: nobody asks. */
	json_t **profile;
	bool operators; /* its stages get the sums of rpc.h's stats.operators */
	/* Likewise, of the tasks that end after the run has lasted so long. Unless 0, operators have no expressions. */
	int64_t operators_ms;
	struct profile_scan *scan; /* is updated with `progress`; may be NULL */
	struct coord_side
		*oversized; /* filled with COORD_OVERSIZED; NULL: the plan runs whatever comes */
	/* Told about ten times a second, not at once: how many tasks of each stage are done. May be NULL. */
	void (*progress)(void *arg, const size_t *done, size_t n_stages);
	void *progress_arg;
	/* The CNs that may take splits now; malloc'd. NULL: only those of the plan. */
	struct coord_node *(*compute_nodes)(const void *arg, size_t *ret_n);
	const void *nodes_arg;
	bool (*cancelled)(void *arg); /* client gone or KILL; may be NULL */
	void *arg;
};
/* Positive outcomes, which mean: plan again and run again. */
enum {
	COORD_REPLAN = 1,    /* a node that no other can stand in for is gone */
	COORD_OVERSIZED = 2, /* a stage has made more rows than its `most` */
};
/* Runs d. *ret_answer: the final task's answer ({rows, columns, rowsets, objects…}, rpc.h); may be NULL. The result of a
 * final stage with an exchange output comes back in *ret_rows (NULL otherwise, or when ret_rows is NULL).
 * Errors: SQL_ERR codes: the worker's words; 1317 cancelled; 3024 query timeout; 1105 otherwise. */
int coord_run(struct coord *c, const struct coord_dag *d, const struct coord_job *job,
              json_t **ret_answer, struct xchg_reader **ret_rows, struct err *err);

/* One message to a worker (rpc.h) outside of a query, and its answer; SQL_ERR(1105) with the worker's words. */
struct coord_question {
	const char *rpc, *path;
	const json_t *message;
	struct deadline by;
	bool (*should_stop)(void *arg); /* may be NULL */
	void *arg;
};
int coord_ask(struct coord *c, const struct coord_question *q, json_t **ret, struct err *err);

#include "lib/base/mem.h"
DEFINE_CLEANUP(struct coord, coord_free)

#endif
