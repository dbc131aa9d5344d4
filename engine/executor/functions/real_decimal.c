#include "engine/executor/functions/real_decimal.h"

#include "engine/common/exchange/text.h"
#include "engine/common/types/fit.h"
#include "engine/executor/functions/exact_batch.h"

__int128 duck_real_printed_units(double value, int scale)
{
	static const struct xchg_column real = { .type = XCHG_DOUBLE };
	char text[XCHG_VALUE_TEXT];
	__int128 units = 0;
	if (!isfinite(value))
		return DUCK_EXACT_NONE;
	const char *end = xchg_value_text(&real, (const uint8_t *)&value, sizeof(value), text);
	const struct str printed = { text, (size_t)(end - text) };
	return types_fit_scaled(printed, scale, true, &units) == TYPES_INVALID ? DUCK_EXACT_NONE
	                                                                       : units;
}
