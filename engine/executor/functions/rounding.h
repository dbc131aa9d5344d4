/* round() of a DOUBLE as in StarRocks and Trino, which round the scaled value: 2.675 becomes 2.68.
 * DuckDB's own rounds the exact binary value, which gives 2.67. Thread: any. */
#pragma once

#include <math.h>

/* `power` is 10^places. A value whose product overflows is returned unchanged. */
static inline double duck_round_scaled(double value, double power)
{
	const double result = round(value * power) / power;
	return isfinite(result) ? result : value;
}
