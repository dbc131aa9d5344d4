#include "engine/sql/plancache/results.h"

#include <pthread.h>
#include <stdlib.h>
#include <string.h>

#include "lib/base/map.h"
#include "lib/base/str.h"

struct sql_results {
	pthread_mutex_t lock;
	struct map *by_key;
	TAILQ_HEAD(, sql_result) by_use; /* least recently used first */
	size_t bytes, capacity;
	uint64_t hits;
};

void sql_result_drop(struct sql_result *r)
{
	if (!r || atomic_fetch_sub(&r->users, 1) > 1)
		return;
	for (size_t i = 0; i < r->n_names; i++)
		free(r->names[i]);
	free(r->names);
	free(r->types);
	free(r->versions);
	free(r->rows);
	free(r->key);
	free(r);
}

static void drop(void *p)
{
	sql_result_drop(p);
}

struct sql_results *sql_results_new(unsigned scale)
{
	struct sql_results *r = xcalloc(1, sizeof(*r));
	(void)pthread_mutex_init(&r->lock, NULL);
	TAILQ_INIT(&r->by_use);
	r->capacity = (size_t)scale * SQL_RESULTS_BYTES;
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
		TAILQ_REMOVE(&r->by_use, found, by_use);
		TAILQ_INSERT_TAIL(&r->by_use, found, by_use);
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

/* The key, which is stored twice, is often far larger than the rows. */
static size_t size_of(const struct sql_result *one)
{
	size_t bytes = sizeof(*one) + one->len + 2 * strlen(one->key) +
	               one->n_versions * sizeof(*one->versions);
	for (size_t i = 0; i < one->n_names; i++)
		bytes += sizeof(char *) + str_of(one->names[i]).len;
	return bytes;
}

/* With the lock held. */
static void forget(struct sql_results *r, struct sql_result *one)
{
	if (!one)
		return;
	r->bytes -= size_of(one);
	TAILQ_REMOVE(&r->by_use, one, by_use);
	autofree char *key = TAKE_PTR(one->key);
	map_del(r->by_key, key);
}

void sql_results_put(struct sql_results *r, const char *key, struct sql_result *result)
{
	result->key = xstrdup(key);
	size_t bytes = size_of(result);
	(void)pthread_mutex_lock(&r->lock);
	forget(r, map_get(r->by_key, key));
	while (r->bytes + bytes > r->capacity && !TAILQ_EMPTY(&r->by_use))
		forget(r, TAILQ_FIRST(&r->by_use));
	TAILQ_INSERT_TAIL(&r->by_use, result, by_use);
	r->bytes += bytes;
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
