/* The runs of a query that have bypassed the query cache, because its entries had not yet paid for themselves.
 * Thread: safe. Limits: some thousand digests are remembered. */
#ifndef ROOST_ENGINE_CACHE_UNCACHED_H
#define ROOST_ENGINE_CACHE_UNCACHED_H

struct cache;

struct cache_uncached {
	unsigned runs;       /* since cache_see() */
	unsigned running;    /* The runs that are scanning now, with or without the cache. */
	double row_ms;       /* CPU time of the last, for each row of its scans; 0: not known */
	int64_t result_rows; /* The size of the last one's result. */
};
void cache_count_uncached(struct cache *c, const char *digest, double row_ms, int64_t result_rows);
void cache_begin_scan(struct cache *c, const char *digest);
void cache_end_scan(struct cache *c, const char *digest);
struct cache_uncached cache_uncached(struct cache *c, const char *digest);

#endif
