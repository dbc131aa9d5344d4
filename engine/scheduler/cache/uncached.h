/* The runs of a query that have bypassed the query cache, because its entries had not yet paid for themselves.
 * Thread: safe. Limits: some thousand digests are remembered. */
#ifndef ROOST_ENGINE_CACHE_UNCACHED_H
#define ROOST_ENGINE_CACHE_UNCACHED_H

struct cache;

struct cache_uncached {
	unsigned runs; /* since cache_see() */
	double row_ms; /* CPU time of the last, for each row of its scans; 0: not known */
};
void cache_count_uncached(struct cache *c, const char *digest, double row_ms);
struct cache_uncached cache_uncached(struct cache *c, const char *digest);

#endif
