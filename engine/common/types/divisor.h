/* Division of many magnitudes by one constant. Multiplying by its reciprocal is several times as fast as the processor's division.
 * The reciprocal is rounded down, so the first quotient is at most one too small. Thread: plain values. */
#pragma once

#include <stdint.h>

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
