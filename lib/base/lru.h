/* A cache from strings to pointers that evicts the least recently used entries.
 *
 * Thread: one owner, or the owner's lock. Ownership: keys are copied. free_value runs when a value is replaced, evicted or deleted, and
 * in lru_free(); it must not use the cache. Limits: the weights add up to at most the capacity, except that a heavier entry stays alone
 * until the next lru_put(). */
#ifndef ROOST_BASE_LRU_H
#define ROOST_BASE_LRU_H

#include <stddef.h>
#include <stdint.h>

#include "lib/base/mem.h"

struct lru;

struct lru *lru_new(size_t capacity, void (*free_value)(void *value));
void lru_free(struct lru *l);
DEFINE_CLEANUP(struct lru, lru_free)

void *lru_get(struct lru *l, const char *key); /* counts as a use; NULL when absent */
void lru_put(struct lru *l, const char *key, void *value /* not NULL */, size_t weight);
void *lru_take(struct lru *l, const char *key); /* removes without freeing the value */
void lru_del(struct lru *l, const char *key);
void lru_expire(struct lru *l, int64_t idle_ms); /* evicts entries unused for at least so long */
size_t lru_count(const struct lru *l);
size_t lru_weight(const struct lru *l);
/* Walks the values in no order: start with *at = 0; NULL at the end. The cache must not change meanwhile. */
void *lru_next(const struct lru *l, size_t *at);

#endif
