#include "engine/executor/scan/keys.h"

#include <sys/mman.h>

enum {
	BITMAP_FREE_BITS = 1 << 20, /* a bitmap of this size is always cheaper than hashing */
	BITMAP_BITS_PER_KEY = 4096,
	BLOOM_KEYS_PER_WORD = 3,
	MEMORY_PAGE = 4096,
	POPULATED_BYTES_MIN = 32 * MEMORY_PAGE,
	OVERLAP_WORDS = 1024, /* a longer search costs more than the page */
};

/* Each node's bitmap spans the whole range of a key. A page from calloc() would fault twice, because it is read before it is written. */
static uint64_t *words_new(size_t n, uint64_t keys)
{
	const size_t bytes = n * sizeof(uint64_t);
	if (bytes < POPULATED_BYTES_MIN || keys < bytes / MEMORY_PAGE)
		return xcalloc(n, sizeof(uint64_t));
	char *words = xmalloc(bytes);
	const size_t head = -(uintptr_t)words % MEMORY_PAGE;
	(void)madvise(words + head, bytes - head, MADV_POPULATE_WRITE);
	return memset(words, 0, bytes);
}

struct scan_keys *scan_keys_new(enum segment_kind kind, int64_t min, int64_t max, uint64_t count)
{
	struct scan_keys *k = xcalloc(1, sizeof(*k));
	uint64_t span = min <= max ? (uint64_t)max - (uint64_t)min : 0;
	bool dense = kind == SEGMENT_INT && span / 8 < SCAN_KEYS_BYTES &&
	             span < BITMAP_FREE_BITS + count * BITMAP_BITS_PER_KEY;
	size_t bloom = count / BLOOM_KEYS_PER_WORD + 512;
	k->kind = kind;
	k->n_words = dense                         ? segment_words(span + 2)
	             : bloom < SCAN_KEYS_BYTES / 8 ? bloom
	                                           : SCAN_KEYS_BYTES / 8;
	k->words = words_new(k->n_words, count);
	if (dense)
		k->bitmap = (struct scan_bitmap){ k->words, min, (uint32_t)span + 1 };
	k->min = INT64_MAX;
	k->max = INT64_MIN;
	return k;
}

void scan_keys_free(struct scan_keys *k)
{
	if (!k)
		return;
	free(k->words);
	free(k);
}

static void set_bits(struct scan_keys *k, size_t word, uint64_t bits)
{
	if (bits & ~__atomic_load_n(&k->words[word], __ATOMIC_RELAXED))
		__atomic_fetch_or(&k->words[word], bits, __ATOMIC_RELAXED);
}

/* Neighbouring keys share one atomic write. */
SEGMENT_INLINE void add_dense(unsigned width, struct scan_keys *k, const struct segment_page *p,
                              const uint64_t *mask)
{
	uint64_t shift = (uint64_t)p->base - (uint64_t)k->bitmap.min, word = 0, bits = 0;
	SCAN_EACH(row, mask, segment_words(p->rows)) {
		uint64_t at = shift + segment_load(p->codes, width, row);
		if (at >= k->bitmap.size)
			continue;
		if (at / 64 != word) {
			set_bits(k, word, bits);
			word = at / 64;
			bits = 0;
		}
		bits |= 1ULL << (at % 64);
	}
	set_bits(k, word, bits);
}

static void add_hashed(struct scan_keys *k, const struct segment_page *p, const uint64_t *mask)
{
	int64_t min = INT64_MAX, max = INT64_MIN, seen = INT64_MAX;
	SCAN_EACH(row, mask, segment_words(p->rows)) {
		uint64_t hash = segment_hash(k->kind, p, row);
		int64_t key = segment_order_key(k->kind, p, row);
		set_bits(k, segment_bloom_word(hash, k->n_words), segment_bloom_bits(hash));
		min = key < min ? key : min;
		max = key > max ? key : max;
	}
	while (min < seen && !__atomic_compare_exchange_n(&k->min, &seen, min, false,
	                                                  __ATOMIC_RELAXED, __ATOMIC_RELAXED))
		;
	seen = INT64_MIN;
	while (max > seen && !__atomic_compare_exchange_n(&k->max, &seen, max, false,
	                                                  __ATOMIC_RELAXED, __ATOMIC_RELAXED))
		;
}

