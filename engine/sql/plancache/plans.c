#include "engine/sql/plancache/plans.h"

#include <pthread.h>
#include <stdlib.h>

#include "lib/base/clock.h"
#include "lib/base/map.h"

struct sql_plans {
	pthread_mutex_t lock;
	struct map *by_key;
	size_t capacity;
	uint64_t clock;
};

void sql_plan_drop(struct sql_plan *p)
{
	if (!p || atomic_fetch_sub(&p->users, 1) > 1)
		return;
	coord_dag_free(p->dag);
	for (size_t i = 0; i < p->n_names; i++)
		free(p->names[i]);
	free(p->names);
	free(p->large);
	free(p);
}

static void drop(void *p)
{
	sql_plan_drop(p);
}

struct sql_plans *sql_plans_new(unsigned scale)
{
	struct sql_plans *p = xcalloc(1, sizeof(*p));
	(void)pthread_mutex_init(&p->lock, NULL);
	p->capacity = (size_t)scale * SQL_PLANS_MAX;
	p->by_key = map_new(drop);
	return p;
}

void sql_plans_free(struct sql_plans *p)
{
	if (!p)
		return;
	map_free(p->by_key);
	(void)pthread_mutex_destroy(&p->lock);
	free(p);
}

struct sql_plan *sql_plans_get(struct sql_plans *p, const char *key)
{
	(void)pthread_mutex_lock(&p->lock);
	struct sql_plan *found = map_get(p->by_key, key);
	if (found && clock_mono_ms() - found->made_ms > SQL_PLANS_MS) {
		map_del(p->by_key, key);
		found = NULL;
	}
	if (found) {
		atomic_fetch_add(&found->users, 1);
		found->used = ++p->clock;
	}
	(void)pthread_mutex_unlock(&p->lock);
	return found;
}

/* With the lock held. */
static void make_room(struct sql_plans *p)
{
	const char *key;
	autofree char *oldest = NULL;
	uint64_t used = UINT64_MAX;
	void *value;
	if (map_count(p->by_key) < p->capacity)
		return;
	for (size_t at = 0; map_next(p->by_key, &at, &key, &value);) {
		const struct sql_plan *one = value;
		if (one->used >= used)
			continue;
		used = one->used;
		free(oldest);
		oldest = xstrdup(key);
	}
	if (oldest)
		map_del(p->by_key, oldest);
}

void sql_plans_put(struct sql_plans *p, const char *key, const struct sql_plan *plan)
{
	struct sql_plan *mine = xcalloc(1, sizeof(*mine));
	*mine = *plan;
	mine->users = 1;
	mine->dag = coord_dag_use(plan->dag);
	mine->made_ms = clock_mono_ms();
	(void)pthread_mutex_lock(&p->lock);
	if (!map_get(p->by_key, key))
		make_room(p);
	mine->used = ++p->clock;
	map_put(p->by_key, key, mine);
	(void)pthread_mutex_unlock(&p->lock);
}

size_t sql_plans_count(struct sql_plans *p)
{
	(void)pthread_mutex_lock(&p->lock);
	size_t n = map_count(p->by_key);
	(void)pthread_mutex_unlock(&p->lock);
	return n;
}
