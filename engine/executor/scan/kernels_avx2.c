/* The AVX2 kernels, and the choice between them and the portable ones. */
#include "engine/executor/scan/kernels_priv.h"

#if defined(__x86_64__)
#include <immintrin.h>

#define AVX2 __attribute__((target("avx2,bmi,bmi2,popcnt")))

AVX2 SEGMENT_INLINE __m256i load(const void *p, size_t vector)
{
	return _mm256_loadu_si256((const __m256i_u *)p + vector);
}

AVX2 SEGMENT_INLINE uint64_t signs32(__m256i x)
{
	return (unsigned)_mm256_movemask_ps(_mm256_castsi256_ps(x));
}

/* All ones in the lanes with x - low <= span, unsigned. */
AVX2 SEGMENT_INLINE __m256i within(unsigned width, __m256i x, uint64_t low, uint64_t span)
{
	switch (width) {
	case 1:
		x = _mm256_sub_epi8(x, _mm256_set1_epi8((char)low));
		return _mm256_cmpeq_epi8(x, _mm256_min_epu8(x, _mm256_set1_epi8((char)span)));
	case 2:
		x = _mm256_sub_epi16(x, _mm256_set1_epi16((short)low));
		return _mm256_cmpeq_epi16(x, _mm256_min_epu16(x, _mm256_set1_epi16((short)span)));
	case 4:
		x = _mm256_sub_epi32(x, _mm256_set1_epi32((int)low));
		return _mm256_cmpeq_epi32(x, _mm256_min_epu32(x, _mm256_set1_epi32((int)span)));
	default:
		x = _mm256_sub_epi64(x, _mm256_set1_epi64x((int64_t)(low ^ 1ULL << 63)));
		return ~_mm256_cmpgt_epi64(x, _mm256_set1_epi64x((int64_t)(span ^ 1ULL << 63)));
	}
}

AVX2 SEGMENT_INLINE void range_loop(unsigned width, const struct segment_page *p, uint64_t low,
                                    uint64_t span, uint64_t *mask)
{
	const size_t ahead =
		32 / width; /* words: 2 KiB, which crosses pages before the processor does */
	const char *codes = p->codes;
	for (size_t w = 0, words = segment_words(p->rows); w < words;
	     w++, codes += (size_t)64 * width) {
		uint64_t kept = 0;
		if (!mask[w])
			continue;
		for (size_t line = 0; w + ahead < words && mask[w + ahead] && line < width; line++)
			__builtin_prefetch(codes + 64 * (width * ahead + line));
#pragma GCC unroll 16
		for (unsigned v = 0; v < 2 * width; v += width == 2 ? 2 : 1) {
			__m256i in = within(width, load(codes, v), low, span);
			if (width == 2)
				in = _mm256_permute4x64_epi64(
					_mm256_packs_epi16(
						in, within(2, load(codes, v + 1), low, span)),
					0xd8);
			uint64_t bits =
				width <= 2 ? (unsigned)_mm256_movemask_epi8(in)
				: width == 4
					? signs32(in)
					: (unsigned)_mm256_movemask_pd(_mm256_castsi256_pd(in));
			kept |= bits << (v * 32 / width);
		}
		mask[w] &= kept;
	}
}

AVX2 static void range(const struct segment_page *p, uint64_t low, uint64_t high, uint64_t *mask)
{
	SEGMENT_BY_WIDTH(p->width, range_loop, p, low, high - low, mask);
}

/* Eight codes of at most four bytes. */
AVX2 SEGMENT_INLINE __m256i widen(unsigned width, const void *codes, size_t row)
{
	const void *at = (const char *)codes + row * width;
	return width == 1   ? _mm256_cvtepu8_epi32(_mm_loadu_si64(at))
	       : width == 2 ? _mm256_cvtepu16_epi32(_mm_loadu_si128(at))
	                    : load(at, 0);
}

/* Broadcasts and blends, because the gather instruction takes up to twice as long on some processors. */
AVX2 SEGMENT_INLINE __m256i load_words(const uint64_t *bits, const volatile uint32_t *at)
{
#define WORD(lane) \
	_mm256_broadcastd_epi32(_mm_loadu_si32((const char *)bits + 4 * (size_t)at[lane]))
#define PAIR(lane) _mm256_blend_epi32(WORD(lane), WORD((lane) + 1), 0xaa)
	return _mm256_blend_epi32(_mm256_blend_epi32(PAIR(0), PAIR(2), 0xcc),
	                          _mm256_blend_epi32(PAIR(4), PAIR(6), 0xcc), 0xf0);
#undef PAIR
#undef WORD
}

