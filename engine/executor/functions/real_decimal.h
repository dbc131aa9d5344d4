/* A DOUBLE as a DECIMAL, for the kernel and the scan alike. Thread: any.
 *
 * As in StarRocks, the value is multiplied by a power of ten and rounded. Beyond 15 digits that product has digits which nobody
 * wrote, so the result is then the number that the DOUBLE prints as, as in a load: 1e20 stays 1e20. */
#pragma once

#include <math.h>

#define DUCK_REAL_UNITS_MAX 1e15

/* Returns the unscaled value of the printed number, or DUCK_EXACT_NONE if it is not finite or needs over 38 digits. */
__int128 duck_real_printed_units(double value, int scale);

/* `power` is 10^scale. */
static inline __int128 duck_real_units(double value, int scale, double power)
{
	const double scaled = value * power;
	return fabs(scaled) < DUCK_REAL_UNITS_MAX ? llround(scaled)
	                                          : duck_real_printed_units(value, scale);
}
