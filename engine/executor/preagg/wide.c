#include "engine/executor/preagg/wide.h"

#include <errno.h>

int preagg_sum_overflow(struct err *err)
{
	return err_set(err, -ERANGE, "a sum may overflow");
}

void preagg_keep_wide_values(const struct preagg_step *step, const struct preagg_register *r,
                             uint64_t flip, const uint32_t *slots, size_t n, uint64_t *cells,
                             size_t width)
{
	const bool wide = preagg_step_is_wide(step);
	const uint64_t low_flip = (uint64_t)preagg_wide_flip(flip);
	for (size_t i = 0; i < n; i++) {
		const uint64_t mask = -(uint64_t)r->valid[i],
			       high = (uint64_t)(wide ? r->high[i] : r->values[i] >> 63);
		preagg_keep_wide(&cells[slots[i] * width],
		                 ((uint64_t)r->values[i] ^ low_flip) & mask, (high ^ flip) & mask);
	}
}
