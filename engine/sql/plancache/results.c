#include "engine/sql/plancache/results.h"

#include <pthread.h>
#include <stdlib.h>
#include <string.h>

#include "lib/base/lru.h"
#include "lib/base/str.h"

struct sql_results {
	pthread_mutex_t lock;
	struct lru *by_key;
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
	free(r->tables);
	json_decref(r->advice);
	free(r->rows);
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
	r->by_key = lru_new((size_t)scale * SQL_RESULTS_BYTES, drop);
	return r;
}

void sql_results_free(struct sql_results *r)
{
	if (!r)
		return;
	lru_free(r->by_key);
	(void)pthread_mutex_destroy(&r->lock);
	free(r);
}

struct sql_result *sql_results_get(struct sql_results *r, const char *key)
{
	(void)pthread_mutex_lock(&r->lock);
	struct sql_result *found = lru_get(r->by_key, key);
	if (found)
		atomic_fetch_add(&found->users, 1);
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
static size_t size_of(const char *key, const struct sql_result *one)
{
	size_t bytes = sizeof(*one) + one->len + 2 * strlen(key) +
	               one->n_versions * sizeof(*one->versions);
	for (size_t i = 0; i < one->n_names; i++)
		bytes += sizeof(char *) + str_of(one->names[i]).len;
	return bytes;
}

void sql_results_put(struct sql_results *r, const char *key, struct sql_result *result)
{
	size_t bytes = size_of(key, result);
	(void)pthread_mutex_lock(&r->lock);
	lru_put(r->by_key, key, result, bytes);
	(void)pthread_mutex_unlock(&r->lock);
}

void sql_results_count(struct sql_results *r, uint64_t *ret_hits, size_t *ret_bytes)
{
	(void)pthread_mutex_lock(&r->lock);
	*ret_hits = r->hits;
	*ret_bytes = lru_weight(r->by_key);
	(void)pthread_mutex_unlock(&r->lock);
}
