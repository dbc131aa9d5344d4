/* This process's work and capacity in millicores, by which the scaler sizes the pool.
 *
 * Work is the CPU time of the worker and its executors, plus the time that their threads wait for object storage, less cache warming.
 * Thread: safe. */
#ifndef ROOST_ENGINE_NODE_WORK_H
#define ROOST_ENGINE_NODE_WORK_H

#include <stdint.h>

/* The kinds of thread time that the CPU counters would misjudge. */
enum node_work_kind { NODE_WORK_STORAGE, NODE_WORK_WARMING, NODE_WORK_KINDS };
void node_work_begin(enum node_work_kind kind);
void node_work_end(enum node_work_kind kind);
/* Returns the work of about the last second, from 1 to the capacity, or 0 at the first call. executors_ms is the CPU time of the running
 * executors. */
int64_t node_work_milli(int64_t executors_ms, int64_t capacity_milli);
/* Returns the capacity of the executors' threads, limited by the cgroup's quota. */
int64_t node_work_capacity_milli(unsigned threads);

#endif
