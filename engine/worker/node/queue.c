#include "engine/worker/node/queue.h"

#include <pthread.h>
#include <stdbool.h>
#include <stdlib.h>
#include <sys/param.h>
#include <sys/queue.h>

#include "lib/base/clock.h"
#include "lib/base/mem.h"
#include "lib/base/thread.h"

enum { LIMIT_MIN = 32, LIMIT_OF_FEW_THREADS = 128, LIMIT_MAX = 512, DOWNLOADS_PER_THREAD = 16 };
/* A download writes to the data cache, so it needs memory only for its thread, its connection and a footer. */
enum { DOWNLOAD_BYTES = 1 << 20, MEMORY_PART = 8 };
enum { RUNNING_PER_RESERVED = 3, IDLE_MS = 1000 };

struct job {
	void (*run)(void *arg);
	void *arg;
	struct node_jobs *of;
	STAILQ_ENTRY(job) link;
};

struct node_jobs {
	struct node_queue *queue;
	STAILQ_HEAD(, job) waiting;
	TAILQ_ENTRY(node_jobs) turn; /* The link in the queue's `turns`, while jobs are waiting. */
	unsigned running;
	pthread_cond_t ended;
};

struct node_queue {
	unsigned limit;
	pthread_mutex_t lock; /* The lock guards the fields below, and all node_jobs. */
	pthread_cond_t work, gone;
	TAILQ_HEAD(, node_jobs) turns;
	STAILQ_HEAD(, job) due; /* These jobs count as running, and only lack a thread. */
	unsigned running, threads;
	bool ending;
};

unsigned node_queue_limit_for(unsigned threads, int64_t memory)
{
	const int64_t useful = MAX((int64_t)threads * DOWNLOADS_PER_THREAD, LIMIT_OF_FEW_THREADS),
		      fitting = MAX(memory / MEMORY_PART / DOWNLOAD_BYTES, LIMIT_MIN);
	return (unsigned)MIN(MIN(useful, fitting), LIMIT_MAX);
}

struct node_queue *node_queue_new(unsigned limit)
{
	struct node_queue *q = xmalloc(sizeof(*q));
	*q = (struct node_queue){ .limit = limit,
		                  .lock = PTHREAD_MUTEX_INITIALIZER,
		                  .work = PTHREAD_COND_INITIALIZER,
		                  .gone = PTHREAD_COND_INITIALIZER };
	TAILQ_INIT(&q->turns);
	STAILQ_INIT(&q->due);
	return q;
}

void node_queue_free(struct node_queue *q)
{
	if (!q)
		return;
	pthread_mutex_lock(&q->lock);
	q->ending = true;
	pthread_cond_broadcast(&q->work);
	while (q->threads)
		pthread_cond_wait(&q->gone, &q->lock);
	pthread_mutex_unlock(&q->lock);
	pthread_cond_destroy(&q->work);
	pthread_cond_destroy(&q->gone);
	pthread_mutex_destroy(&q->lock);
	free(q);
}

unsigned node_queue_share(const struct node_queue *q)
{
	return q->limit * RUNNING_PER_RESERVED / (RUNNING_PER_RESERVED + 1);
}

static struct node_jobs *next_turn(const struct node_queue *q)
{
	struct node_jobs *jobs = TAILQ_FIRST(&q->turns);
	while (jobs && jobs->running &&
	       q->running + jobs->running / RUNNING_PER_RESERVED >= q->limit)
		jobs = TAILQ_NEXT(jobs, turn);
	return jobs;
}

static void *serve(void *arg);

/* The caller holds the lock. Afterwards there is a thread for each running job, unless the system cannot create one. */
static void start_due(struct node_queue *q)
{
	for (struct node_jobs *jobs; (jobs = next_turn(q));) {
		struct job *j = STAILQ_FIRST(&jobs->waiting);
		STAILQ_REMOVE_HEAD(&jobs->waiting, link);
		STAILQ_INSERT_TAIL(&q->due, j, link);
		TAILQ_REMOVE(&q->turns, jobs, turn);
		if (!STAILQ_EMPTY(&jobs->waiting))
			TAILQ_INSERT_TAIL(&q->turns, jobs, turn);
		jobs->running++;
		if (++q->running > q->threads && thread_detached(serve, q, 0) == 0)
			q->threads++;
		else
			pthread_cond_signal(&q->work);
		if (!q->threads) /* as for a lack of memory */
			abort();
	}
}

/* Returns the next job, or NULL if the thread must end. The caller holds the lock. */
static struct job *await_job(struct node_queue *q)
{
	const struct timespec until = clock_timespec(clock_mono_ms() + IDLE_MS);
	for (int rc = 0; STAILQ_EMPTY(&q->due);) {
		if (rc != 0 || q->ending)
			return NULL;
		rc = pthread_cond_clockwait(&q->work, &q->lock, CLOCK_MONOTONIC, &until);
	}
	struct job *j = STAILQ_FIRST(&q->due);
	STAILQ_REMOVE_HEAD(&q->due, link);
	return j;
}

static void *serve(void *arg)
{
	struct node_queue *q = arg;
	pthread_mutex_lock(&q->lock);
	for (struct job *j; (j = await_job(q));) {
		struct node_jobs *jobs = j->of;
		pthread_mutex_unlock(&q->lock);
		j->run(j->arg);
		free(j);
		pthread_mutex_lock(&q->lock);
		q->running--;
		if (--jobs->running == 0)
			pthread_cond_signal(&jobs->ended);
		start_due(q);
	}
	q->threads--;
	pthread_cond_signal(&q->gone);
	pthread_mutex_unlock(&q->lock);
	return NULL;
}

struct node_jobs *node_jobs_open(struct node_queue *q)
{
	struct node_jobs *jobs = xmalloc(sizeof(*jobs));
	*jobs = (struct node_jobs){ .queue = q, .ended = PTHREAD_COND_INITIALIZER };
	STAILQ_INIT(&jobs->waiting);
	return jobs;
}

void node_jobs_add(struct node_jobs *jobs, void (*run)(void *arg), void *arg)
{
	struct node_queue *q = jobs->queue;
	struct job *j = xmalloc(sizeof(*j));
	*j = (struct job){ .run = run, .arg = arg, .of = jobs };
	pthread_mutex_lock(&q->lock);
	if (STAILQ_EMPTY(&jobs->waiting))
		TAILQ_INSERT_TAIL(&q->turns, jobs, turn);
	STAILQ_INSERT_TAIL(&jobs->waiting, j, link);
	start_due(q);
	pthread_mutex_unlock(&q->lock);
}

/* A task with waiting jobs always has a running one. */
void node_jobs_close(struct node_jobs *jobs)
{
	if (!jobs)
		return;
	pthread_mutex_lock(&jobs->queue->lock);
	while (jobs->running)
		pthread_cond_wait(&jobs->ended, &jobs->queue->lock);
	pthread_mutex_unlock(&jobs->queue->lock);
	pthread_cond_destroy(&jobs->ended);
	free(jobs);
}
