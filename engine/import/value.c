/* Parses numbers, dates and booleans as spreadsheets write them, into the form that Stream Load expects. */
#include <ctype.h>

#include "engine/import/import_priv.h"
#include "engine/common/types/decimal256.h"

#define NBSP "\u00a0"
enum {
	TEXT_MAX = 60,
	PHONE_DIGITS = 7,
	PADDED_DIGITS = 5,
	AFFIX_MAX = 5,
	CENTURY_PIVOT = 70,
	EXPONENT_MAX = 240
};

static void advance(struct str *s, size_t n)
{
	s->p += n;
	s->len -= n;
}

static bool take(struct str *s, const char *prefix)
{
	bool found = s->len && *s->p == *prefix && str_starts(*s, prefix);
	advance(s, found ? strlen(prefix) : 0);
	return found;
}

static bool take_last(struct str *s, const char *suffix)
{
	bool found = str_ends(*s, suffix);
	s->len -= found ? strlen(suffix) : 0;
	return found;
}

size_t import_leading_digits(struct str text)
{
	size_t n = 0;
	while (n < text.len && (unsigned)(text.p[n] - '0') < 10)
		n++;
	return n;
}

static struct str take_digits(struct str *s)
{
	const struct str digits = { s->p, import_leading_digits(*s) };
	advance(s, digits.len);
	return digits;
}

static void put(struct import_value *v, struct str s)
{
	memcpy(v->text + v->len, s.p, s.len);
	v->len += s.len;
}

struct str import_trim(struct str text)
{
	do
		text = str_trim(text);
	while (take(&text, NBSP) || take_last(&text, NBSP));
	return text;
}

struct str import_clip(struct str text, size_t bytes)
{
	while (bytes && bytes < text.len && (text.p[bytes] & 0xc0) == 0x80)
		bytes--;
	return bytes < text.len ? (struct str){ text.p, bytes } : text;
}

bool import_is_missing(struct str trimmed)
{
	struct str rest = trimmed;
	while (take(&rest, "-") || take(&rest, ".") || take(&rest, "–") || take(&rest, "—") ||
	       take(&rest, "…"))
		continue;
	return !rest.len ||
	       import_is_one_of(trimmed, IMPORT_WORDS("null", "na", "n/a", "#n/a", "nan", "none"));
}

/* A space must separate it from the amount, because EUR12 may be an identifier. */
static bool take_currency_code(struct str *s, const char *code)
{
	struct str rest = *s;
	if ((!take(&rest, code) && !take_last(&rest, code)) || import_trim(rest).len == rest.len)
		return false;
	*s = rest;
	return true;
}

static void take_currency(struct str *s, struct import_value *v)
{
	static const char *const symbols[] = { "$", "€", "£", "¥", "₹" };
	static const char *const codes[] = { "USD", "EUR", "GBP", "CHF", "JPY", "CNY",
		                             "INR", "CAD", "AUD", "R$",  "zł",  "kr" };
	for (size_t i = 0; !v->shape.currencies && i < ARRAY_LEN(codes); i++)
		if (take_currency_code(s, codes[i]))
			v->shape.currencies = 1U << (ARRAY_LEN(symbols) + i);
	for (size_t i = 0; !v->shape.currencies && i < ARRAY_LEN(symbols); i++)
		if (take(s, symbols[i]) || take_last(s, symbols[i]))
			v->shape.currencies = 1U << i;
	*s = import_trim(*s);
}

static void take_affixes(struct str *s, struct import_value *v)
{
	take_currency(s, v);
	if (v->shape.currencies && str_eqs(*s, "-")) /* zero in Excel's accounting format */
		*s = STR_LIT("0");
	else if (take(s, "-") || take(s, "\u2212") || take(s, "\u2013") || take(s, "△") ||
	         take(s, "▲") || take_last(s, "-") ||
	         (str_ends(*s, ")") && take(s, "(") && take_last(s, ")")))
		put(v, STR_LIT("-"));
	else
		(void)take(s, "+");
	*s = import_trim(*s);
	take_currency(s, v);
}

static bool take_integer(struct str *s, const char *thousands, struct import_value *v)
{
	const char *const marks[] = { thousands, " ", NBSP, "\u202f", "'", "’" };
	struct str first = take_digits(s);
	bool zero = first.len && *first.p == '0';
	put(v, first.len ? first : STR_LIT("0"));
	v->shape.digits = (int)first.len;
	for (size_t i = 0; i < ARRAY_LEN(marks) && v->shape.digits == (int)first.len; i++) {
		while (take(s, marks[i])) {
			struct str group = take_digits(s);
			bool lakh = group.len == 2 && (v->shape.currencies || *marks[i] == ',') &&
			            str_starts(*s, marks[i]); /* ₹1,23,456 */
			if ((group.len != 3 && !lakh) || !first.len || first.len > 3 || zero)
				return false;
			v->shape.lakh |= lakh && !v->shape.currencies;
			put(v, group);
			v->shape.digits += (int)group.len;
		}
	}
	return !zero || first.len == 1; /* 007 is a code */
}

