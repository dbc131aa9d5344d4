#include "engine/sql/plancache/plans.h"

#include <pthread.h>
#include <stdlib.h>

#include "engine/sql/plancache/generic.h"
#include "lib/base/clock.h"
#include "lib/base/lru.h"

struct sql_plans {
	pthread_mutex_t lock;
	struct lru *by_key;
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
	json_decref(p->advice);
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
	p->by_key = lru_new((size_t)scale * SQL_PLANS_MAX * SQL_PLANS_LIGHT, drop);
	return p;
}

void sql_plans_free(struct sql_plans *p)
{
	if (!p)
		return;
	lru_free(p->by_key);
	(void)pthread_mutex_destroy(&p->lock);
	free(p);
}

static size_t weight_of(const char *key, const struct sql_plan *plan)
{
	/* A generic plan holds trees: a hundred times the size of its text, and twelve times that of its logical plan. */
	enum { LIGHT_TEXT = 256, LIGHT_LOGICAL = 2048 };
	if (plan->generic)
		return 1 + strlen(key) / LIGHT_TEXT + plan->generic->logical.bytes / LIGHT_LOGICAL;
	return plan->dag || plan->logical ? SQL_PLANS_LIGHT : 1;
}

struct sql_plan *sql_plans_get(struct sql_plans *p, const char *key)
{
	(void)pthread_mutex_lock(&p->lock);
	struct sql_plan *found = lru_get(p->by_key, key);
	if (found && clock_mono_ms() - found->made_ms > SQL_PLANS_MS) {
		lru_del(p->by_key, key);
		found = NULL;
	}
	if (found)
		(void)sql_plan_use(found);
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
	(void)pthread_mutex_lock(&p->lock);
	lru_put(p->by_key, key, mine, weight_of(key, mine));
	(void)pthread_mutex_unlock(&p->lock);
}

size_t sql_plans_count(struct sql_plans *p)
{
	(void)pthread_mutex_lock(&p->lock);
	size_t n = lru_count(p->by_key);
	(void)pthread_mutex_unlock(&p->lock);
	return n;
}
