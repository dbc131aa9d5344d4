/* The inner loops of the decoder. Thread: pure functions. Both implementations give the same results. */
#ifndef ROOST_ENGINE_PARQUET_KERNELS_H
#define ROOST_ENGINE_PARQUET_KERNELS_H

#include "engine/common/segment/value.h"

struct parquet_kernels {
	/* Groups of eight values of up to 32 bits. The input is followed by SEGMENT_PADDING readable bytes. */
	void (*unpack)(const uint8_t *in, unsigned bits, size_t groups, uint32_t *out);
	uint32_t (*greatest)(const uint32_t *codes, size_t n);
	void (*extremes)(const int64_t *values, size_t n, int64_t *ret_min, int64_t *ret_max);
	/* These write integers of `width` bytes: value - base, and the codes. */
	void (*narrow)(const int64_t *values, size_t n, int64_t base, unsigned width, void *out);
	void (*narrow_codes)(const uint32_t *codes, size_t n, unsigned width, void *out);
	bool (*is_ascii)(struct str text);
};

extern const struct parquet_kernels parquet_kernels_portable;
/* AVX2 where the CPU has it, else the portable ones. */
const struct parquet_kernels *parquet_kernels(void);

SEGMENT_INLINE uint64_t parquet_word(const void *unaligned)
{
	uint64_t word;
	memcpy(&word, unaligned, sizeof(word));
	return word;
}

/* Up to 56 bits from bit `at` on. */
SEGMENT_INLINE uint64_t parquet_bits(const uint8_t *in, size_t at, unsigned bits)
{
	return parquet_word(in + at / 8) >> at % 8 & ((1ULL << bits) - 1);
}

#endif
