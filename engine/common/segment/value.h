/* Single values of decoded pages, their order keys and their hashes. Keys and hashes are stored, so they must never change.
 *
 * Thread: pure functions. */
#ifndef ROOST_ENGINE_SEGMENT_VALUE_H
#define ROOST_ENGINE_SEGMENT_VALUE_H

#include "engine/common/segment/segment.h"

#define SEGMENT_INLINE static inline __attribute__((always_inline, unused))

SEGMENT_INLINE size_t segment_words(size_t rows)
{
	return (rows + 63) / 64;
}

SEGMENT_INLINE bool segment_bit(const uint64_t *bits, uint64_t at)
{
	return bits[at / 64] >> (at % 64) & 1;
}

SEGMENT_INLINE void segment_set_bit(uint64_t *bits, uint64_t at)
{
	bits[at / 64] |= 1ULL << (at % 64);
}

SEGMENT_INLINE void segment_clear_bit(uint64_t *bits, uint64_t at)
{
	bits[at / 64] &= ~(1ULL << (at % 64));
}

SEGMENT_INLINE uint64_t segment_load(const void *array, unsigned width, size_t at)
{
	switch (width) {
	case 1:
		return ((const uint8_t *)array)[at];
	case 2:
		return ((const uint16_t *)array)[at];
	case 4:
		return ((const uint32_t *)array)[at];
	default:
		return ((const uint64_t *)array)[at];
	}
}

SEGMENT_INLINE int64_t segment_load_signed(unsigned width, const char *unaligned)
{
	uint64_t bits = 0;
	memcpy(&bits, unaligned, width);
	return (int64_t)(bits << (64 - 8 * width)) >> (64 - 8 * width);
}

/* Consumes bytes, and copies them unless `to` is NULL. False: there are fewer. */
SEGMENT_INLINE bool segment_take(struct str *in, void *to, size_t bytes)
{
	if (bytes > in->len)
		return false;
	if (to)
		memcpy(to, in->p, bytes);
	*in = (struct str){ in->p + bytes, in->len - bytes };
	return true;
}

SEGMENT_INLINE void segment_store(void *array, unsigned width, size_t at, uint64_t value)
{
	switch (width) {
	case 1:
		((uint8_t *)array)[at] = (uint8_t)value;
		break;
	case 2:
		((uint16_t *)array)[at] = (uint16_t)value;
		break;
	case 4:
		((uint32_t *)array)[at] = (uint32_t)value;
		break;
	default:
		((uint64_t *)array)[at] = value;
	}
}

/* Calls an inline function with a constant width as its first argument, which compiles its loop once for each width. */
#define SEGMENT_BY_WIDTH(width, function, ...)     \
	((width) == 1   ? function(1, __VA_ARGS__) \
	 : (width) == 2 ? function(2, __VA_ARGS__) \
	 : (width) == 4 ? function(4, __VA_ARGS__) \
	                : function(8, __VA_ARGS__))

SEGMENT_INLINE bool segment_is_null(const struct segment_page *p, size_t row)
{
	return p->valid && !segment_bit(p->valid, row);
}

SEGMENT_INLINE int64_t segment_int(const struct segment_page *p, size_t row)
{
	return (int64_t)((uint64_t)p->base + segment_load(p->codes, p->width, row));
}

SEGMENT_INLINE struct str segment_entry(const struct segment_page *p, size_t entry)
{
	return (struct str){ p->bytes + p->offsets[entry],
		             p->offsets[entry + 1] - p->offsets[entry] };
}

SEGMENT_INLINE struct str segment_string(const struct segment_page *p, size_t row)
{
	return segment_entry(p, p->codes ? segment_load(p->codes, p->width, row) : row);
}

SEGMENT_INLINE __int128 segment_wide_of(struct str s)
{
	__int128 value = 0;
	if (s.len == sizeof(value))
		memcpy(&value, s.p, sizeof(value));
	return value;
}

SEGMENT_INLINE __int128 segment_wide(const struct segment_page *p, size_t row)
{
	return p->offsets ? segment_wide_of(segment_string(p, row)) : segment_int(p, row);
}

