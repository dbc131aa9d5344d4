/* The two phases of a HyperLogLog: a small set of hashes, and then registers. Thread: one owner.
 *
 * The set appends, and removes duplicates only when it is full, because an aggregation with many groups then touches one cache
 * line of each. */
#ifndef ROOST_ENGINE_EXECUTOR_TYPES_HASHES_H
#define ROOST_ENGINE_EXECUTOR_TYPES_HASHES_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

enum {
	DUCK_HASHES_MAX = 2048,
	DUCK_REGISTER_BITS = 14,
	DUCK_REGISTERS = 1 << DUCK_REGISTER_BITS,
	DUCK_REGISTER_MAX = 64 - DUCK_REGISTER_BITS + 1
};

struct duck_hashes { /* zeroed, it is empty; free(v) releases it */
	uint64_t *v; /* in any order, with duplicates */
	uint32_t n, cap;
};

/* Writes the distinct hashes in ascending order, and returns their number. out may be h->v. It takes linear time if the high bits
 * are uniform. */
size_t duck_hashes_sort(const struct duck_hashes *h, uint64_t *out);
/* False: there are more than `most` distinct hashes. The capacity stays within twice that, and DUCK_HASHES_MAX. */
bool duck_hashes_reserve(struct duck_hashes *h, size_t most);

/* False: the hash was not added, for that reason. */
static inline bool duck_hashes_add(struct duck_hashes *h, uint64_t hash, size_t most)
{
	if (h->n == h->cap && !duck_hashes_reserve(h, most))
		return false;
	h->v[h->n++] = hash;
	return true;
}

void duck_registers_merge(uint8_t *restrict to, const uint8_t *restrict from);
int64_t duck_registers_count(const uint8_t *registers);

#endif
