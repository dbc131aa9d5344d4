#include "engine/executor/types/hashes.h"

#include <assert.h>
#include <math.h>
#include <string.h>

#include "engine/common/colstats/ndv.h"
#include "lib/base/mem.h"

enum { FIRST_CAPACITY = 8, GROWTH = 4 };

static inline size_t bucket_of(uint64_t hash, size_t buckets)
{
	return (hash >> 32) * buckets >> 32;
}

/* A counting sort by the high bits leaves little to do for an insertion sort. */
size_t duck_hashes_sort(const struct duck_hashes *h, uint64_t *out)
{
	uint64_t sorted[DUCK_HASHES_MAX] __attribute__((uninitialized));
	uint16_t next[4 * DUCK_HASHES_MAX] __attribute__((uninitialized));
	const size_t n = h->n, buckets = 4 * n;
	assert(n <= DUCK_HASHES_MAX);
	memset(next, 0, buckets * sizeof(*next));
	for (size_t i = 0; i < n; i++)
		next[bucket_of(h->v[i], buckets)]++;
	for (size_t i = 0, before = 0; i < buckets; i++) {
		const size_t count = next[i];
		next[i] = (uint16_t)before;
		before += count;
	}
	for (size_t i = 0; i < n; i++)
		sorted[next[bucket_of(h->v[i], buckets)]++] = h->v[i];
	for (size_t i = 1; i < n; i++) {
		/* NOLINTNEXTLINE(clang-analyzer-core.uninitialized.Assign): the loop above has filled each place */
		const uint64_t hash = sorted[i];
		size_t at = i;
		for (; at && sorted[at - 1] > hash; at--)
			sorted[at] = sorted[at - 1];
		sorted[at] = hash;
	}
	size_t kept = 0;
	for (size_t i = 0; i < n; i++) {
		out[kept] =
			sorted[i]; /* NOLINT(clang-analyzer-core.uninitialized.Assign): likewise */
		kept += i + 1 == n || sorted[i] != sorted[i + 1];
	}
	return kept;
}

bool duck_hashes_reserve(struct duck_hashes *h, size_t most)
{
	h->n = h->n ? (uint32_t)duck_hashes_sort(h, h->v) : 0;
	if (h->n > most)
		return false;
	if (h->n >= h->cap / GROWTH && h->cap < 2 * most) {
		const size_t wanted = h->cap ? (size_t)h->cap * GROWTH : FIRST_CAPACITY;
		h->cap = (uint32_t)(wanted < 2 * most ? wanted : 2 * most);
		h->v = xreallocarray(h->v, h->cap, sizeof(*h->v));
	}
	return true;
}

void duck_registers_merge(uint8_t *restrict to, const uint8_t *restrict from)
{
	for (size_t i = 0; i < DUCK_REGISTERS; i++)
		to[i] = to[i] < from[i] ? from[i] : to[i];
}

int64_t duck_registers_count(const uint8_t *registers)
{
	/* Several histograms, so that equal neighbors do not wait for each other. */
	unsigned with[4][UINT8_MAX + 1] = { 0 };
	for (size_t i = 0; i < DUCK_REGISTERS; i += 4) {
		with[0][registers[i]]++;
		with[1][registers[i + 1]]++;
		with[2][registers[i + 2]]++;
		with[3][registers[i + 3]]++;
	}
	for (size_t run = 0; run <= DUCK_REGISTER_MAX; run++)
		with[0][run] += with[1][run] + with[2][run] + with[3][run];
	if (with[0][0] == DUCK_REGISTERS)
		return 0;
	return llround(
		fmin(colstats_registers_count(with[0], DUCK_REGISTER_MAX, DUCK_REGISTERS), 0x1p62));
}
