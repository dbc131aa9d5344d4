/* A set of keys for a runtime filter or an IN list: an exact bitmap for dense integers, a Bloom filter otherwise.
 *
 * Thread: several may add at once; after scan_keys_finish() it is read-only. Limits: SCAN_KEYS_BYTES. */
#ifndef ROOST_ENGINE_SCAN_KEYS_H
#define ROOST_ENGINE_SCAN_KEYS_H

#include "engine/executor/scan/kernels.h"

enum { SCAN_KEYS_BYTES = 32 << 20 };

struct scan_keys {
	enum segment_kind kind;
	struct scan_bitmap bitmap; /* bits is NULL in a Bloom filter */
	uint64_t *words;
	size_t n_words;
	int64_t min, max; /* of the order keys added; min > max: empty */
	uint64_t count;   /* of distinct keys in a bitmap */
};

/* For about `count` keys, whose order keys are all within [min, max]. */
struct scan_keys *scan_keys_new(enum segment_kind kind, int64_t min, int64_t max, uint64_t count);
void scan_keys_free(struct scan_keys *k); /* NULL is allowed */
/* Adds the selected rows that are not NULL; mask NULL selects all. */
void scan_keys_add(struct scan_keys *k, const struct segment_page *p, const uint64_t *mask);
struct scan_keys *scan_keys_of_ints(const int64_t *values, size_t n); /* finished */
void scan_keys_finish(struct scan_keys *k);
/* Whether a key may lie within a zone map. */
bool scan_keys_overlap(const struct scan_keys *k, int64_t min, int64_t max);
/* Keeps the rows that may be in the set. Strings are compared only with strings. */
void scan_keys_filter(const struct scan_keys *k, const struct segment_page *p, uint64_t *mask);

#endif
