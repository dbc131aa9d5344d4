/* The leader's queue of replica work, and the threads that run it. Private to this module.
 *
 * Thread: cluster.lock guards the queue; a runner works on a copy of its job. */
#ifndef ROOST_ENGINE_CLUSTER_JOBS_H
#define ROOST_ENGINE_CLUSTER_JOBS_H

#include "engine/cluster/nodes/moves.h"
#include "lib/net/http_client.h"

enum cluster_job_kind {                   /* most urgent first */
	                CLUSTER_CHECK,    /* asks backend `to` which tablets are incomplete */
	                CLUSTER_CATCH_UP, /* copies the rowsets that `to` lacks */
	                CLUSTER_MOVE,
};

struct cluster_job {
	enum cluster_job_kind kind;
	struct cluster_move move;
	uint64_t term;
	int64_t barrier; /* of a move, once `to` is a replica */
	int64_t due_ms;  /* monotonic */
	unsigned failures;
	bool running;
	char message[256]; /* why it failed or waits */
};

/* For the mover's thread. */
void cluster_jobs_add(struct cluster *c, uint64_t term, enum cluster_job_kind kind,
                      struct cluster_move move);
/* Drops jobs of other terms, and failed moves so that they are planned again. */
void cluster_jobs_prune(struct cluster *c, uint64_t term);
void cluster_jobs_wake(struct cluster *c);
void cluster_jobs_stop(struct cluster *c);
/* For any thread; free() the copy. */
struct cluster_job *cluster_jobs(struct cluster *c, size_t *ret_n);

/* replica.c. 0: done; CLUSTER_JOB_WAITS: err says for what. */
enum { CLUSTER_JOB_WAITS = 1 };
int cluster_job_run(struct cluster *c, struct http_client *http, struct cluster_job *job,
                    struct err *err);

#endif
