/* Inside engine/executor/preagg: the states of measures that take two words, for decimals beyond 64 bits. */
#ifndef ROOST_ENGINE_PREAGG_WIDE_H
#define ROOST_ENGINE_PREAGG_WIDE_H

#include "engine/executor/preagg/expr.h"

/* Returns true if a sum with this upper half is close to 38 digits, or beyond them. A sum is tested after each wide addition, so it
 * cannot wrap around unnoticed. The margin is more than 64-bit values can add. */
SEGMENT_INLINE bool preagg_sum_is_too_large(uint64_t high)
{
	const uint64_t limit = 0x4b3b000000000000; /* 10^38 is 0x4b3b4ca8… */
	return high + limit > 2 * limit;
}

int preagg_sum_overflow(struct err *err);

/* Extends the `flip` of a word to 128 bits. */
SEGMENT_INLINE unsigned __int128 preagg_wide_flip(uint64_t flip)
{
	return (unsigned __int128)flip << 64 | (uint64_t)(0 - (flip & 1));
}

SEGMENT_INLINE unsigned __int128 preagg_wide_state(const uint64_t *cell)
{
	return (unsigned __int128)cell[1] << 64 | cell[0];
}

SEGMENT_INLINE void preagg_keep_wide(uint64_t *cell, uint64_t low, uint64_t high)
{
	if (((unsigned __int128)high << 64 | low) <= preagg_wide_state(cell))
		return;
	cell[0] = low;
	cell[1] = high;
}

/* Updates a PREAGG_KEEPS_WIDE state, which is at `cells` in the first of the cells of that width, with a batch of the step's values. */
void preagg_keep_wide_values(const struct preagg_step *step, const struct preagg_register *r,
                             uint64_t flip, const uint32_t *slots, size_t n, uint64_t *cells,
                             size_t width);

#endif
