#include "engine/sql/plancache/plans.h"

#include <pthread.h>
#include <stdlib.h>

#include "engine/sql/plancache/generic.h"
#include "lib/base/clock.h"
#include "lib/base/map.h"

struct sql_plans {
	pthread_mutex_t lock;
	struct map *by_key;
	TAILQ_HEAD(, sql_plan) by_use; /* the least recently used first */
	size_t weight, capacity;
};

struct sql_plan *sql_plan_use(struct sql_plan *p)
{
	atomic_fetch_add(&p->users, 1);
	return p;
}

void sql_plan_drop(struct sql_plan *p)
{
	if (!p || atomic_fetch_sub(&p->users, 1) > 1)
		return;
	coord_dag_free(p->dag);
	sql_generic_free(p->generic);
	free(p->logical);
	free(p->key);
	for (size_t i = 0; i < p->n_names; i++)
		free(p->names[i]);
	free(p->names);
	free(p->types);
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
	p->capacity = (size_t)scale * SQL_PLANS_MAX * SQL_PLANS_LIGHT;
	TAILQ_INIT(&p->by_use);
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

static size_t weight_of(const struct sql_plan *plan)
{
	/* A generic plan holds trees: a hundred times the size of its text, and twelve times that of its logical plan. */
	enum { LIGHT_TEXT = 256, LIGHT_LOGICAL = 2048 };
	if (plan->generic)
		return 1 + strlen(plan->key) / LIGHT_TEXT +
		       plan->generic->logical.bytes / LIGHT_LOGICAL;
	return plan->dag || plan->logical ? SQL_PLANS_LIGHT : 1;
}

/* With the lock held. */
static void evict(struct sql_plans *p, struct sql_plan *plan)
{
	TAILQ_REMOVE(&p->by_use, plan, by_use);
	p->weight -= weight_of(plan);
	autofree char *key = TAKE_PTR(plan->key);
	map_del(p->by_key, key);
}

struct sql_plan *sql_plans_get(struct sql_plans *p, const char *key)
{
	(void)pthread_mutex_lock(&p->lock);
	struct sql_plan *found = map_get(p->by_key, key);
	if (found && clock_mono_ms() - found->made_ms > SQL_PLANS_MS)
		evict(p, TAKE_PTR(found));
	if (found) {
		TAILQ_REMOVE(&p->by_use, found, by_use);
		TAILQ_INSERT_TAIL(&p->by_use, found, by_use);
		(void)sql_plan_use(found);
	}
	(void)pthread_mutex_unlock(&p->lock);
	return found;
}

void sql_plans_put(struct sql_plans *p, const char *key, const struct sql_plan *plan)
{
	struct sql_plan *mine = xcalloc(1, sizeof(*mine));
	*mine = *plan;
	mine->users = 1;
	mine->dag = plan->dag ? coord_dag_use(plan->dag) : NULL;
	mine->made_ms = clock_mono_ms();
	mine->key = xstrdup(key);
	(void)pthread_mutex_lock(&p->lock);
	struct sql_plan *old = map_get(p->by_key, key);
	if (old)
		evict(p, old);
	while (!TAILQ_EMPTY(&p->by_use) && p->weight + weight_of(mine) > p->capacity)
		evict(p, TAILQ_FIRST(&p->by_use));
	p->weight += weight_of(mine);
	TAILQ_INSERT_TAIL(&p->by_use, mine, by_use);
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
