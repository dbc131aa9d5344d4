#include "engine/common/background/pool.h"

#include <pthread.h>
#include <stdbool.h>
#include <sys/param.h>

#include "lib/base/clock.h"
#include "lib/base/thread.h"
#include "lib/base/vec.h"

enum { IDLE_THREADS_MAX = 8 };

struct entry {
	struct background_group *group;
	void (*job)(void *arg); /* or else tick */
	int64_t (*tick)(void *arg);
	void *arg;
	int64_t due_ms;
	bool running;
};

/* One idle thread watches the clock. When it takes an entry, another takes over. */
static struct {
	pthread_mutex_t lock;
	pthread_cond_t earlier, unwatched, ended;
	VEC(struct entry *) entries;
	size_t threads, idle;
	bool watched;
	int64_t until_ms; /* of the watcher's wait */
} pool = { .lock = PTHREAD_MUTEX_INITIALIZER,
	   .earlier = PTHREAD_COND_INITIALIZER,
	   .unwatched = PTHREAD_COND_INITIALIZER,
	   .ended = PTHREAD_COND_INITIALIZER };

static void *work(void *arg);

static void ensure_watcher(void)
{
	if (pool.idle) {
		pthread_cond_signal(&pool.unwatched);
	} else if (thread_detached(work, NULL, 0) == 0) {
		pool.threads++;
		pool.idle++;
	} else if (!pool.threads) {
		abort();
	}
}

static void schedule(struct entry *e, int64_t in_ms)
{
	const int64_t then = clock_mono_ms() + in_ms;
	e->due_ms = MIN(e->due_ms, then);
	if (e->due_ms < pool.until_ms)
		pthread_cond_signal(&pool.earlier);
}

static struct entry *wait_for_due(void)
{
	enum { LONGEST_MS = 3600 * 1000 };
	for (;;) {
		const int64_t now = clock_mono_ms();
		struct entry *first = NULL;
		for (size_t i = 0; i < pool.entries.n; i++) {
			struct entry *e = pool.entries.v[i];
			if (!e->running && (!first || e->due_ms < first->due_ms))
				first = e;
		}
		if (first && first->due_ms <= now)
			return first;
		pool.until_ms = first ? first->due_ms : now + LONGEST_MS;
		const struct timespec until = clock_timespec(pool.until_ms);
		(void)pthread_cond_clockwait(&pool.earlier, &pool.lock, CLOCK_MONOTONIC, &until);
	}
}

static void run_entry(struct entry *e)
{
	int64_t pause_ms = 0;
	e->running = true;
	e->due_ms = INT64_MAX;
	pthread_mutex_unlock(&pool.lock);
	if (e->job)
		e->job(e->arg);
	else if (!e->group->stop)
		pause_ms = e->tick(e->arg);
	pthread_mutex_lock(&pool.lock);
	e->running = false;
	if (!e->job && !e->group->stop) {
		schedule(e, pause_ms);
		return;
	}
	for (size_t i = 0; i < pool.entries.n; i++)
		if (pool.entries.v[i] == e)
			pool.entries.v[i] = pool.entries.v[--pool.entries.n];
	if (--e->group->entries == 0)
		pthread_cond_broadcast(&pool.ended);
	free(e);
}

static void *work(void *arg)
{
	pthread_mutex_lock(&pool.lock);
	do {
		while (pool.watched)
			pthread_cond_wait(&pool.unwatched, &pool.lock);
		pool.watched = true;
		struct entry *e = wait_for_due();
		pool.watched = false;
		pool.idle--;
		ensure_watcher();
		run_entry(e);
	} while (++pool.idle <= IDLE_THREADS_MAX);
	pool.idle--;
	pool.threads--;
	pthread_mutex_unlock(&pool.lock);
	return arg;
}

static void add(struct entry entry, int64_t in_ms)
{
	struct entry *e = xmalloc(sizeof(*e));
	*e = entry;
	e->due_ms = INT64_MAX;
	pthread_mutex_lock(&pool.lock);
	e->group->entries++;
	vec_push(&pool.entries, e);
	schedule(e, in_ms);
	if (!pool.watched)
		ensure_watcher();
	pthread_mutex_unlock(&pool.lock);
}

void background_run(struct background_group *g, void (*job)(void *arg), void *arg)
{
	add((struct entry){ .group = g, .job = job, .arg = arg }, 0);
}

void background_timer(struct background_group *g, int64_t first_ms, int64_t (*tick)(void *arg),
                      void *arg)
{
	add((struct entry){ .group = g, .tick = tick, .arg = arg }, first_ms);
}

void background_wake(struct background_group *g)
{
	pthread_mutex_lock(&pool.lock);
	for (size_t i = 0; i < pool.entries.n; i++)
		if (pool.entries.v[i]->group == g)
			schedule(pool.entries.v[i], 0);
	pthread_mutex_unlock(&pool.lock);
}

void background_stop(struct background_group *g)
{
	g->stop = true;
	background_wake(g);
	pthread_mutex_lock(&pool.lock);
	while (g->entries)
		pthread_cond_wait(&pool.ended, &pool.lock);
	pthread_mutex_unlock(&pool.lock);
}