SEGMENT_INLINE int64_t segment_clamp(__int128 value)
{
	return value < INT64_MIN ? INT64_MIN : value > INT64_MAX ? INT64_MAX : (int64_t)value;
}

SEGMENT_INLINE int64_t segment_prefix(struct str s)
{
	uint64_t key = 0;
	if (s.len >= sizeof(key))
		memcpy(&key, s.p, sizeof(key));
	for (size_t i = 0; s.len < sizeof(key) && i < s.len; i++)
		key |= (uint64_t)(uint8_t)s.p[i] << (8 * i);
	return (int64_t)(__builtin_bswap64(key) ^ 1ULL << 63);
}

/* a < b implies key(a) <= key(b). */
SEGMENT_INLINE int64_t segment_string_key(enum segment_kind kind, struct str s)
{
	return kind == SEGMENT_WIDE ? segment_clamp(segment_wide_of(s)) : segment_prefix(s);
}

SEGMENT_INLINE int64_t segment_order_key(enum segment_kind kind, const struct segment_page *p,
                                         size_t row)
{
	return p->offsets ? segment_string_key(kind, segment_string(p, row)) : segment_int(p, row);
}

SEGMENT_INLINE int segment_compare(struct str a, struct str b)
{
	int order = a.len && b.len ? memcmp(a.p, b.p, a.len < b.len ? a.len : b.len) : 0;
	return order ? order : (a.len > b.len) - (a.len < b.len);
}

/* Keys are mostly short, and then a call of memcmp() costs more than the comparison. */
SEGMENT_INLINE bool segment_equal(struct str a, struct str b)
{
	const size_t n = a.len;
	if (n != b.len)
		return false;
	if (n >= 8 && n <= 16)
		return memcmp(a.p, b.p, 8) == 0 && memcmp(a.p + n - 8, b.p + n - 8, 8) == 0;
	if (n >= 4 && n < 8)
		return memcmp(a.p, b.p, 4) == 0 && memcmp(a.p + n - 4, b.p + n - 4, 4) == 0;
	if (n > 16)
		return memcmp(a.p, b.p, n) == 0;
	return !n || (a.p[0] == b.p[0] && a.p[n / 2] == b.p[n / 2] && a.p[n - 1] == b.p[n - 1]);
}

SEGMENT_INLINE uint64_t segment_hash_int(int64_t value)
{
	uint64_t x = (uint64_t)value * 0x9e3779b97f4a7c15ULL;
	x = (x ^ x >> 32) * 0xd6e8feb86659fd93ULL;
	return x ^ x >> 32;
}

uint64_t segment_hash_bytes(struct str s);

/* Equal for equal numbers, whatever their width. */
SEGMENT_INLINE uint64_t segment_hash_wide(__int128 value)
{
	int64_t low = (int64_t)value;
	return segment_hash_int(low) ^
	       (value == low ? 0 : segment_hash_int((int64_t)(value >> 64)) >> 1);
}

SEGMENT_INLINE uint64_t segment_hash_string(enum segment_kind kind, struct str s)
{
	return kind == SEGMENT_WIDE ? segment_hash_wide(segment_wide_of(s)) : segment_hash_bytes(s);
}

SEGMENT_INLINE uint64_t segment_hash(enum segment_kind kind, const struct segment_page *p,
                                     size_t row)
{
	return p->offsets ? segment_hash_string(kind, segment_string(p, row))
	                  : segment_hash_int(segment_int(p, row));
}

/* A blocked Bloom filter: a hash sets four bits in one word. */
SEGMENT_INLINE size_t segment_bloom_word(uint64_t hash, size_t words)
{
	return (hash >> 32) * words >> 32;
}

SEGMENT_INLINE uint64_t segment_bloom_bits(uint64_t hash)
{
	return 1ULL << (hash & 63) | 1ULL << (hash >> 6 & 63) | 1ULL << (hash >> 12 & 63) |
	       1ULL << (hash >> 18 & 63);
}

SEGMENT_INLINE bool segment_bloom_has(const uint64_t *bloom, size_t words, uint64_t hash)
{
	return (segment_bloom_bits(hash) & ~bloom[segment_bloom_word(hash, words)]) == 0;
}

#endif
