#include "engine/scheduler/admit/watch.h"

#include "lib/base/thread.h"

/* Its lock is taken after a waiter's, and is not held during a callback. */
static struct {
	pthread_mutex_t lock;
	pthread_cond_t poll_ended;
	TAILQ_HEAD(, admit_watch) waiters;
	bool running;
} watcher = { PTHREAD_MUTEX_INITIALIZER, PTHREAD_COND_INITIALIZER,
	      TAILQ_HEAD_INITIALIZER(watcher.waiters), false };

static void poll_waiter(struct admit_watch *w)
{
	if (w->cancelled || !w->is_cancelled(w->arg))
		return;
	pthread_mutex_lock(w->lock);
	w->cancelled = true;
	pthread_cond_signal(w->wake);
	pthread_mutex_unlock(w->lock);
}

/* Ends when nobody waits. */
static void *poll_waiters(void *arg)
{
	(void)arg;
	for (bool running = true; running;) {
		struct admit_watch *w;
		clock_sleep_ms(ADMIT_WATCH_MS);
		pthread_mutex_lock(&watcher.lock);
		TAILQ_FOREACH(w, &watcher.waiters, link)
		{
			w->polled = true;
			pthread_mutex_unlock(&watcher.lock);
			poll_waiter(w);
			pthread_mutex_lock(&watcher.lock);
			w->polled = false;
			pthread_cond_broadcast(&watcher.poll_ended);
		}
		running = watcher.running = !TAILQ_EMPTY(&watcher.waiters);
		pthread_mutex_unlock(&watcher.lock);
	}
	return NULL;
}

/* False: the thread could not be started. */
static bool enlist(struct admit_watch *w)
{
	pthread_mutex_lock(&watcher.lock);
	if (!w->listed)
		TAILQ_INSERT_TAIL(&watcher.waiters, w, link);
	w->listed = true;
	bool running = watcher.running =
		watcher.running || thread_detached(poll_waiters, NULL, 0) == 0;
	pthread_mutex_unlock(&watcher.lock);
	return running;
}

void admit_watch_wait(struct admit_watch *w, struct deadline by)
{
	if (w->is_cancelled && !enlist(w))
		by = deadline_min(by, deadline_in(ADMIT_WATCH_MS));
	const struct timespec at = clock_timespec(by.at_ms);
	(void)pthread_cond_clockwait(w->wake, w->lock, CLOCK_MONOTONIC, &at);
}

void admit_watch_end(struct admit_watch *w)
{
	if (!w->listed)
		return;
	pthread_mutex_unlock(w->lock);
	pthread_mutex_lock(&watcher.lock);
	while (w->polled)
		pthread_cond_wait(&watcher.poll_ended, &watcher.lock);
	TAILQ_REMOVE(&watcher.waiters, w, link);
	w->listed = false;
	pthread_mutex_unlock(&watcher.lock);
	pthread_mutex_lock(w->lock);
}
