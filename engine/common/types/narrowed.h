/* Decimals that have 38 digits although their operands allow more (types_ordinary()). Thread: plain values. */
#pragma once

#include "engine/common/types/types.h"

enum { TYPES_AMPLE_DIGITS = 20 /* before the point; they hold a total in any currency */ };

/* Whether real data may overflow it: totals in currencies with small units, or the values of a column with more integer digits. */
static inline bool types_is_tight(struct types_type t)
{
	const int digits = types_integer_digits(t);
	return t.kind == TYPES_DECIMAL && (t.precision == TYPES_DECIMAL_MAX || t.origin.narrowed) &&
	       (digits < TYPES_AMPLE_DIGITS || digits < (int)t.origin.digits);
}

/* Whether a quotient's additional places took part in giving it more than 38 digits. Its values rarely use them all. */
static inline bool types_is_widened(struct types_type t)
{
	return t.kind == TYPES_DECIMAL256 && t.origin.extended && t.origin.digits;
}
