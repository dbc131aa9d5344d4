/* A worker's one queue of downloads, which keeps up to a limit of them in flight and serves its tasks in turn.
 *
 * A task alone gets three quarters of the limit, the next three quarters of the rest, and each at least one. So a task whose requests
 * hang delays no other for long.
 * Thread: safe. Threads start on demand, and end after a second without work. */
#ifndef ROOST_ENGINE_NODE_QUEUE_H
#define ROOST_ENGINE_NODE_QUEUE_H

#include <stdint.h>

struct node_queue;
struct node_jobs; /* The jobs of one task, which start in order. */

/* Returns the limit on concurrent downloads for a worker with these query threads and bytes of memory. */
unsigned node_queue_limit_for(unsigned threads, int64_t memory);

struct node_queue *node_queue_new(unsigned limit);
/* Frees the queue, which may be NULL. All its node_jobs must be closed first. */
void node_queue_free(struct node_queue *q);
/* Returns the number of concurrent downloads that a task gets when it is alone. */
unsigned node_queue_share(const struct node_queue *q);

struct node_jobs *node_jobs_open(struct node_queue *q);
void node_jobs_add(struct node_jobs *jobs, void (*run)(void *arg), void *arg);
/* Waits until every job, also a waiting one, has ended. NULL is allowed. */
void node_jobs_close(struct node_jobs *jobs);

#endif
