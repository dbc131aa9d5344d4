/* The portable kernels. */
#include "engine/executor/scan/kernels_priv.h"

SEGMENT_INLINE void range_loop(unsigned width, const struct segment_page *p, uint64_t low,
                               uint64_t span, uint64_t *mask)
{
	for (size_t w = 0; w < segment_words(p->rows); w++) {
		uint64_t kept = 0;
		for (size_t i = 0; mask[w] && i < 64; i++)
			kept |= (uint64_t)(segment_load(p->codes, width, 64 * w + i) - low <= span)
			        << i;
		mask[w] &= kept;
	}
}

static void range(const struct segment_page *p, uint64_t low, uint64_t high, uint64_t *mask)
{
	SEGMENT_BY_WIDTH(p->width, range_loop, p, low, high - low, mask);
}

static void probe(const struct segment_page *p, const struct scan_bitmap *set, uint64_t *mask)
{
	for (size_t w = 0; w < segment_words(p->rows); w++)
		mask[w] = SEGMENT_BY_WIDTH(p->width, probe_word, p, set, w, mask[w]);
}

static void compare(const struct segment_page *a, const struct segment_page *b, unsigned orders,
                    uint64_t *mask)
{
	for (size_t w = 0; w < segment_words(a->rows); w++)
		mask[w] = compare_word(a, b, orders, w, mask[w]);
}

static void gather(const struct segment_page *p, const uint16_t *rows, size_t n, unsigned out_width,
                   void *out)
{
	SEGMENT_BY_WIDTH(out_width, gather_to, p, rows, n, out);
}

static const char *find(struct str text, struct str needle)
{
	return memmem(text.p, text.len, needle.p, needle.len);
}

const struct scan_kernels scan_kernels_portable = { range,      probe,       compare, gather,
	                                            count_bits, select_bits, find };