void scan_keys_add(struct scan_keys *k, const struct segment_page *p, const uint64_t *mask)
{
	uint64_t rows[SEGMENT_GROUP_WORDS];
	for (size_t w = 0; w < segment_words(p->rows); w++) {
		uint64_t all = w == p->rows / 64 ? (1ULL << (p->rows % 64)) - 1 : UINT64_MAX;
		rows[w] = (mask ? mask[w] : all) & (p->valid ? p->valid[w] : all);
	}
	if (k->bitmap.bits)
		SEGMENT_BY_WIDTH(p->width, add_dense, k, p, rows);
	else
		add_hashed(k, p, rows);
}

struct scan_keys *scan_keys_of_ints(const int64_t *values, size_t n)
{
	int64_t min = INT64_MAX, max = INT64_MIN;
	for (size_t i = 0; i < n; i++) {
		min = values[i] < min ? values[i] : min;
		max = values[i] > max ? values[i] : max;
	}
	struct scan_keys *k = scan_keys_new(SEGMENT_INT, min, max, n);
	for (size_t i = 0; i < n; i += SEGMENT_GROUP_ROWS) {
		const struct segment_page p = { .rows = n - i < SEGMENT_GROUP_ROWS
			                                        ? (uint32_t)(n - i)
			                                        : SEGMENT_GROUP_ROWS,
			                        .width = 8,
			                        .codes = values + i };
		scan_keys_add(k, &p, NULL);
	}
	scan_keys_finish(k);
	return k;
}

void scan_keys_finish(struct scan_keys *k)
{
	size_t first = 0, end = k->bitmap.bits ? k->n_words : 0;
	while (first < end && !k->words[first])
		first++;
	while (first < end && !k->words[end - 1])
		end--;
	if (first == end)
		return;
	k->count = scan_kernels()->count(k->words + first, end - first);
	k->min = k->bitmap.min + ((int64_t)(64 * first) + __builtin_ctzll(k->words[first]));
	k->max = k->bitmap.min + ((int64_t)(64 * end) - 1 - __builtin_clzll(k->words[end - 1]));
}

bool scan_keys_overlap(const struct scan_keys *k, int64_t min, int64_t max)
{
	min = min > k->min ? min : k->min;
	max = max < k->max ? max : k->max;
	if (min > max || !k->bitmap.bits)
		return min <= max;
	uint64_t low = (uint64_t)(min - k->bitmap.min), high = (uint64_t)(max - k->bitmap.min);
	for (size_t w = low / 64; w <= high / 64; w++) {
		uint64_t bits = k->words[w];
		bits &= w == low / 64 ? UINT64_MAX << (low % 64) : UINT64_MAX;
		bits &= w == high / 64 ? UINT64_MAX >> (63 - high % 64) : UINT64_MAX;
		if (bits || w - low / 64 > OVERLAP_WORDS)
			return true;
	}
	return false;
}

void scan_keys_filter(const struct scan_keys *k, const struct segment_page *p, uint64_t *mask)
{
	if (k->bitmap.bits) {
		if (!p->offsets) /* a page of 128-bit values passes unfiltered */
			scan_kernels()->probe(p, &k->bitmap, mask);
		return;
	}
	enum segment_kind kind = k->kind == SEGMENT_BYTES ? SEGMENT_BYTES : SEGMENT_WIDE;
	SCAN_EACH(row, mask, segment_words(p->rows))
		mask[row / 64] ^= (uint64_t)!segment_bloom_has(k->words, k->n_words,
		                                               segment_hash(kind, p, row))
		                  << (row % 64);
}
