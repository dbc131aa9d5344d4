/* The zone map of a decoded page. */
#include "engine/common/segment/dictionary.h"

/* Reads eight bytes whatever the length, which the padding allows. */
SEGMENT_INLINE int64_t key_of(enum segment_kind kind, struct str s)
{
	uint64_t head;
	if (kind == SEGMENT_WIDE)
		return segment_string_key(kind, s);
	memcpy(&head, s.p, sizeof(head));
	head &= s.len < sizeof(head) ? (1ULL << 8 * s.len) - 1 : UINT64_MAX;
	return (int64_t)(__builtin_bswap64(head) ^ 1ULL << 63);
}

/* valid NULL: all. */
SEGMENT_INLINE uint64_t word_of(const uint64_t *valid, size_t n, size_t word)
{
	return (valid ? valid[word] : UINT64_MAX) &
	       (word == n / 64 ? (1ULL << n % 64) - 1 : UINT64_MAX);
}

static struct segment_page_info zone_of_strings(enum segment_kind kind,
                                                const struct segment_page *p)
{
	autofree uint64_t *used = p->codes ? segment_page_used(p) : NULL;
	int64_t min = INT64_MAX, max = INT64_MIN;
	unsigned n = 0;
	for (size_t w = 0; w < segment_words(p->entries); w++) {
		for (uint64_t bits = word_of(used ? used : p->valid, p->entries, w); bits;
		     bits &= bits - 1, n++) {
			const int64_t key = key_of(
				kind, segment_entry(p, 64 * w + (size_t)__builtin_ctzll(bits)));
			min = key < min ? key : min;
			max = key > max ? key : max;
		}
	}
	return (struct segment_page_info){ .min = min,
		                           .max = max,
		                           .entries = (uint16_t)(n ? n : 1) };
}

SEGMENT_INLINE struct segment_page_info zone_of_ints(unsigned width, struct segment_page p)
{
	if (!p.valid && width <= sizeof(uint32_t)) { /* the compiler vectorizes this */
		uint32_t low = UINT32_MAX, high = 0;
		for (size_t row = 0; row < p.rows; row++) {
			const uint32_t code = (uint32_t)segment_load(p.codes, width, row);
			low = code < low ? code : low;
			high = code > high ? code : high;
		}
		return (struct segment_page_info){ .min = p.base + low, .max = p.base + high };
	}
	int64_t min = INT64_MAX, max = INT64_MIN;
	p.width = width;
	for (size_t w = 0; w < segment_words(p.rows); w++) {
		for (uint64_t bits = word_of(p.valid, p.rows, w); bits; bits &= bits - 1) {
			const int64_t value =
				segment_int(&p, 64 * w + (size_t)__builtin_ctzll(bits));
			min = value < min ? value : min;
			max = value > max ? value : max;
		}
	}
	return (struct segment_page_info){ .min = min <= max ? min : 0,
		                           .max = min <= max ? max : 0 };
}

struct segment_page_info segment_page_zone(enum segment_kind kind, const struct segment_page *p)
{
	struct segment_page_info zone = p->offsets ? zone_of_strings(kind, p)
	                                           : SEGMENT_BY_WIDTH(p->width, zone_of_ints, *p);
	size_t nulls = p->valid ? p->rows : 0;
	for (size_t w = 0; p->valid && w < segment_words(p->rows); w++)
		nulls -= (size_t)__builtin_popcountll(word_of(p->valid, p->rows, w));
	zone.nulls = (uint16_t)nulls;
	return zone;
}
