#include "engine/executor/input/lake_claims.h"

#include <pthread.h>

#include "lib/base/clock.h"
#include "lib/base/map.h"

enum { WAIT_STEP_MS = 100 };

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static pthread_cond_t released = PTHREAD_COND_INITIALIZER;
static struct map *claims; /* This maps each path to its duck_claim. */
static uint64_t taken;

void duck_claim_take(struct duck_claim *c, const atomic_bool *cancelled)
{
	if (!c->paths.n)
		return;
	pthread_mutex_lock(&lock);
	claims = claims ? claims : map_new(NULL);
	const uint64_t before = taken;
	for (size_t i = 0; i < c->paths.n && !*cancelled;) {
		const struct duck_claim *other = map_get(claims, c->paths.v[i]);
		if (!other || other->number > before) {
			i++;
			continue;
		}
		const struct timespec until = clock_timespec(clock_real_ms() + WAIT_STEP_MS);
		(void)pthread_cond_timedwait(&released, &lock, &until);
	}
	c->number = ++taken;
	for (size_t i = 0; i < c->paths.n; i++)
		if (!map_get(claims, c->paths.v[i]))
			map_put(claims, c->paths.v[i], c);
	pthread_mutex_unlock(&lock);
}

void duck_claim_release(struct duck_claim *c)
{
	if (c->number) {
		pthread_mutex_lock(&lock);
		for (size_t i = 0; i < c->paths.n; i++)
			if (map_get(claims, c->paths.v[i]) == c)
				(void)map_del(claims, c->paths.v[i]);
		pthread_cond_broadcast(&released);
		pthread_mutex_unlock(&lock);
	}
	vec_free(&c->paths);
}
