/* Exact division of magnitudes by way of reciprocals, because many processors divide long integers slowly. Thread: plain values. */
#pragma once

#include <stdint.h>

/* A constant. Its reciprocal is rounded down, so a first quotient is at most one too small. */
struct types_divisor {
	unsigned __int128 by;
	uint64_t high, low; /* of (2^128 - 1) / by */
};

/* by: from 1 to 2^127. */
static inline struct types_divisor types_divisor_of(unsigned __int128 by)
{
	const unsigned __int128 reciprocal = ~(unsigned __int128)0 / by;
	return (struct types_divisor){ by, (uint64_t)(reciprocal >> 64), (uint64_t)reciprocal };
}

/* For a divisor of 64 bits. */
static inline __attribute__((always_inline)) uint64_t types_divide64(uint64_t n,
                                                                     struct types_divisor d)
{
	const uint64_t q = (uint64_t)((unsigned __int128)n * d.high >> 64), by = (uint64_t)d.by;
	return q + (n - q * by >= by);
}

static inline __attribute__((always_inline)) unsigned __int128
types_divide128(unsigned __int128 n, struct types_divisor d)
{
	const unsigned __int128 high = n >> 64, low = (uint64_t)n,
				first = high * d.low + (low * d.low >> 64),
				second = low * d.high + (uint64_t)first,
				q = high * d.high + (first >> 64) + (second >> 64);
	return q + (n - q * d.by >= d.by);
}

/* For a divisor that changes: long division with two digits of 48 bits, each of which a DOUBLE estimates to within one. */
static inline __attribute__((always_inline)) unsigned __int128
types_divide_once(unsigned __int128 n, uint64_t by)
{
	if (__builtin_expect(n >> 96 || by >> 61, 0))
		return n / by;
	const int64_t d = (int64_t)by, top = (int64_t)(n >> 48),
		      low = (int64_t)n & ((1LL << 48) - 1);
	const double reciprocal = 1 / (double)d;
	const int64_t first = (int64_t)((double)top * reciprocal),
		      second = (int64_t)(((double)(top - first * d) * 0x1p48 + (double)low) *
	                                 reciprocal);
	const unsigned __int128 q = ((unsigned __int128)(uint64_t)first << 48) + (uint64_t)second;
	const int64_t rest = (int64_t)((uint64_t)n - (uint64_t)q * by);
	return q + (rest >= d) - (rest < 0);
}
