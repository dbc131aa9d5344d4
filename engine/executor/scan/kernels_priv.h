/* Kernels in plain C, compiled once for any CPU and once for AVX2. Thread: pure functions. */
#ifndef ROOST_ENGINE_SCAN_KERNELS_PRIV_H
#define ROOST_ENGINE_SCAN_KERNELS_PRIV_H

#include "engine/executor/scan/kernels.h"

/* With fewer selected rows in a word, testing them one by one is faster than testing all 64. */
enum { SCAN_DENSE = 16 };

SEGMENT_INLINE uint64_t probe_word(unsigned width, const struct segment_page *p,
                                   const struct scan_bitmap *set, size_t word, uint64_t selected)
{
	uint64_t kept = 0, shift = (uint64_t)p->base - (uint64_t)set->min;
	for (; selected; selected &= selected - 1) {
		unsigned bit = (unsigned)__builtin_ctzll(selected);
		uint64_t at = shift + segment_load(p->codes, width, 64 * word + bit);
		kept |= (uint64_t)segment_bit(set->bits, at < set->size ? at : set->size) << bit;
	}
	return kept;
}

SEGMENT_INLINE uint64_t compare_word(const struct segment_page *a, const struct segment_page *b,
                                     unsigned orders, size_t word, uint64_t selected)
{
	uint64_t kept = 0;
	for (; selected; selected &= selected - 1) {
		unsigned bit = (unsigned)__builtin_ctzll(selected);
		int64_t x = segment_int(a, 64 * word + bit), y = segment_int(b, 64 * word + bit);
		kept |= (uint64_t)(orders >> ((x >= y) + (x > y)) & 1) << bit;
	}
	return kept;
}

SEGMENT_INLINE void gather_loop(unsigned width, unsigned out_width, const struct segment_page *p,
                                const uint16_t *rows, size_t n, void *restrict out)
{
	const void *restrict codes = p->codes;
	uint64_t base = (uint64_t)p->base;
	size_t first = rows[0];
	if (rows[n - 1] - first == n - 1) {
		for (size_t i = 0; i < n; i++)
			segment_store(out, out_width, i,
			              base + segment_load(codes, width, first + i));
		return;
	}
#pragma GCC unroll 4
	for (size_t i = 0; i < n; i++)
		segment_store(out, out_width, i, base + segment_load(codes, width, rows[i]));
}

SEGMENT_INLINE void gather_to(unsigned out_width, const struct segment_page *p,
                              const uint16_t *rows, size_t n, void *out)
{
	SEGMENT_BY_WIDTH(p->width, gather_loop, out_width, p, rows, n, out);
}

SEGMENT_INLINE size_t count_bits(const uint64_t *mask, size_t words)
{
	size_t n = 0;
	for (size_t i = 0; i < words; i++)
		n += (size_t)__builtin_popcountll(mask[i]);
	return n;
}

/* Writes positions four at a time, which mispredicts less than a loop over single bits. */
SEGMENT_INLINE size_t select_bits(const uint64_t *mask, size_t words, uint16_t *restrict out)
{
	uint8_t occupied[SEGMENT_GROUP_WORDS];
	size_t n = 0, n_occupied = 0;
	for (size_t w = 0; w < words; w++) {
		occupied[n_occupied] = (uint8_t)w;
		n_occupied += mask[w] != 0;
	}
	for (size_t i = 0; i < n_occupied; i++) {
		const size_t w = occupied[i];
		uint64_t bits = mask[w];
		uint16_t *to = out + n, first = (uint16_t)(64 * w);
		n += (size_t)__builtin_popcountll(bits);
		if (bits == UINT64_MAX) {
			for (uint16_t k = 0; k < 64; k++)
				to[k] = (uint16_t)(first + k);
			continue;
		}
		do {
			for (int k = 0; k < 4; k++, bits &= bits - 1)
				*to++ = (uint16_t)(first + __builtin_ctzll(bits | 1ULL << 63));
		} while (bits);
	}
	return n;
}

#endif