static bool parse_exponent(struct str s, struct import_value *v)
{
	uint64_t n = 0;
	put(v, s);
	v->shape.exponent = true;
	if (*s.p != 'e' && *s.p != 'E')
		return false;
	bool lower = *s.p == 'e';
	advance(&s, 1);
	bool has_sign = take(&s, "-") || take(&s, "+");
	return (has_sign || v->shape.scale || (lower && v->shape.digits == 1)) /* 12E3 is a code */
	       && str_to_u64(s, &n) == 0 && n <= EXPONENT_MAX;
}

/* 19% becomes 0.19, as in a spreadsheet. */
static void divide_by_100(struct import_value *v)
{
	char digits[IMPORT_VALUE_MAX] = "00";
	const size_t sign = *v->text == '-', whole = (size_t)v->shape.digits + !v->shape.digits;
	size_t n = 2, first = 0;
	for (size_t i = sign; i < v->len; i++)
		if (v->text[i] != '.')
			digits[n++] = v->text[i];
	while (first + 1 < whole && digits[first] == '0')
		first++;
	v->len = sign;
	put(v, (struct str){ digits + first, whole - first });
	put(v, STR_LIT("."));
	put(v, (struct str){ digits + whole, n - whole });
	v->shape.digits = (int)(whole - first);
	v->shape.scale += 2;
}

/* 007 and 01.10 are codes. With a sign, a decimal comma or a wide field, zeros are padding. */
static bool take_padding(struct str *s, bool has_sign, bool comma)
{
	struct str rest = *s;
	size_t digits = take_digits(&rest).len;
	const bool fraction = take(&rest, comma ? "," : ".") && take_digits(&rest).len;
	if (digits < 2 || *s->p != '0' || rest.len ||
	    !(digits >= PADDED_DIGITS ? has_sign || fraction
	                              : fraction && (has_sign || (comma && digits > 3))))
		return false;
	while (digits-- > 1 && take(s, "0"))
		continue;
	return true;
}

static bool parse_number(struct str s, bool comma, struct import_value *v)
{
	bool plus = *s.p == '+';
	if (!isdigit((uint8_t)*s.p) || !isdigit((uint8_t)s.p[s.len - 1])) {
		take_affixes(&s, v);
		v->shape.percent = !v->shape.currencies && take_last(&s, "%");
		(void)take_last(&s, "\u202f");
		s = import_trim(s);
	}
	if (take_padding(&s, plus || v->len || v->shape.currencies, comma))
		plus = false;
	if (!take_integer(&s, comma ? "." : ",", v))
		return false;
	if (take(&s, comma ? "," : ".")) {
		struct str fraction = take_digits(&s);
		if (!fraction.len)
			return false;
		put(v, STR_LIT("."));
		put(v, fraction);
		v->shape.scale = (int)fraction.len;
	} else if (!v->shape.digits || (plus && v->shape.digits >= PHONE_DIGITS)) {
		return false;
	}
	for (size_t i = 0; i < v->len; i++)
		v->shape.significant +=
			v->text[i] > '0' || (v->text[i] == '0' && v->shape.significant);
	v->shape.plain = !v->shape.percent && v->shape.significant;
	if (v->shape.percent) {
		divide_by_100(v);
		return !s.len;
	}
	return !s.len || parse_exponent(s, v);
}

struct date_part {
	unsigned value;
	size_t digits; /* 0: a month name */
};

static bool take_date_part(struct str *s, struct date_part *ret)
{
	static const char *const months[] = { "january",   "february", "march",    "april",
		                              "may",       "june",     "july",     "august",
		                              "september", "october",  "november", "december" };
	struct str digits = take_digits(s);
	*ret = (struct date_part){ .digits = digits.len };
	for (size_t i = 0; i < digits.len; i++)
		ret->value = ret->value * 10 + (unsigned)(digits.p[i] - '0');
	if (digits.len)
		return digits.len <= 2 || digits.len == 4;
	size_t n = 0;
	while (n < s->len && isalpha((uint8_t)s->p[n]))
		n++;
	for (unsigned i = 0; n >= 3 && i < ARRAY_LEN(months); i++)
		if (strncasecmp(s->p, months[i], n) == 0)
			ret->value = i + 1;
	advance(s, n);
	return ret->value;
}

static char take_date_mark(struct str *s)
{
	if (!s->len || !*s->p || !strchr("-/., ", *s->p))
		return 0;
	char mark = *s->p;
	advance(s, 1);
	(void)take(s, " ");
	return mark;
}

