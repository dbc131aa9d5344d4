#include "lib/base/lru.h"

#include <string.h>
#include <sys/queue.h>

#include "lib/base/clock.h"
#include "lib/base/map.h"

struct entry {
	TAILQ_ENTRY(entry) link;
	void *value;
	size_t weight;
	int64_t used_ms;
	char key[];
};

struct lru {
	struct map *by_key;
	TAILQ_HEAD(, entry) by_use; /* the least recently used first */
	size_t weight, capacity;
	void (*free_value)(void *value);
};

struct lru *lru_new(size_t capacity, void (*free_value)(void *value))
{
	struct lru *l = xmalloc(sizeof(*l));
	*l = (struct lru){ .by_key = map_new(NULL),
		           .capacity = capacity,
		           .free_value = free_value };
	TAILQ_INIT(&l->by_use);
	return l;
}

void lru_free(struct lru *l)
{
	if (!l)
		return;
	lru_expire(l, 0);
	map_free(l->by_key);
	free(l);
}

void *lru_get(struct lru *l, const char *key)
{
	struct entry *e = map_get(l->by_key, key);
	if (!e)
		return NULL;
	e->used_ms = clock_mono_ms();
	TAILQ_REMOVE(&l->by_use, e, link);
	TAILQ_INSERT_TAIL(&l->by_use, e, link);
	return e->value;
}

void lru_put(struct lru *l, const char *key, void *value, size_t weight)
{
	const size_t size = strlen(key) + 1;
	struct entry *e = xmalloc(sizeof(*e) + size);
	*e = (struct entry){ .value = value, .weight = weight, .used_ms = clock_mono_ms() };
	memcpy(e->key, key, size);
	lru_del(l, e->key);
	while (!TAILQ_EMPTY(&l->by_use) && l->weight + weight > l->capacity)
		lru_del(l, TAILQ_FIRST(&l->by_use)->key);
	l->weight += weight;
	TAILQ_INSERT_TAIL(&l->by_use, e, link);
	map_put(l->by_key, e->key, e);
}

void *lru_take(struct lru *l, const char *key)
{
	autofree struct entry *e = map_take(l->by_key, key);
	if (!e)
		return NULL;
	TAILQ_REMOVE(&l->by_use, e, link);
	l->weight -= e->weight;
	return e->value;
}

void lru_del(struct lru *l, const char *key)
{
	void *value = lru_take(l, key);
	if (value)
		l->free_value(value);
}

void lru_expire(struct lru *l, int64_t idle_ms)
{
	const int64_t before = clock_mono_ms() - idle_ms;
	while (!TAILQ_EMPTY(&l->by_use) && TAILQ_FIRST(&l->by_use)->used_ms <= before)
		lru_del(l, TAILQ_FIRST(&l->by_use)->key);
}

size_t lru_count(const struct lru *l)
{
	return map_count(l->by_key);
}

size_t lru_weight(const struct lru *l)
{
	return l->weight;
}

void *lru_next(const struct lru *l, size_t *at)
{
	void *e = NULL;
	return map_next(l->by_key, at, NULL, &e) ? ((struct entry *)e)->value : NULL;
}
