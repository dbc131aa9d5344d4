/* Numbers and times in text files. Sources: Hive's SerDes, Athena's guide, and Trino's description of the OpenX format. */
#include <ctype.h>

#include "engine/common/formats/calendar.h"
#include "engine/common/formats/serde.h"

/* [sign]digits[.digits], times 10^scale, truncated. */
static bool scaled(struct str text, int64_t scale, int64_t *ret)
{
	bool negative = str_starts(text, "-"), any = false;
	const char *point = memchr(text.p, '.', text.len), *end = text.p + text.len;
	const char *p = text.p + (negative || str_starts(text, "+"));
	int64_t n = 0;
	for (int64_t left = (point ? point : end) - p + scale; p < end || left > 0; left--) {
		p += p == point;
		any |= p < end;
		int digit = p < end ? *p++ - '0' : 0;
		if (digit < 0 || digit > 9 ||
		    (left > 0 && (__builtin_mul_overflow(n, 10, &n) ||
		                  __builtin_add_overflow(n, negative ? -digit : digit, &n))))
			return false;
	}
	*ret = n;
	return any;
}

bool serde_integer(enum serde_kind kind, struct str text, int64_t *ret)
{
	enum { EXPONENT_MAX = 400 };
	int64_t exponent = 0;
	if (kind == SERDE_LAZY)
		return scaled(text, 0, ret);
	struct str rest = str_trim(text);
	(void)str_split(&rest, memchr(text.p, 'E', text.len) ? 'E' : 'e', &text);
	return (!rest.p || scaled(rest, 0, &exponent)) && exponent > -EXPONENT_MAX &&
	       exponent < EXPONENT_MAX && scaled(text, exponent, ret);
}

bool serde_date(enum serde_kind kind, struct str text, int64_t *ret)
{
	int64_t days = 0;
	size_t len = 0;
	text = str_trim(text);
	if (kind != SERDE_LAZY && str_to_i64(text, &days) == 0)
		return !__builtin_mul_overflow(days, CALENDAR_DAY, ret) && calendar_holds(*ret);
	while (len < text.len && text.p[len] != ' ' && text.p[len] != 'T')
		len++;
	return calendar_parse(STR_LIT("yyyy-M-d"), (struct str){ text.p, len }, ret);
}

bool serde_timestamp(enum serde_kind kind, struct str text, struct str patterns, int64_t *ret)
{
	enum { MILLISECOND_DIGITS = 13 };
	text = str_trim(text);
	for (struct str pattern; patterns.len && str_split(&patterns, ',', &pattern);)
		if (str_caseeqs(str_trim(pattern), "millis")
		            ? scaled(text, 3, ret)
		            : calendar_parse(str_trim(pattern), text, ret))
			return calendar_holds(*ret);
	bool millis = kind == SERDE_OPENCSV ||
	              (text.len >= MILLISECOND_DIGITS && !memchr(text.p, '.', text.len));
	if (kind != SERDE_LAZY && scaled(text, millis ? 3 : 6, ret))
		return calendar_holds(*ret);
	return calendar_parse(STR_LIT("yyyy-M-d['T'][ ][H:m[:s[.S]][ ][X]]"), text, ret);
}
