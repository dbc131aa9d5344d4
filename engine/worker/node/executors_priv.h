/* Shared by executors.c and executors_share.c. The lock guards all fields. */
#ifndef ROOST_ENGINE_NODE_EXECUTORS_PRIV_H
#define ROOST_ENGINE_NODE_EXECUTORS_PRIV_H

#include <pthread.h>

#include "engine/worker/node/executors.h"
#include "lib/base/vec.h"

enum {
	EXECUTOR_LEAST_BYTES = 4 << 20, /* with less DuckDB reads no table */
	EXECUTOR_OWN_BYTES = 48 << 20,  /* of a process, beside what DuckDB counts */
	EXECUTOR_BUSY_MS = 500,         /* after its last task: the next is likely */
};

struct group {
	struct node_limits limits; /* as its last task had them */
	int executors, running;
	int64_t used_ms; /* when a task last ended */
	int64_t cpu_ms;
	double served;     /* processor time by its weight */
	int demand;        /* threads that wanted to run, when it last did */
	int64_t paused_ms; /* since; 0: it runs */
	cpu_set_t cpus;
	int64_t rate_ms, rate_cpu_ms;
	double rate;
};

struct executor {
	struct exec *exec;
	struct group *group;
	char *temp_dir;
	int64_t mem_limit; /* of its one task; 0: it is shared by the group's */
	int running;
	bool isolated; /* until its one task ends */
	int64_t used_ms;
	struct exec_stats seen;
	pid_t pinned; /* the child that has cpus */
	cpu_set_t cpus;
};

struct node_executors {
	struct exec_config config;
	int cores;
	cpu_set_t cpus;
	pthread_t thread;
	pthread_mutex_t lock;
	pthread_cond_t turn, wake;
	bool started, stop, rests;
	int running, waiting, isolated;
	const struct executor *favoured; /* runs a last attempt; or NULL */
	int64_t idle_ms;                 /* when an isolated task last found nothing else running */
	uint64_t begun;                  /* calls so far */
	VEC(uint64_t) calls;             /* the numbers of those running */
	unsigned made;
	VEC(struct group *) groups; /* the first of both is default_wg's */
	VEC(struct executor *) all;
	struct exec_stats ended;
};

/* Reads what each has used; returns their resident bytes. */
int64_t node_share_measure(struct node_executors *x);
void node_share_memory(struct node_executors *x);
void node_share_processors(struct node_executors *x);

#endif
