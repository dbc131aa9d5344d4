#include "engine/common/types/java_text.h"

#include <ctype.h>
#include <float.h>
#include <math.h>
#include <stdio.h>
#include <stdlib.h>

#include "lib/base/mem.h"

static size_t sign_at(struct str s, size_t at)
{
	return at < s.len && (s.p[at] == '-' || s.p[at] == '+');
}

static size_t digits_at(struct str s, size_t at)
{
	size_t n = 0;
	while (at + n < s.len && isdigit((unsigned char)s.p[at + n]))
		n++;
	return n;
}

bool types_java_is_number(struct str text, bool whole)
{
	size_t at = sign_at(text, 0), digits = digits_at(text, at);
	at += digits;
	if (!whole && at < text.len && text.p[at] == '.') {
		const size_t places = digits_at(text, at + 1);
		digits += places;
		at += places + 1;
	}
	if (!whole && at < text.len && tolower((unsigned char)text.p[at]) == 'e') {
		const size_t sign = sign_at(text, at + 1), n = digits_at(text, at + 1 + sign);
		at += n ? 1 + sign + n : 0;
	}
	return digits && at == text.len;
}

bool types_java_double_of(struct str text, double *ret)
{
	text = str_trim(text);
	const struct str word = { text.p + sign_at(text, 0), text.len - sign_at(text, 0) };
	if (!str_eqs(word, "NaN") && !str_eqs(word, "Infinity")) {
		text.len -=
			text.len && text.p[text.len - 1] && strchr("dDfF", text.p[text.len - 1]);
		if (!types_java_is_number(text, false))
			return false;
	}
	autofree char *copy = str_dup(text);
	*ret = strtod(copy, NULL);
	return true;
}

bool types_java_boolean_of(struct str text, bool *ret)
{
	*ret = str_caseeqs(text, "true") || str_caseeqs(text, "t") || str_eqs(text, "1");
	return *ret || str_caseeqs(text, "false") || str_caseeqs(text, "f") || str_eqs(text, "0");
}

void types_java_double_text(double value, bool single, struct buf *out)
{
	enum { TEXT_MAX = 32 };
	char text[TEXT_MAX];
	if (!isfinite(value) || value == 0) {
		const char *word = isnan(value) ? "NaN" : value == 0 ? "0E0" : "Infinity";
		(void)buf_addf(out, "%s%s", signbit(value) && !isnan(value) ? "-" : "", word);
		return;
	}
	for (int places = FLT_DIG - 1; single && places < FLT_DECIMAL_DIG; places++) {
		(void)snprintf(text, sizeof(text), "%.*e", places, value);
		if (strtof(text, NULL) == (float)value)
			break;
	}
	/* A DOUBLE has the fewest digits that identify it. Those of a REAL are rounded again, to seven. */
	value = single ? strtod(text, NULL) : value;
	for (int places = single ? FLT_DIG : DBL_DIG - 1; places < DBL_DECIMAL_DIG; places++) {
		(void)snprintf(text, sizeof(text), "%.*e", places, value);
		if (single || strtod(text, NULL) == value)
			break;
	}
	const char *exponent = strchr(text, 'e'), *end = exponent;
	while (end[-1] == '0' && end[-2] != '.')
		end--;
	(void)buf_addf(out, "%.*sE%ld", (int)(end - text), text, strtol(exponent + 1, NULL, 10));
}