/* order applies only where the text itself leaves it open. */
static bool take_date(struct str *s, unsigned order, struct import_value *v)
{
	struct date_part p[3];
	char marks[2];
	for (size_t i = 0; i < 3; i++)
		if (!take_date_part(s, &p[i]) || (i < 2 && !(marks[i] = take_date_mark(s))))
			return false;
	if (p[0].digits && p[1].digits && (marks[0] != marks[1] || !strchr("-/.", marks[0])))
		return false;
	if (p[0].digits == 4)
		order = READ_YMD;
	else if (!p[0].digits || !p[1].digits)
		order = p[0].digits ? READ_DMY : READ_MDY;
	else if (marks[0] != '/' && p[0].digits + p[1].digits + p[2].digits < 6)
		return false; /* 1.2.10 is a version */
	struct date_part year = p[order == READ_YMD ? 0 : 2], month = p[order == READ_MDY ? 0 : 1];
	struct date_part day = p[order == READ_DMY ? 0 : order == READ_MDY ? 1 : 2];
	if (year.digits < 2 || !day.digits || day.digits > 2 || month.digits > 2)
		return false;
	if (year.digits == 2)
		year.value += year.value < CENTURY_PIVOT ? 2000 : 1900;
	v->len = (size_t)snprintf(v->text, sizeof(v->text), "%04u-%02u-%02u", year.value,
	                          month.value, day.value);
	return true;
}

static bool parse_date(struct str s, unsigned order, struct import_value *v)
{
	struct types_timestamp parsed;
	if (!take_date(&s, order, v))
		return false;
	if (s.len) {
		if (!take(&s, "T") && !take(&s, ", ") && !take(&s, " "))
			return false;
		struct str hour = take_digits(&s);
		if (!hour.len || hour.len > 2 || !str_starts(s, ":"))
			return false;
		put(v, str_of(hour.len == 1 ? " 0" : " "));
		put(v, hour);
		put(v, s);
		v->shape.time = true;
	}
	return types_fit_timestamp((struct str){ v->text, v->len }, &parsed) == TYPES_EXACT;
}

bool import_parse(struct str trimmed, unsigned reading, struct import_value *ret)
{
	if (reading == READ_NUMBER)
		return import_parse(trimmed, READ_POINT, ret) ||
		       import_parse(trimmed, READ_COMMA, ret);
	ret->len = 0;
	ret->shape = (struct import_shape){ 0 };
	if (!trimmed.len || trimmed.len > TEXT_MAX)
		return false;
	if (reading & READ_NUMBER)
		return parse_number(trimmed, reading == READ_COMMA, ret);
	if (reading & READ_DATE)
		return parse_date(trimmed, reading, ret);
	bool yes = str_caseeqs(trimmed, "true");
	put(ret, str_of(yes ? "1" : "0"));
	return yes || str_caseeqs(trimmed, "false");
}

bool import_parse_compact_date(struct str trimmed, struct import_value *ret)
{
	const char *p = trimmed.p;
	if (trimmed.len != strlen("yyyymmdd") ||
	    !(str_starts(trimmed, "19") || str_starts(trimmed, "20") ||
	      str_starts(trimmed, "99991231")))
		return false;
	const char iso[] = { p[0], p[1], p[2], p[3], '-', p[4], p[5], '-', p[6], p[7] };
	return take_digits(&trimmed).len == strlen("yyyymmdd") &&
	       import_parse((struct str){ iso, sizeof(iso) }, READ_YMD, ret);
}

bool import_is_amount(struct str trimmed)
{
	struct import_value v;
	struct str s = trimmed;
	if (import_parse(s, READ_POINT, &v) && v.shape.currencies)
		return true;
	for (size_t i = 0; i < AFFIX_MAX && s.len && !isdigit((uint8_t)*s.p); i++)
		advance(&s, 1);
	if (s.p > trimmed.p && s.p < trimmed.p + strlen("EUR") && isalpha((uint8_t)s.p[-1]))
		return false; /* v1.20 */
	for (size_t i = 0; i < AFFIX_MAX && s.len && !isdigit((uint8_t)s.p[s.len - 1]); i++)
		s.len--;
	if (str_starts(s, "00"))
		while (s.len > 1 && isdigit((uint8_t)s.p[1]) && take(&s, "0"))
			continue;
	return import_parse(s, READ_NUMBER, &v) && (v.shape.scale > 1 || memchr(s.p, ',', s.len));
}

__int128 import_power(int exponent)
{
	static const int64_t low[] = { 1, 10, 100, 1000, 10000, 100000, 1000000, 10000000 };
	__int128 n = low[exponent > 0 ? exponent % 8 : 0];
	for (; exponent >= 8; exponent -= 8)
		n *= 100000000;
	return n;
}

const char *import_format_units(__int128 units, int scale, char out[IMPORT_VALUE_MAX])
{
	char text[TYPES_BIG_TEXT];
	struct types_big n;
	types_big_of_integer(units, scale, &n);
	const struct str digits = types_big_text(&n, text);
	(void)snprintf(out, IMPORT_VALUE_MAX, "%.*s", STR_ARG(digits));
	return out;
}
