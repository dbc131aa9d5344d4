#include "engine/executor/preagg/hash.h"

#include <sys/mman.h>

#include "lib/base/trim.h"

enum { HUGE_PAGE = 2 << 20, AHEAD = 24 };

/* Page faults and TLB misses would cost more than the aggregation. The advice outlasts the allocation and splits a mapping, so it must
 * not spread over the addresses of the block cache. */
uint64_t *preagg_words_new(size_t n)
{
	uint64_t *words = n < HUGE_PAGE / sizeof(*words) ? xcalloc(n, sizeof(*words))
	                                                 : mem_calloc_apart(n, sizeof(*words));
	size_t bytes = n * sizeof(*words), head = -(uintptr_t)words % HUGE_PAGE;
	if (bytes >= head + HUGE_PAGE)
		(void)madvise((char *)words + head, (bytes - head) / HUGE_PAGE * HUGE_PAGE,
		              MADV_HUGEPAGE);
	return words;
}

/* The order of homes is the same for every capacity, so a resize writes sequentially. */
SEGMENT_INLINE uint32_t home_of(const struct preagg_hash *h, uint64_t key)
{
	return (uint32_t)((segment_hash_int((int64_t)key) >> 32) * h->capacity >> 32);
}

SEGMENT_INLINE uint64_t *key_at(const struct preagg_hash *h, size_t slot)
{
	return &h->cells[(slot + 1) * h->width - 1];
}

SEGMENT_INLINE uint32_t probe(const struct preagg_hash *h, uint32_t slot, uint64_t key)
{
	for (;; slot = slot + 1 < h->capacity ? slot + 1 : 0) {
		uint64_t found = *key_at(h, slot), other = found ^ (key + 1);
		if ((found < other ? found : other) == 0) /* one branch for empty and equal */
			return slot;
	}
}

const uint64_t *preagg_hash_find(const struct preagg_hash *h, uint64_t key)
{
	return h->cells + probe(h, home_of(h, key), key) * h->width;
}

void preagg_hash_copy(const struct preagg_hash *from, size_t first, size_t end,
                      struct preagg_hash *to)
{
	const struct preagg_hash old = *from, own = *to;
	for (size_t slot = first; slot < end; slot++) {
		uint64_t key = *key_at(&old, slot);
		if (key)
			memcpy(own.cells + probe(&own, home_of(&own, key - 1), key - 1) * own.width,
			       old.cells + slot * own.width, own.width * sizeof(*own.cells));
	}
}

void preagg_hash_resize(struct preagg_hash *h, size_t capacity)
{
	const struct preagg_hash old = *h;
	h->cells = preagg_words_new(capacity * h->width);
	h->capacity = capacity;
	preagg_hash_copy(&old, 0, old.capacity, h);
	free(old.cells);
}

/* No search passes an empty slot, so from there on each cell can only move back, to a slot that is already settled. */
void preagg_hash_filter(struct preagg_hash *h, bool (*keeps)(const void *arg, uint64_t key),
                        const void *arg)
{
	const size_t bytes = h->width * sizeof(*h->cells);
	size_t slot = 0;
	while (slot < h->capacity && *key_at(h, slot))
		slot++;
	for (size_t i = 0; i < h->capacity; i++, slot = slot + 1 < h->capacity ? slot + 1 : 0) {
		const uint64_t key = *key_at(h, slot);
		if (!key)
			continue;
		const size_t to =
			keeps(arg, key - 1) ? probe(h, home_of(h, key - 1), key - 1) : SIZE_MAX;
		if (to == slot)
			continue;
		if (to != SIZE_MAX)
			memcpy(h->cells + to * h->width, h->cells + slot * h->width, bytes);
		h->n -= to == SIZE_MAX;
		memset(h->cells + slot * h->width, 0, bytes);
	}
}

void preagg_hash_add(struct preagg_hash *h, const uint64_t *keys, size_t n, uint32_t *slots,
                     uint8_t *added)
{
	struct preagg_hash own = *h;
	for (size_t i = 0; i < n + AHEAD; i++) {
		if (i < n) {
			slots[i] = home_of(&own, keys[i]);
			__builtin_prefetch(key_at(&own, slots[i]), 1);
			__builtin_prefetch(
				key_at(&own, slots[i] + 1 < own.capacity ? slots[i] + 1 : 0), 1);
		}
		if (i < AHEAD)
			continue;
		size_t at = i - AHEAD;
		uint64_t *key = key_at(&own, slots[at] = probe(&own, slots[at], keys[at]));
		own.n += added[at] = !*key;
		*key = keys[at] + 1;
	}
	h->n = own.n;
}
