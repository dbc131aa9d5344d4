/* Cancellation of threads that wait in a queue.
 *
 * One thread polls the callbacks of all waiters, which sleep until they have work. If each polled its own, the wake-ups of a thousand
 * waiters would use up a small FE's CPU quota.
 * Thread: safe. A callback runs on another thread, and must not block. */
#ifndef ROOST_ENGINE_SCHEDULER_ADMIT_WATCH_H
#define ROOST_ENGINE_SCHEDULER_ADMIT_WATCH_H

#include <pthread.h>
#include <stdbool.h>
#include <sys/queue.h>

#include "lib/base/clock.h"

enum { ADMIT_WATCH_MS = 500 };

struct admit_watch {
	pthread_mutex_t *lock; /* the waiter's; the caller of the functions holds it */
	pthread_cond_t *wake;
	bool (*is_cancelled)(void *arg); /* may be NULL */
	void *arg;
	bool cancelled; /* the callback has returned true; guarded by lock */
	/* The module's own. */
	bool listed, polled;
	TAILQ_ENTRY(admit_watch) link;
};

/* Sleeps until `wake` is signalled, the waiter is cancelled or the deadline passes. It may return earlier. */
void admit_watch_wait(struct admit_watch *w, struct deadline by);
/* After the last wait. Releases the lock meanwhile; the callback is not called afterwards. */
void admit_watch_end(struct admit_watch *w);

#endif
