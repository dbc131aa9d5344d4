/* Finds entries for scan ranges, also those from before the scan ranges were compacted. */
#include "engine/catalog/state/files/origin.h"
#include "engine/planner/querycache/split.h"

enum { DEPTH_MAX = 32 };

struct leaf {
	uint64_t origin; /* first, for cache_range_order() */
	size_t range;
};

struct lookup {
	const uint64_t *known;
	size_t n_known;
	VEC(struct leaf) leaves;
};

/* Adds what entries know of that origin; false: not all of its rows. */
static bool expand(struct lookup *l, uint64_t origin, size_t range, int depth)
{
	size_t n = 0;
	if (bsearch(&origin, l->known, l->n_known, sizeof(origin), cache_range_order)) {
		vec_push(&l->leaves, (struct leaf){ origin, range });
		return true;
	}
	autofree uint64_t *inputs = depth < DEPTH_MAX ? meta_origin_lineage(origin, &n) : NULL;
	bool all = n > 0;
	for (size_t i = 0; all && i < n; i++)
		all = expand(l, inputs[i], range, depth + 1);
	return all;
}

/* Drops the scan ranges that are not covered. Returns whether the entries found hold no row of a dropped one. */
static bool find_leaves(struct lookup *l, struct cache *store, struct cache_key key, bool *covered,
                        struct cache_rows *rows)
{
	autofree uint64_t *origins = key.ranges = xcalloc(l->leaves.n + 1, sizeof(*origins));
	autofree bool *found = xcalloc(l->leaves.n + 1, sizeof(*found));
	bool exact = true;
	for (key.n = 0; key.n < l->leaves.n; key.n++)
		origins[key.n] = l->leaves.v[key.n].origin;
	cache_find(store, &key, found, rows);
	for (size_t i = 0; i < key.n; i++)
		covered[l->leaves.v[i].range] &= found[i];
	l->leaves.n = 0;
	for (size_t i = 0; i < key.n; i++) {
		if (covered[l->leaves.v[i].range])
			l->leaves.v[l->leaves.n++] = l->leaves.v[i];
		else
			exact &= !found[i];
	}
	return exact;
}

void plan_cache_find(struct cache *store, const struct cache_key *wanted, bool *covered,
                     struct cache_rows *rows)
{
	struct lookup l = { 0 };
	autofree uint64_t *known = cache_ranges(store, wanted->digest, &l.n_known);
	l.known = known;
	for (size_t i = 0; known && i < wanted->n; i++) {
		size_t before = l.leaves.n;
		covered[i] = expand(&l, wanted->ranges[i], i, 0);
		l.leaves.n = covered[i] ? l.leaves.n : before;
	}
	if (l.leaves.n) {
		qsort(l.leaves.v, l.leaves.n, sizeof(*l.leaves.v), cache_range_order);
		while (!find_leaves(&l, store, *wanted, covered, NULL))
			;
		if (!find_leaves(&l, store, *wanted, covered, rows))
			rows->broken = true; /* an entry was evicted in between */
	}
	vec_free(&l.leaves);
}