/* The codes of later selected rows, and their part of the bitmap in case they ascend. Mispredicted branches hide both from the processor. */
AVX2 SEGMENT_INLINE void prefetch_probe(unsigned width, const struct segment_page *p,
                                        const struct scan_bitmap *set, const uint64_t *mask,
                                        size_t word)
{
	enum { CODES_AHEAD = 8, BITS_AHEAD = 3, LINE = 64 };
	if (word + CODES_AHEAD >= segment_words(p->rows))
		return;
	for (size_t line = 0; mask[word + CODES_AHEAD] && line < width; line++)
		__builtin_prefetch((const char *)p->codes +
		                   LINE * (width * (word + CODES_AHEAD) + line));
	if (width < 4 || !mask[word + BITS_AHEAD])
		return;
	uint64_t at = (uint64_t)p->base - (uint64_t)set->min +
	              segment_load(p->codes, width, 64 * (word + BITS_AHEAD));
	if (at < set->size)
		__builtin_prefetch(set->bits + at / 64);
}

AVX2 SEGMENT_INLINE void probe_loop(unsigned width, const struct segment_page *page,
                                    const struct scan_bitmap *bitmap, uint64_t *restrict mask)
{
	const struct segment_page p = *page;
	const struct scan_bitmap set = *bitmap;
	/* Codes are capped before the shift, so that 32-bit arithmetic cannot wrap into the bitmap. */
	__int128 shift = (__int128)p.base - set.min, cap = set.size - shift;
	bool lanes = width <= 4 && cap >= 0 && cap <= UINT32_MAX;
	__m256i at[8];
	uint32_t word_at[64];
	for (size_t w = 0, words = segment_words(p.rows); w < words; w++) {
		uint64_t kept = 0;
		prefetch_probe(width, &p, &set, mask, w);
		if (!lanes || __builtin_popcountll(mask[w]) < 2 * SCAN_DENSE) {
			mask[w] = probe_word(width, &p, &set, w, mask[w]);
			continue;
		}
#pragma GCC unroll 8
		for (size_t i = 0; i < 8; i++) {
			at[i] = _mm256_min_epu32(widen(width, p.codes, 64 * w + 8 * i),
			                         _mm256_set1_epi32((int)cap));
			at[i] = _mm256_min_epu32(
				_mm256_add_epi32(at[i], _mm256_set1_epi32((int)shift)),
				_mm256_set1_epi32((int)set.size));
			_mm256_storeu_si256((__m256i_u *)word_at + i, _mm256_srli_epi32(at[i], 5));
		}
#pragma GCC unroll 8
		for (size_t i = 0; i < 8; i++) {
			__m256i bits = set.size < 32 ? _mm256_set1_epi32((int)set.bits[0])
			                             : load_words(set.bits, word_at + 8 * i);
			kept |= signs32(_mm256_sllv_epi32(
					bits, _mm256_andnot_si256(at[i], _mm256_set1_epi32(31))))
			        << 8 * i;
		}
		mask[w] &= kept;
	}
}

/* The 64 bits from that one on; those outside the bitmap are clear. */
SEGMENT_INLINE uint64_t bits_from(const struct scan_bitmap *set, __int128 first)
{
	if (first <= -64 || first >= set->size)
		return 0;
	if (first < 0)
		return set->bits[0] << -first;
	const size_t word = (size_t)first / 64, bit = (size_t)first % 64;
	return set->bits[word] >> bit |
	       (bit && word < set->size / 64 ? set->bits[word + 1] << (64 - bit) : 0);
}

struct byte_set { /* a bit for each of 256 values; both lanes are equal */
	__m256i low, high;
};

AVX2 SEGMENT_INLINE struct byte_set byte_set_of(const uint64_t bits[4])
{
	return (struct byte_set){ _mm256_broadcastsi128_si256(_mm_loadu_si128((const void *)bits)),
		                  _mm256_broadcastsi128_si256(
					  _mm_loadu_si128((const void *)(bits + 2))) };
}

/* All ones for the bytes that are in the set. Shuffles serve as table lookups. */
AVX2 SEGMENT_INLINE __m256i in_byte_set(struct byte_set set, __m256i bytes)
{
	const __m256i at = _mm256_srli_epi16(bytes, 3) & _mm256_set1_epi8(15),
		      eight = _mm256_blendv_epi8(_mm256_shuffle_epi8(set.low, at),
	                                         _mm256_shuffle_epi8(set.high, at), bytes),
		      bit = _mm256_shuffle_epi8(_mm256_set1_epi64x((int64_t)0x8040201008040201),
	                                        bytes & _mm256_set1_epi8(7));
	return _mm256_cmpeq_epi8(eight & bit, bit);
}

