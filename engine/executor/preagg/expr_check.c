/* Checks of a batch's values, where zone maps prove too little. */
#include <errno.h>
#include <math.h>

#include "engine/executor/preagg/expr_priv.h"

SEGMENT_INLINE void gather_wide(unsigned width, struct segment_page page, const uint16_t *rows,
                                size_t n, struct preagg_register *restrict r)
{
	for (size_t i = 0; i < n; i++) {
		const size_t entry = width ? segment_load(page.codes, width, rows[i]) : rows[i];
		const __int128 value =
			r->valid[i] ? segment_wide_of(segment_entry(&page, entry)) : 0;
		r->values[i] = (int64_t)value;
		r->high[i] = (int64_t)(value >> 64);
	}
}

/* Returns the greatest magnitude, or one less. This also orders stored DOUBLEs, with NaN last. */
SEGMENT_INLINE int64_t greatest_of(const int64_t *values, const uint8_t *valid, size_t n)
{
	int64_t most = 0;
	for (size_t i = 0; i < n; i++) {
		const int64_t size = (values[i] ^ values[i] >> 63) & -(int64_t)valid[i];
		most = size > most ? size : most;
	}
	return most;
}

PREAGG_FAST static int64_t greatest_fast(const int64_t *values, const uint8_t *valid, size_t n)
{
	return greatest_of(values, valid, n);
}

static int64_t greatest(const int64_t *values, const uint8_t *valid, size_t n)
{
	return scan_kernels() == &scan_kernels_portable ? greatest_of(values, valid, n)
	                                                : greatest_fast(values, valid, n);
}

__int128 preagg_load_checked(const struct segment_page *page, const uint16_t *rows, size_t n,
                             struct preagg_register *r)
{
	if (!page->offsets) {
		scan_kernels()->gather(page, rows, n, sizeof(int64_t), r->values);
		const __int128 bound = (__int128)greatest(r->values, r->valid, n) + 1;
		if (bound >= INT64_MAX)
			preagg_extend(r, n);
		return bound;
	}
	if (page->codes)
		SEGMENT_BY_WIDTH(page->width, gather_wide, *page, rows, n, r);
	else
		gather_wide(0, *page, rows, n, r);
	const int64_t high = greatest(r->high, r->valid, n);
	return (__int128)(high + (high < INT64_MAX)) << 64;
}

double preagg_real_bound(const struct preagg_register *r, size_t n)
{
	const double most = preagg_real(greatest(r->values, r->valid, n));
	return isnan(most) ? INFINITY : most;
}

/* A sum that overflows would stay infinite, however small its factor is. */
bool preagg_check_summands(const struct preagg_register *r, size_t n, struct err *err)
{
	const uint32_t large = 0x7c0, infinite = 0x7ff; /* exponents: 2^961, and not finite */
	uint32_t any = 0;
	for (size_t i = 0; i < n; i++) {
		const int32_t top = (int32_t)((uint64_t)r->values[i] >> 32);
		const uint32_t exponent = (uint32_t)(top ^ top >> 31) >> 20;
		any |= (uint32_t)(exponent - large < infinite - large) & r->valid[i];
	}
	if (any)
		(void)err_set(err, -ERANGE, "a sum may exceed the range of DOUBLE");
	return !any;
}
