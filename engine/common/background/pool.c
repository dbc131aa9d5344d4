#include "engine/common/background/pool.h"

#include <pthread.h>
#include <stdbool.h>
#include <sys/epoll.h>
#include <sys/param.h>
#include <sys/timerfd.h>

#include "lib/base/clock.h"
#include "lib/base/thread.h"
#include "lib/base/vec.h"

enum {
	IDLE_THREADS_MAX = 8,
	GRID_MS = 25,    /* pauses end on multiples of it, so that timers share a wakeup */
	HANDOVER_MS = 2, /* most ticks end sooner, and their thread takes the next */
	LONGEST_MS = 3600 * 1000,
};

struct entry {
	struct background_group *group;
	void (*job)(void *arg); /* or else tick */
	int64_t (*tick)(void *arg);
	void *arg;
	int64_t due_ms;
	bool running;
};

/* The kernel wakes one idle thread for each alarm, so a thread that takes an entry need not wake another to watch the clock. */
static struct {
	pthread_mutex_t lock;
	pthread_cond_t ended;
	VEC(struct entry *) entries;
	size_t threads, idle;
	int timer_fd, epoll_fd;
	int64_t alarm_ms;
} pool = { .lock = PTHREAD_MUTEX_INITIALIZER,
	   .ended = PTHREAD_COND_INITIALIZER,
	   .alarm_ms = INT64_MAX };

static void *work(void *arg);

static void add_thread(void)
{
	if (thread_detached(work, NULL, 0) == 0) {
		pool.threads++;
		pool.idle++;
	}
}

static void start_pool(void)
{
	pool.timer_fd = timerfd_create(CLOCK_MONOTONIC, TFD_CLOEXEC);
	pool.epoll_fd = epoll_create1(EPOLL_CLOEXEC);
	if (epoll_ctl(pool.epoll_fd, EPOLL_CTL_ADD, pool.timer_fd,
	              &(struct epoll_event){ .events = EPOLLIN | EPOLLET }) == 0)
		add_thread();
	if (!pool.threads)
		abort();
}

static void set_alarm(int64_t at_ms)
{
	const struct itimerspec at = { .it_value = clock_timespec(at_ms) };
	if (at_ms != pool.alarm_ms)
		(void)timerfd_settime(pool.timer_fd, TFD_TIMER_ABSTIME, &at, NULL);
	pool.alarm_ms = at_ms;
}

static void schedule(struct entry *e, int64_t in_ms)
{
	const int64_t then = clock_mono_ms() + in_ms;
	e->due_ms = MIN(e->due_ms, then);
	if (e->due_ms < pool.alarm_ms)
		set_alarm(e->due_ms);
}

static struct entry *earliest(void)
{
	struct entry *first = NULL;
	for (size_t i = 0; i < pool.entries.n; i++) {
		struct entry *e = pool.entries.v[i];
		if (!e->running && (!first || e->due_ms < first->due_ms))
			first = e;
	}
	return first;
}

/* NULL: none is due. Sets the alarm for the others. */
static struct entry *take_due(void)
{
	const int64_t now = clock_mono_ms();
	struct entry *e = earliest();
	if (e && e->due_ms <= now)
		e->running = true;
	else
		e = NULL;
	const struct entry *next = earliest();
	const int64_t least_ms = e && e->tick ? now + HANDOVER_MS : now;
	set_alarm(next ? MAX(next->due_ms, least_ms) : now + LONGEST_MS);
	return e;
}

static void run_entry(struct entry *e)
{
	int64_t pause_ms = 0;
	e->due_ms = INT64_MAX;
	pthread_mutex_unlock(&pool.lock);
	if (e->job)
		e->job(e->arg);
	else if (!e->group->stop)
		pause_ms = e->tick(e->arg);
	pthread_mutex_lock(&pool.lock);
	e->running = false;
	if (!e->job && !e->group->stop) {
		const int64_t then = clock_mono_ms() + pause_ms;
		e->due_ms = MIN(e->due_ms, pause_ms > GRID_MS / 2 ? roundup(then, GRID_MS) : then);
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
	for (;;) {
		struct entry *e = take_due();
		if (e) {
			if (--pool.idle == 0)
				add_thread();
			run_entry(e);
			pool.idle++;
			continue;
		}
		if (pool.idle > IDLE_THREADS_MAX)
			break;
		pthread_mutex_unlock(&pool.lock);
		(void)epoll_wait(pool.epoll_fd, &(struct epoll_event){ 0 }, 1, -1);
		pthread_mutex_lock(&pool.lock);
		pool.alarm_ms = INT64_MAX; /* it is spent */
	}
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
	if (!pool.threads)
		start_pool();
	else if (!pool.idle)
		add_thread();
	schedule(e, in_ms);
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
