/* The inner loops of a scan, over the codes of one page. Filters clear bits in a mask that has one for each row; they ignore NULLs.
 *
 * Thread: pure functions. Both implementations give the same results. */
#ifndef ROOST_ENGINE_SCAN_KERNELS_H
#define ROOST_ENGINE_SCAN_KERNELS_H

#include "engine/common/segment/value.h"

enum { SCAN_LESS = 1, SCAN_EQUAL = 2, SCAN_GREATER = 4, SCAN_ANY_ORDER = 7 };

struct scan_bitmap { /* bit i stands for min + i; bit `size` exists, and is clear like the rest of its word */
	const uint64_t *bits;
	int64_t min;
	uint32_t size;
};

struct scan_kernels {
	/* Keeps low <= code <= high; both fit the page's width. */
	void (*range)(const struct segment_page *p, uint64_t low, uint64_t high, uint64_t *mask);
	/* Keeps the rows whose base + code is in the bitmap. */
	void (*probe)(const struct segment_page *p, const struct scan_bitmap *set, uint64_t *mask);
	/* Keeps the rows where a compares to b in one of these orders. */
	void (*compare)(const struct segment_page *a, const struct segment_page *b, unsigned orders,
	                uint64_t *mask);
	/* Writes base + code of n ascending rows, as integers of out_width bytes. */
	void (*gather)(const struct segment_page *p, const uint16_t *rows, size_t n,
	               unsigned out_width, void *out);
	size_t (*count)(const uint64_t *mask, size_t words);
	/* The positions of the set bits of a row group; out has room for 8 more. */
	size_t (*select)(const uint64_t *mask, size_t words, uint16_t *out);
	/* memmem() in text that is followed by SEGMENT_PADDING readable bytes; the needle is not empty. */
	const char *(*find)(struct str text, struct str needle);
};

extern const struct scan_kernels scan_kernels_portable;
/* AVX2 where the CPU has it, else the portable ones. */
const struct scan_kernels *scan_kernels(void);

/* Loops over the set bits; the body may clear the current one. */
// NOLINTBEGIN(bugprone-macro-parentheses): row is declared
#define SCAN_EACH(row, mask, words)                                                       \
	for (size_t row##_word = 0, row; row##_word < (words); row##_word++)              \
		for (uint64_t row##_bits = (mask)[row##_word];                            \
		     row##_bits &&                                                        \
		     (row = 64 * row##_word + (size_t)__builtin_ctzll(row##_bits), true); \
		     row##_bits &= row##_bits - 1)
// NOLINTEND(bugprone-macro-parentheses)

#endif
