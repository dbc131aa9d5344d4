#include "engine/scheduler/admit/limiter.h"

#include <pthread.h>
#include <sys/queue.h>

#include "engine/scheduler/admit/watch.h"
#include "lib/base/mem.h"

enum { FIRST_WAIT_MS = ADMIT_LIMITER_MS / 2, OTHERS_WAIT_MS = 60 * 1000 };

struct waiter {
	pthread_cond_t first;
	int64_t since_ms;
	TAILQ_ENTRY(waiter) link;
};

struct admit_limiter {
	pthread_mutex_t lock;
	TAILQ_HEAD(, waiter) line;
	uint64_t last_pass;
	unsigned width;
	struct {
		uint64_t pass;
		int64_t until_ms;
	} inside[];
};

struct admit_limiter *admit_limiter_new(unsigned width)
{
	struct admit_limiter *g = xcalloc(1, sizeof(*g) + width * sizeof(g->inside[0]));
	g->width = width;
	pthread_mutex_init(&g->lock, NULL);
	TAILQ_INIT(&g->line);
	return g;
}

void admit_limiter_free(struct admit_limiter *g)
{
	if (g)
		pthread_mutex_destroy(&g->lock);
	free(g);
}

static uint64_t take_place(struct admit_limiter *g)
{
	int64_t now = clock_mono_ms();
	for (size_t i = 0; i < g->width; i++) {
		if (g->inside[i].until_ms > now)
			continue;
		g->inside[i].until_ms = now + ADMIT_LIMITER_MS;
		return g->inside[i].pass = ++g->last_pass;
	}
	return 0;
}

static void wake_first(struct admit_limiter *g)
{
	if (!TAILQ_EMPTY(&g->line))
		pthread_cond_signal(&TAILQ_FIRST(&g->line)->first);
}

uint64_t admit_limiter_enter(struct admit_limiter *g, bool (*cancelled)(void *arg), void *arg)
{
	struct waiter me = { .first = PTHREAD_COND_INITIALIZER, .since_ms = clock_mono_ms() };
	struct admit_watch watch = { &g->lock, &me.first, cancelled, .arg = arg };
	uint64_t pass = 0;
	pthread_mutex_lock(&g->lock);
	TAILQ_INSERT_TAIL(&g->line, &me, link);
	while (!watch.cancelled) {
		bool first = TAILQ_FIRST(&g->line) == &me;
		pass = first ? take_place(g) : 0;
		if (pass)
			break;
		/* Only the first can take the place of a holder that stops counting. */
		admit_watch_wait(&watch, deadline_in(first ? FIRST_WAIT_MS : OTHERS_WAIT_MS));
	}
	TAILQ_REMOVE(&g->line, &me, link);
	wake_first(g);
	admit_watch_end(&watch);
	pthread_mutex_unlock(&g->lock);
	pthread_cond_destroy(&me.first);
	return pass;
}

unsigned admit_limiter_waiting(struct admit_limiter *g, int64_t *ret_longest_ms)
{
	unsigned n = 0;
	pthread_mutex_lock(&g->lock);
	for (const struct waiter *w = TAILQ_FIRST(&g->line); w; w = TAILQ_NEXT(w, link))
		n++;
	*ret_longest_ms = n ? clock_mono_ms() - TAILQ_FIRST(&g->line)->since_ms : 0;
	pthread_mutex_unlock(&g->lock);
	return n;
}

void admit_limiter_leave(struct admit_limiter *g, uint64_t pass)
{
	pthread_mutex_lock(&g->lock);
	for (size_t i = 0; i < g->width; i++)
		if (g->inside[i].pass == pass)
			g->inside[i].until_ms = 0;
	wake_first(g);
	pthread_mutex_unlock(&g->lock);
}
