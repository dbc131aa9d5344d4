/* Durations, which are MySQL's TIME values. */
#include "engine/common/types/calendar.h"

#include <stdlib.h>

enum { SECOND = 1000000, HOURS_MAX = 10000 * 366 * 24, FRACTION_DIGITS = 6 };
#define HOUR (3600LL * SECOND)

static bool fraction_of(struct str digits, int64_t *ret)
{
	*ret = 0;
	for (size_t i = 0; i < digits.len || i < FRACTION_DIGITS; i++) {
		int digit = i < digits.len ? digits.p[i] - '0' : 0;
		if (digit < 0 || digit > 9)
			return false;
		*ret = i < FRACTION_DIGITS ? *ret * 10 + digit : *ret;
	}
	return true;
}

bool types_duration_of(struct str text, int64_t *ret)
{
	struct str rest = str_trim(text), clock, part;
	const bool negative = str_starts(rest, "-");
	uint64_t fields[3] = { 0 };
	int64_t fraction = 0;
	size_t n = 0;
	rest = (struct str){ rest.p + negative, rest.len - negative };
	if (!str_split(&rest, '.', &clock) || !fraction_of(rest, &fraction))
		return false;
	for (; str_split(&clock, ':', &part); n++)
		if (n == 3 || str_to_u64(part, &fields[n]) < 0 || fields[n] > (n ? 59 : HOURS_MAX))
			return false;
	*ret = (int64_t)((fields[0] * 60 + fields[1]) * 60 + fields[2]) * SECOND + fraction;
	*ret = negative ? -*ret : *ret;
	return n == 3 || (n == 2 && !rest.p);
}

void types_format_duration(int64_t micros, struct str format, struct buf *out)
{
	if (micros < 0 && format.len)
		(void)buf_addc(out, '-');
	micros = micros < 0 ? -micros : micros;
	for (size_t i = 0; i < format.len; i++) {
		const struct str field = { format.p + i,
			                   format.p[i] == '%' && i + 1 < format.len ? 2 : 1 };
		const bool whole = str_eqs(field, "%T"), padded = whole || str_eqs(field, "%H");
		i += field.len - 1;
		if (padded || str_eqs(field, "%k"))
			(void)buf_addf(out, "%0*lld", 1 + padded, micros / HOUR);
		else
			types_format(micros % (24 * HOUR), field, out);
		if (whole)
			types_format(micros, STR_LIT(":%i:%s"), out);
	}
}

void types_duration_text(int64_t micros, struct buf *out)
{
	int fraction = abs((int)(micros % SECOND)), digits = FRACTION_DIGITS;
	types_format_duration(micros, STR_LIT("%T"), out);
	for (; fraction && fraction % 10 == 0; digits--)
		fraction /= 10;
	if (fraction)
		(void)buf_addf(out, ".%0*d", digits, fraction);
}
