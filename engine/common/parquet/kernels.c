/* Loops in plain C, compiled once for any CPU and once for AVX2, and bit unpacking with AVX2's shuffles. */
#include "engine/common/parquet/kernels.h"

static void unpack(const uint8_t *in, unsigned bits, size_t groups, uint32_t *restrict out)
{
	for (; groups; groups--, in += bits, out += 8)
		for (size_t k = 0; k < 8; k++)
			out[k] = (uint32_t)parquet_bits(in, k * bits, bits);
}

SEGMENT_INLINE uint32_t greatest(const uint32_t *codes, size_t n)
{
	uint32_t max = 0;
	for (size_t i = 0; i < n; i++)
		max = codes[i] > max ? codes[i] : max;
	return max;
}

SEGMENT_INLINE void extremes(const int64_t *values, size_t n, int64_t *ret_min, int64_t *ret_max)
{
	int64_t min = INT64_MAX, max = INT64_MIN;
	for (size_t i = 0; i < n; i++) {
		min = values[i] < min ? values[i] : min;
		max = values[i] > max ? values[i] : max;
	}
	*ret_min = min;
	*ret_max = max;
}

SEGMENT_INLINE void narrow_loop(unsigned width, unsigned from, const void *in, size_t n,
                                int64_t base, void *restrict out)
{
	for (size_t i = 0; i < n; i++)
		segment_store(out, width, i, segment_load(in, from, i) - (uint64_t)base);
}

SEGMENT_INLINE void narrow(const int64_t *values, size_t n, int64_t base, unsigned width, void *out)
{
	SEGMENT_BY_WIDTH(width, narrow_loop, sizeof(*values), values, n, base, out);
}

SEGMENT_INLINE void narrow_codes(const uint32_t *codes, size_t n, unsigned width, void *out)
{
	SEGMENT_BY_WIDTH(width, narrow_loop, sizeof(*codes), codes, n, 0, out);
}

SEGMENT_INLINE bool is_ascii(struct str text)
{
	uint8_t all = 0;
	for (size_t i = 0; i < text.len; i++)
		all |= (uint8_t)text.p[i];
	return all <= INT8_MAX;
}

const struct parquet_kernels parquet_kernels_portable = { unpack, greatest,     extremes,
	                                                  narrow, narrow_codes, is_ascii };

#if defined(__x86_64__)
#include <immintrin.h>

#define AVX2 __attribute__((target("avx2")))

/* Each half of a vector loads the bytes of four values, and each lane picks the four bytes that hold its own. */
AVX2 static void unpack_avx2(const uint8_t *in, unsigned bits, size_t groups, uint32_t *out)
{
	enum { LANE_BITS = 25 }; /* that four bytes hold at any bit offset */
	if (bits > LANE_BITS) {
		unpack(in, bits, groups, out);
		return;
	}
	const int b = (int)bits, odd = 4 * b % 8;
	const __m256i at =
		_mm256_setr_epi32(0, b, 2 * b, 3 * b, odd, odd + b, odd + 2 * b, odd + 3 * b);
	const __m256i picks =
		_mm256_add_epi32(_mm256_mullo_epi32(_mm256_srli_epi32(at, 3), _mm256_set1_epi8(1)),
	                         _mm256_set1_epi32(0x03020100));
	const __m256i shifts = at & _mm256_set1_epi32(7), mask = _mm256_set1_epi32((1 << b) - 1);
	for (; groups; groups--, in += bits, out += 8) {
		const __m256i bytes =
			_mm256_loadu2_m128i((const void *)(in + bits / 2), (const void *)in);
		_mm256_storeu_si256((void *)out,
		                    _mm256_srlv_epi32(_mm256_shuffle_epi8(bytes, picks), shifts) &
		                            mask);
	}
}

AVX2 static uint32_t greatest_avx2(const uint32_t *codes, size_t n)
{
	return greatest(codes, n);
}

AVX2 static void extremes_avx2(const int64_t *values, size_t n, int64_t *ret_min, int64_t *ret_max)
{
	extremes(values, n, ret_min, ret_max);
}

AVX2 static void narrow_avx2(const int64_t *values, size_t n, int64_t base, unsigned width,
                             void *out)
{
	narrow(values, n, base, width, out);
}

AVX2 static void narrow_codes_avx2(const uint32_t *codes, size_t n, unsigned width, void *out)
{
	narrow_codes(codes, n, width, out);
}

AVX2 static bool is_ascii_avx2(struct str text)
{
	return is_ascii(text);
}
#endif

const struct parquet_kernels *parquet_kernels(void)
{
#if defined(__x86_64__)
	static const struct parquet_kernels avx2 = {
		unpack_avx2, greatest_avx2,     extremes_avx2,
		narrow_avx2, narrow_codes_avx2, is_ascii_avx2
	};
	if (__builtin_cpu_supports("avx2"))
		return &avx2;
#endif
	return &parquet_kernels_portable;
}