AVX2 SEGMENT_INLINE uint64_t signs8(__m256i low, __m256i high)
{
	return (unsigned)_mm256_movemask_epi8(low) | (uint64_t)_mm256_movemask_epi8(high) << 32;
}

AVX2 static void probe_bytes(const struct segment_page *p, const struct scan_bitmap *bitmap,
                             uint64_t *restrict mask)
{
	enum { AHEAD_BYTES = 1024 };
	const char *codes = p->codes;
	uint64_t bits[4];
	for (size_t i = 0; i < ARRAY_LEN(bits); i++)
		bits[i] = bits_from(bitmap, (__int128)p->base - bitmap->min + (64 * (__int128)i));
	const struct byte_set set = byte_set_of(bits);
	for (size_t w = 0, words = segment_words(p->rows); w < words; w++, codes += 64) {
		if (!mask[w])
			continue;
		__builtin_prefetch(codes + AHEAD_BYTES);
		mask[w] &=
			signs8(in_byte_set(set, load(codes, 0)), in_byte_set(set, load(codes, 1)));
	}
}

AVX2 static void probe(const struct segment_page *p, const struct scan_bitmap *set, uint64_t *mask)
{
	if (p->width == 1)
		probe_bytes(p, set, mask);
	else if (p->width == 2)
		probe_loop(2, p, set, mask);
	else if (p->width == 4)
		probe_loop(4, p, set, mask);
	else
		probe_loop(8, p, set, mask);
}

AVX2 static void compare(const struct segment_page *a, const struct segment_page *b,
                         unsigned orders, uint64_t *restrict mask)
{
	__int128 shift = (__int128)a->base - b->base;
	bool lanes =
		a->width <= 2 && b->width <= 2 && shift > INT32_MIN / 2 && shift < INT32_MAX / 2;
	for (size_t w = 0, words = segment_words(a->rows); w < words; w++) {
		uint64_t less = 0, greater = 0;
		if (!lanes || !mask[w]) {
			mask[w] = compare_word(a, b, orders, w, mask[w]);
			continue;
		}
#pragma GCC unroll 8
		for (size_t i = 0; i < 64; i += 8) {
			__m256i x = _mm256_add_epi32(widen(a->width, a->codes, 64 * w + i),
			                             _mm256_set1_epi32((int)shift));
			__m256i y = widen(b->width, b->codes, 64 * w + i);
			less |= signs32(_mm256_cmpgt_epi32(y, x)) << i;
			greater |= signs32(_mm256_cmpgt_epi32(x, y)) << i;
		}
		mask[w] &= (orders & SCAN_LESS ? less : 0) | (orders & SCAN_GREATER ? greater : 0) |
		           (orders & SCAN_EQUAL ? ~(less | greater) : 0);
	}
}

AVX2 static void gather(const struct segment_page *p, const uint16_t *rows, size_t n,
                        unsigned out_width, void *out)
{
	SEGMENT_BY_WIDTH(out_width, gather_to, p, rows, n, out);
}

AVX2 static size_t count(const uint64_t *mask, size_t words)
{
	return count_bits(mask, words);
}

AVX2 static size_t positions(const uint64_t *mask, size_t words, uint16_t *out)
{
	return select_bits(mask, words, out);
}

/* Tests the needle's first, middle and last byte at 32 positions at once. */
AVX2 static const char *find(struct str text, struct str needle)
{
	size_t last = needle.len - 1, middle = last / 2;
	__m256i a = _mm256_set1_epi8(needle.p[0]), b = _mm256_set1_epi8(needle.p[middle]),
		c = _mm256_set1_epi8(needle.p[last]);
	for (size_t i = 0; i + last < text.len; i += 32) {
		const char *p = text.p + i;
		unsigned hits =
			(unsigned)_mm256_movemask_epi8(_mm256_cmpeq_epi8(load(p, 0), a) &
		                                       _mm256_cmpeq_epi8(load(p + middle, 0), b) &
		                                       _mm256_cmpeq_epi8(load(p + last, 0), c));
		for (; hits; hits &= hits - 1) {
			size_t at = (size_t)__builtin_ctz(hits);
			if (i + at + last < text.len && memcmp(p + at, needle.p, needle.len) == 0)
				return p + at;
		}
	}
	return NULL;
}
#endif

const struct scan_kernels *scan_kernels(void)
{
#if defined(__x86_64__)
	static const struct scan_kernels avx2 = { range, probe,     compare, gather,
		                                  count, positions, find };
	if (__builtin_cpu_supports("avx2") && __builtin_cpu_supports("bmi2"))
		return &avx2;
#endif
	return &scan_kernels_portable;
}
