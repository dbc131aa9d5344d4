/* murmur_of_digits() of hll.c for eight numbers. Narrower vectors cannot multiply 64 bits. */
#include "engine/executor/types/hll_priv.h"

#if defined(__x86_64__)
#include <immintrin.h>

#define AVX512 __attribute__((target("avx512f,avx512dq,avx512bw,avx512cd")))

enum { LANES = 8 };
typedef uint64_t words __attribute__((vector_size(64)));
typedef uint16_t shorts __attribute__((vector_size(64)));

AVX512 static inline words times(words narrow, long long factor)
{
	return (words)_mm512_mul_epu32((__m512i)narrow, _mm512_set1_epi64(factor));
}

AVX512 static inline shorts high_product(shorts a, short factor)
{
	return (shorts)_mm512_mulhi_epu16((__m512i)a, _mm512_set1_epi16(factor));
}

AVX512 static inline words pick(__mmask8 condition, words then, words otherwise)
{
	return (words)_mm512_mask_blend_epi64(condition, (__m512i)otherwise, (__m512i)then);
}

AVX512 static inline __mmask8 is_set(words a)
{
	return _mm512_test_epi64_mask((__m512i)a, (__m512i)a);
}

/* As eight_digits(). The factors are the reciprocals of 10,000, 100 and 10. */
AVX512 static inline words digits_of(words n)
{
	const words upper = times(n, 109951163) >> 40;
	const shorts halves = (shorts)(upper | (n - times(upper, 10000)) << 32);
	const shorts hundreds = high_product(halves, 5243) >> 3;
	const shorts pairs = hundreds | (shorts)((words)(halves - hundreds * 100) << 16);
	const shorts tens = high_product(pairs, 6554);
	return (words)(tens | (pairs - tens * 10) << 8);
}

/* The bits of the leading zeros, of which the last digit is none. */
AVX512 static inline words padding_of(words digits)
{
	const words bits = digits | 1ULL << 56;
	return (63 - (words)_mm512_lzcnt_epi64((__m512i)(bits & -bits))) & ~7ULL;
}

AVX512 static inline words mixed(words word)
{
	word *= MURMUR_FACTOR;
	return (word ^ word >> 47) * MURMUR_FACTOR;
}

AVX512 static inline words hashes_of(words n)
{
	words last = n, h = { 0 }, padding = { 0 };
	const __mmask8 wide = _mm512_cmpge_epu64_mask((__m512i)n, _mm512_set1_epi64(WORD_LIMIT));
	if (wide) {
		/* The rounded quotient is exact or one too large. */
		words first = (words)_mm512_cvttpd_epu64(
			_mm512_cvtepu64_pd((__m512i)n) * (1.0 / (double)WORD_LIMIT) + 0.5);
		first = pick(is_set((n - times(first, WORD_LIMIT)) >> 63), first - 1, first);
		last = digits_of(n - times(first, WORD_LIMIT));
		first = digits_of(first);
		padding = padding_of(pick(wide, first, last));
		const words rest = WORD - padding / 8;
		h = MURMUR_SEED ^ (pick(wide, rest + WORD, rest) * MURMUR_FACTOR);
		const words text = (first | ZEROS) >> padding | (last | ZEROS)
		                                                        << 1 << (63 - padding);
		h = pick(wide, (h ^ mixed(text)) * MURMUR_FACTOR, h);
	} else {
		last = digits_of(n);
		padding = padding_of(last);
		h = MURMUR_SEED ^ ((WORD - padding / 8) * MURMUR_FACTOR);
	}
	last = (last | ZEROS) >> padding;
	h = (h ^ pick(is_set(padding), last, mixed(last))) * MURMUR_FACTOR;
	h = (h ^ h >> 47) * MURMUR_FACTOR;
	return h ^ h >> 47;
}

AVX512 static size_t hash_batch(const int64_t *members, size_t n, uint64_t *hashes)
{
	const __m512i limit = _mm512_set1_epi64((long long)WORD_LIMIT * WORD_LIMIT);
	size_t at = 0;
	for (; at + LANES <= n && at < DUCK_HLL_BATCH; at += LANES) {
		const __m512i eight = _mm512_loadu_si512(members + at);
		if (_mm512_cmpge_epu64_mask(eight, limit))
			break;
		_mm512_storeu_si512(hashes + at, (__m512i)hashes_of((words)eight));
	}
	return at;
}
#endif

size_t duck_hll_hash_batch(const int64_t *members, size_t n, uint64_t hashes[DUCK_HLL_BATCH])
{
#if defined(__x86_64__)
	if (__builtin_cpu_supports("avx512dq") && __builtin_cpu_supports("avx512bw") &&
	    __builtin_cpu_supports("avx512cd"))
		return hash_batch(members, n, hashes);
#endif
	(void)members, (void)n, (void)hashes;
	return 0;
}
