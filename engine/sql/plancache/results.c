#include "engine/sql/plancache/results.h"

#include <pthread.h>
#include <stdlib.h>

#include "lib/base/map.h"

struct sql_results {
	pthread_mutex_t lock;
	struct map *by_key;
	size_t bytes;
	uint64_t clock, hits;
};

void sql_result_drop(struct sql_result *r)
{
	if (!r || atomic_fetch_sub(&r->users, 1) > 1)
		return;
	for (size_t i = 0; i < r->n_names; i++)
		free(r->names[i]);
	free(r->names);
	free(r->large);
	free(r->versions);
	free(r->rows);
	free(r);
}

static void drop(void *p)
{
	sql_result_drop(p);
}

struct sql_results *sql_results_new(void)
{
	struct sql_results *r = xcalloc(1, sizeof(*r));
	(void)pthread_mutex_init(&r->lock, NULL);
	r->by_key = map_new(drop);
	return r;
}

void sql_results_free(struct sql_results *r)
{
	if (!r)
		return;
	map_free(r->by_key);
	(void)pthread_mutex_destroy(&r->lock);
	free(r);
}

struct sql_result *sql_results_get(struct sql_results *r, const char *key)
{
	(void)pthread_mutex_lock(&r->lock);
	struct sql_result *found = map_get(r->by_key, key);
	if (found) {
		atomic_fetch_add(&found->users, 1);
		found->used = ++r->clock;
	}
	(void)pthread_mutex_unlock(&r->lock);
	return found;
}

void sql_results_hit(struct sql_results *r)
{
	(void)pthread_mutex_lock(&r->lock);
	r->hits++;
	(void)pthread_mutex_unlock(&r->lock);
}

/* With the lock held. */
static void forget(struct sql_results *r, const char *key)
{
	const struct sql_result *one = map_get(r->by_key, key);
	if (!one)
		return;
	r->bytes -= one->len;
	map_del(r->by_key, key);
}

static void forget_oldest(struct sql_results *r)
{
	const char *key;
	autofree char *oldest = NULL;
	uint64_t used = UINT64_MAX;
	void *value;
	for (size_t at = 0; map_next(r->by_key, &at, &key, &value);) {
		const struct sql_result *one = value;
		if (one->used >= used)
			continue;
		used = one->used;
		free(oldest);
		oldest = xstrdup(key);
	}
	if (oldest)
		forget(r, oldest);
}

void sql_results_put(struct sql_results *r, const char *key, struct sql_result *result)
{
	(void)pthread_mutex_lock(&r->lock);
	forget(r, key);
	while (r->bytes + result->len > SQL_RESULTS_BYTES && map_count(r->by_key) > 0)
		forget_oldest(r);
	result->used = ++r->clock;
	r->bytes += result->len;
	map_put(r->by_key, key, result);
	(void)pthread_mutex_unlock(&r->lock);
}

void sql_results_count(struct sql_results *r, uint64_t *ret_hits, size_t *ret_bytes)
{
	(void)pthread_mutex_lock(&r->lock);
	*ret_hits = r->hits;
	*ret_bytes = r->bytes;
	(void)pthread_mutex_unlock(&r->lock);
}
