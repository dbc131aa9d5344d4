#include "engine/cluster/nodes/affinity.h"

#include <stdlib.h>
#include <string.h>

#include "lib/base/str.h"

struct cluster_affinity {
	size_t n;
	uint32_t first[AFFINITY_SLOTS]; /* 1 + the node; 0: not looked for yet */
	int64_t ids[];
};

struct cluster_affinity *cluster_affinity_new(const int64_t *ids, size_t n)
{
	struct cluster_affinity *a = xcalloc(1, sizeof(*a) + n * sizeof(*ids));
	a->n = n;
	memcpy(a->ids, ids, n * sizeof(*ids));
	return a;
}

void cluster_affinity_free(struct cluster_affinity *a)
{
	free(a);
}

size_t cluster_affinity_slot(const char *key)
{
	return (size_t)(str_hash(str_of(key), 0) % AFFINITY_SLOTS);
}

/* splitmix64's last steps: each bit of slot and id counts. */
static uint64_t rank(size_t slot, int64_t id)
{
	uint64_t x = (uint64_t)id * 0x9e3779b97f4a7c15u + (uint64_t)slot * 0xd1b54a32d192ed03u;
	x = (x ^ (x >> 30)) * 0xbf58476d1ce4e5b9u;
	x = (x ^ (x >> 27)) * 0x94d049bb133111ebu;
	return x ^ (x >> 31);
}

/* The highest rank below `limit`. */
static size_t best_below(const struct cluster_affinity *a, size_t slot, uint64_t limit)
{
	size_t best = a->n;
	uint64_t highest = 0;
	for (size_t i = 0; i < a->n; i++) {
		uint64_t r = rank(slot, a->ids[i]);
		if (r < limit && (best == a->n || r > highest))
			best = i, highest = r;
	}
	return best;
}

size_t cluster_affinity_first(struct cluster_affinity *a, size_t slot)
{
	if (!a->first[slot])
		a->first[slot] = 1 + (uint32_t)best_below(a, slot, UINT64_MAX);
	return a->first[slot] - 1;
}

size_t cluster_affinity_next(const struct cluster_affinity *a, size_t slot, size_t node)
{
	return best_below(a, slot, rank(slot, a->ids[node]));
}

struct ranked {
	uint64_t rank;
	size_t bucket;
};

static int highest_first(const void *left, const void *right)
{
	const struct ranked *a = left, *b = right;
	return (a->rank < b->rank) - (a->rank > b->rank);
}

/* The nodes join one by one. Each prefers buckets by their rendezvous rank, so it gets mostly the same when an older node is absent. */
void cluster_affinity_buckets(const int64_t *ids, size_t n, size_t count, size_t *owner)
{
	autofree struct ranked *order = xcalloc(count + 1, sizeof(*order));
	autofree size_t *load = xcalloc(n + 1, sizeof(*load));
	memset(owner, 0, count * sizeof(*owner));
	load[0] = count;
	for (size_t node = 1; node < n && node < count; node++) {
		size_t share = count / (node + 1), may_exceed = count % (node + 1), exceeding = 0;
		for (size_t i = 0; i < node; i++)
			exceeding += load[i] > share;
		for (size_t b = 0; b < count; b++)
			order[b] = (struct ranked){ rank(b, ids[node]), b };
		qsort(order, count, sizeof(*order), highest_first);
		for (const struct ranked *r = order; r < order + count; r++) {
			size_t *from = &load[owner[r->bucket]];
			if (*from <= share || (*from == share + 1 && exceeding <= may_exceed))
				continue;
			exceeding -= --*from == share;
			owner[r->bucket] = node;
			load[node]++;
		}
	}
}
