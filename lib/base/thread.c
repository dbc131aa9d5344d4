#include "lib/base/thread.h"

#include <pthread.h>
#include <stdatomic.h>
#include <stdbool.h>
#include <sys/queue.h>

#include "lib/base/clock.h"
#include "lib/base/mem.h"
#include "lib/base/thread_pool.h"

int thread_detached(void *(*run)(void *arg), void *arg, size_t stack_bytes)
{
	pthread_attr_t attr;
	pthread_t thread;
	(void)pthread_attr_init(&attr);
	if (stack_bytes)
		(void)pthread_attr_setstacksize(&attr, stack_bytes);
	(void)pthread_attr_setdetachstate(&attr, PTHREAD_CREATE_DETACHED);
	int rc = pthread_create(&thread, &attr, run, arg);
	(void)pthread_attr_destroy(&attr);
	return -rc;
}

struct each {
	atomic_size_t next;
	size_t n;
	void (*job)(void *arg, size_t i);
	void *arg;
	/* These fields are used only with retained helpers, under the helpers' lock. */
	size_t wanted, active;
	pthread_cond_t ended;
	TAILQ_ENTRY(each) link; /* The link in helpers.calls, while the call wants helpers. */
};

static struct {
	atomic_bool are_kept;
	pthread_mutex_t lock;
	pthread_cond_t work;
	TAILQ_HEAD(, each) calls;
	long spare; /* the idle and starting helpers, less those that calls want */
} helpers = { .lock = PTHREAD_MUTEX_INITIALIZER,
	      .work = PTHREAD_COND_INITIALIZER,
	      .calls = TAILQ_HEAD_INITIALIZER(helpers.calls) };

static void *each_worker(void *arg)
{
	struct each *e = arg;
	size_t i;
	while ((i = atomic_fetch_add(&e->next, 1)) < e->n)
		e->job(e->arg, i);
	return NULL;
}

/* Returns the next call, or NULL if the helper must end. The caller holds the lock. */
static struct each *await_call(void)
{
	enum { IDLE_MS = 10000 };
	const struct timespec until = clock_timespec(clock_mono_ms() + IDLE_MS);
	for (int rc = 0; TAILQ_EMPTY(&helpers.calls);) {
		if (rc != 0)
			return NULL;
		rc = pthread_cond_clockwait(&helpers.work, &helpers.lock, CLOCK_MONOTONIC, &until);
	}
	struct each *e = TAILQ_FIRST(&helpers.calls);
	if (--e->wanted == 0)
		TAILQ_REMOVE(&helpers.calls, e, link);
	e->active++;
	return e;
}

static void *help(void *arg)
{
	(void)arg;
	pthread_mutex_lock(&helpers.lock);
	for (struct each *e; (e = await_call());) {
		pthread_mutex_unlock(&helpers.lock);
		(void)each_worker(e);
		pthread_mutex_lock(&helpers.lock);
		helpers.spare++;
		if (--e->active == 0)
			pthread_cond_signal(&e->ended);
	}
	helpers.spare--;
	pthread_mutex_unlock(&helpers.lock);
	return NULL;
}

static void each_with_kept_helpers(struct each *e, size_t others)
{
	pthread_cond_init(&e->ended, NULL);
	pthread_mutex_lock(&helpers.lock);
	e->wanted = others;
	TAILQ_INSERT_TAIL(&helpers.calls, e, link);
	helpers.spare -= (long)others;
	long missing = helpers.spare < 0 ? -helpers.spare : 0;
	helpers.spare += missing;
	pthread_mutex_unlock(&helpers.lock);
	for (size_t i = 0; i < others; i++)
		pthread_cond_signal(&helpers.work);
	while (missing && thread_detached(help, NULL, 0) == 0)
		missing--;
	(void)each_worker(e);
	pthread_mutex_lock(&helpers.lock);
	helpers.spare += (long)e->wanted - missing;
	if (e->wanted)
		TAILQ_REMOVE(&helpers.calls, e, link);
	while (e->active)
		pthread_cond_wait(&e->ended, &helpers.lock);
	pthread_mutex_unlock(&helpers.lock);
	pthread_cond_destroy(&e->ended);
}

static void each_with_new_helpers(struct each *e, size_t others)
{
	autofree pthread_t *threads = xcalloc(others, sizeof(*threads));
	size_t started = 0;
	while (started < others && pthread_create(&threads[started], NULL, each_worker, e) == 0)
		started++;
	(void)each_worker(e);
	for (size_t i = 0; i < started; i++)
		(void)pthread_join(threads[i], NULL);
}

void thread_keep_helpers(void)
{
	helpers.are_kept = true;
}

void thread_each(size_t n, unsigned threads, void (*job)(void *arg, size_t i), void *arg)
{
	struct each e = { .n = n, .job = job, .arg = arg };
	const size_t all = threads < n ? threads : n;
	if (all < 2)
		(void)each_worker(&e);
	else if (helpers.are_kept)
		each_with_kept_helpers(&e, all - 1);
	else
		each_with_new_helpers(&e, all - 1);
}
