/* The query cache: partial aggregates, each of some scan ranges of one table, under a digest of what was computed.
 *
 * Scan ranges never change, so nothing is invalidated: an entry serves every query that computes the same over all of its ranges, and
 * one whose scan ranges are gone ages out. Entries are files, which the kernel keeps in memory; a damaged one is a miss.
 * Thread: safe. Limits: the capacity, of which an entry takes CACHE_ENTRY_LEAST or more; what was used longest ago goes first. */
#ifndef ROOST_ENGINE_CACHE_CACHE_H
#define ROOST_ENGINE_CACHE_CACHE_H

#include "engine/scheduler/cache/entry.h"

enum { CACHE_DIGEST_LEN = 32, CACHE_ENTRY_LEAST = 16 * 1024 };

struct cache_key {
	char digest[CACHE_DIGEST_LEN + 1];
	uint64_t *ranges; /* ascending */
	size_t n;
};

struct cache_labeled_key {
	struct cache_key key;
	uint32_t label; /* The entry has the rows with this value in their last column. */
};

struct cache;
/* What is in dir is found at the first use. Entries that were made under another salt never serve. */
int cache_open(const char *dir, int64_t capacity, const char *salt, struct cache **ret,
               struct err *err);
void cache_close(struct cache *c); /* NULL is fine */
void cache_clear(struct cache *c);

void cache_digest(const struct cache *c, const char *what, char ret[CACHE_DIGEST_LEN + 1]);
/* The ID of a scan range, from its name. before: 0, or the ID of the ranges that it is combined with. */
uint64_t cache_range(uint64_t before, const char *name);

/* Adds to rows the entries whose scan ranges are all wanted, no scan range twice, and marks these in covered (wanted->n of them).
 * rows NULL: only marks. */
void cache_find(struct cache *c, const struct cache_key *wanted, bool *covered,
                struct cache_rows *rows);
bool cache_has_entries(struct cache *c, const char *digest);
/* The scan ranges of all entries of a digest, ascending; malloc'd. */
uint64_t *cache_ranges(struct cache *c, const char *digest, size_t *ret_n);
int cache_range_order(const void *a, const void *b); /* for qsort() */
/* When one of that key is there and differs, that is counted and logged, and the new one stays. What cannot be written is not kept. */
void cache_put(struct cache *c, const struct cache_key *key, struct str columns, struct str rows);

/* Of a digest whose entries would be too large; some thousand are remembered. */
void cache_refuse(struct cache *c, const char *digest);
bool cache_is_refused(struct cache *c, const char *digest);
/* Likewise of a query that has run. */
void cache_see(struct cache *c, const char *digest);
bool cache_has_seen(struct cache *c, const char *digest);
/* Likewise of one whose entries could not be computed in the background. */
void cache_stop_deferring(struct cache *c, const char *digest);
bool cache_may_defer(struct cache *c, const char *digest);

/* So that equal misses compute once. MINE: compute it, then release it. BUSY: another does. */
enum cache_claim { CACHE_MINE, CACHE_BUSY, CACHE_THERE };
enum cache_claim cache_claim(struct cache *c, const struct cache_key *key);
void cache_release(struct cache *c, const struct cache_key *key);
/* Whether it is still claimed after at most ms. */
bool cache_wait(struct cache *c, const struct cache_key *key, int64_t ms);

struct cache_stats {
	int64_t capacity, usage;
	uint64_t lookups, hits; /* scan ranges */
	uint64_t compared, differed;
};
void cache_count(struct cache *c, uint64_t lookups, uint64_t hits);
struct cache_stats cache_stats(struct cache *c /* may be NULL */);

#endif
