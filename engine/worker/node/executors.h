/* A worker's executors: a process for each resource group that has work, and how they share its memory and CPUs.
 *
 * DuckDB has one limit of memory and one pool of threads for all its statements, so each set of limits needs a
 * process of its own. default_wg's is always there; the others end after NODE_EXECUTOR_IDLE_MS without work, or when their memory
 * is needed. A task with a limit of its own has an executor to itself.
 *
 * So has a task that is retried after a crash or for lack of memory ("alone"): it is isolated, with a fair share of the memory, and
 * no other task waits for it. If that share is too small, its last attempt waits for the tasks then running, and gets most of the memory.
 * Thread: safe; one thread of its own controls them while there are several. */
#ifndef ROOST_ENGINE_NODE_EXECUTORS_H
#define ROOST_ENGINE_NODE_EXECUTORS_H

#include "engine/common/exec/exec.h"

enum { NODE_EXECUTOR_IDLE_MS = 60000, NODE_GROUP_NAME = 64 };

struct node_limits { /* a task's group and limits: rpc.h */
	char group[NODE_GROUP_NAME];
	int64_t weight, cores, mem_limit;
	double memory, spill; /* parts of 1 */
	bool big_query;       /* mem_limit is the group's, not the session's */
	bool last_attempt;    /* after RPC_CAUSE_CROWDED */
};
/* message NULL: of work that has no group. */
int node_limits_decode(const json_t *message, struct node_limits *ret, struct err *err);

struct node_executors;
/* config: of all together, copied; the folders that it names are borrowed. cores: of the worker. */
int node_executors_open(const struct exec_config *config, int cores, struct node_executors **ret,
                        struct err *err);
void node_executors_close(struct node_executors *x); /* once nothing runs; NULL is fine */

/* As exec_run(). terms NULL: default_wg's as they were last. */
int node_executors_run(struct node_executors *x, const struct node_limits *limits, json_t *request,
                       struct deadline by, bool (*should_stop)(void *), void *arg,
                       json_t **ret_reply, struct err *err);

/* exec_limit_spill() for each. */
void node_executors_limit_spill(struct node_executors *x, int64_t more, int64_t slack);

void node_executors_stats(struct node_executors *x, struct exec_stats *ret); /* sums */
/* Returns the largest number of memory mappings of any executor. */
int64_t node_executors_mappings(struct node_executors *x);
/* [{name, running, mem_bytes, cpu_ms, cores}…] of the groups that have an executor; cores: used in the last second or so. */
json_t *node_executors_usage(struct node_executors *x);

#endif
