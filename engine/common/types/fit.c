#include "engine/common/types/fit.h"

#include <ctype.h>

#include "engine/common/types/value.h"
#include "lib/base/mem.h"
#include "lib/data/zone.h"

enum { SHORT_DIGITS = 18, EXPONENT_MAX = 100000 };
#define HOUR_US 3600000000LL

static bool is_digit(char c)
{
	return c >= '0' && c <= '9';
}

static bool take(struct str *s, const char *word)
{
	size_t n = strlen(word);
	if (s->len < n || !str_caseeqs((struct str){ s->p, n }, word))
		return false;
	*s = (struct str){ s->p + n, s->len - n };
	return true;
}

/* The common case: a minus, a few digits and a decimal point. */
static inline bool short_number(struct str s, int64_t *ret, int *ret_decimals)
{
	if (s.len == 0 || s.len > SHORT_DIGITS || !is_digit(s.p[s.len - 1]))
		return false;
	int64_t value = 0;
	int decimals = 0;
	for (size_t i = *s.p == '-'; i < s.len; i++) {
		if (is_digit(s.p[i]))
			value = value * 10 + (s.p[i] - '0');
		else if (s.p[i] == '.' && !decimals)
			decimals = (int)(s.len - i - 1);
		else
			return false;
	}
	*ret = *s.p == '-' ? -value : value;
	*ret_decimals = decimals;
	return true;
}

/* Cuts the exponent off s; *ret is the number of digits before the decimal point once it is applied. */
static bool integer_digits(struct str *s, int64_t *ret)
{
	size_t n = 0, point = SIZE_MAX;
	__int128 exponent = 0;
	for (; n < s->len && (is_digit(s->p[n]) || (s->p[n] == '.' && point == SIZE_MAX)); n++)
		point = s->p[n] == '.' ? n : point;
	struct str rest = { s->p + n, s->len - n };
	if (n == (point != SIZE_MAX) ||
	    (rest.len && (!take(&rest, "e") || !types_integer_of(rest, &exponent))) ||
	    exponent > EXPONENT_MAX || exponent < -EXPONENT_MAX)
		return false;
	s->len = n;
	*ret = (int64_t)(point == SIZE_MAX ? n : point) + (int64_t)exponent;
	return true;
}

static enum types_fit long_number(struct str s, int scale, bool round, __int128 *ret)
{
	const unsigned __int128 limit = (unsigned __int128)1 << 127;
	unsigned __int128 value = 0;
	bool minus = take(&s, "-"), lost = false;
	int64_t wanted;
	if (!minus)
		(void)take(&s, "+");
	if (!integer_digits(&s, &wanted))
		return TYPES_INVALID;
	wanted += scale;
	for (size_t i = 0; i < s.len || (wanted > 0 && value); i++) {
		if (i < s.len && s.p[i] == '.')
			continue;
		unsigned digit = i < s.len ? (unsigned)(s.p[i] - '0') : 0;
		if (wanted > 0 && value > limit / 10)
			return TYPES_INVALID;
		value = wanted > 0 ? value * 10 + digit : value + (round && !wanted && digit >= 5);
		lost |= wanted-- <= 0 && digit;
	}
	if (value > limit - !minus)
		return TYPES_INVALID;
	*ret = (__int128)(minus ? -value : value);
	return lost ? TYPES_TRUNCATED : TYPES_EXACT;
}

static struct str numeric(struct str text)
{
	text = str_trim(text);
	return str_caseeqs(text, "true")    ? STR_LIT("1")
	       : str_caseeqs(text, "false") ? STR_LIT("0")
	                                    : text;
}

enum types_fit types_fit_scaled(struct str text, int scale, bool round, __int128 *ret)
{
	int64_t value;
	int decimals;
	if (scale > SHORT_DIGITS || !short_number(text, &value, &decimals) || decimals > scale)
		return long_number(numeric(text), scale, round, ret);
	for (*ret = value; decimals < scale; decimals++)
		*ret *= 10;
	return TYPES_EXACT;
}

enum types_fit types_fit_double(struct str text, double *ret)
{
	int64_t value;
	int decimals;
	double divisor = 1;
	/* Up to 15 digits both operands are exact, so the quotient is correctly rounded. */
	if (text.len > 15 || !short_number(text, &value, &decimals))
		return types_real_of(numeric(text), ret) ? TYPES_EXACT : TYPES_INVALID;
	while (decimals--)
		divisor *= 10;
	*ret = (double)value / divisor;
	return TYPES_EXACT;
}

enum types_fit types_fit_bool(struct str text, bool *ret)
{
	static const char *const words[] = { "f", "t", "n", "y", "no", "yes" };
	double number;
	if (types_fit_double(text, &number) == TYPES_EXACT) {
		*ret = number != 0;
		return number == *ret ? TYPES_EXACT : TYPES_TRUNCATED;
	}
	for (size_t i = 0; i < ARRAY_LEN(words); i++) {
		*ret = i % 2;
		if (str_caseeqs(str_trim(text), words[i]))
			return TYPES_EXACT;
	}
	return TYPES_INVALID;
}

bool types_is_plain_number(struct str text)
{
	return !str_starts(text, "+") && !(text.len > 1 && *text.p == '0' && is_digit(text.p[1]));
}

/* Without leading and trailing zeros. Returns their number, even if it exceeds the buffer. */
static size_t significant_digits(struct str text, char out[SHORT_DIGITS])
{
	size_t n = 0, last = 0;
	for (size_t i = 0; i < text.len && (text.p[i] | ' ') != 'e'; i++) {
		if (!is_digit(text.p[i]) || (!n && text.p[i] == '0'))
			continue;
		if (n < SHORT_DIGITS)
			out[n] = text.p[i];
		n++;
		last = text.p[i] != '0' ? n : last;
	}
	return last;
}

bool types_is_exact_double(struct str text)
{
	char given[SHORT_DIGITS], kept[SHORT_DIGITS], printed[40];
	size_t n = significant_digits(text, given);
	double value;
	if (n >= SHORT_DIGITS || types_fit_double(text, &value) != TYPES_EXACT)
		return false;
	if (n <= 15)
		return true;
	(void)snprintf(printed, sizeof(printed), "%.*e", (int)n - 1, value);
	return significant_digits(str_of(printed), kept) == n && memcmp(given, kept, n) == 0;
}

/* Out of every range unless both characters are digits. */
static int64_t pair(const char *p)
{
	return is_digit(p[0]) && is_digit(p[1]) ? (p[0] - '0') * 10 + p[1] - '0' : 10000;
}

/* The common cases: 2024-01-31 and 2024-01-31 12:00:00. */
static bool canonical_time(struct str s, int64_t *ret)
{
	const char *p = s.p;
	int64_t days;
	if ((s.len != 10 && s.len != 19) || p[4] != '-' || p[7] != '-' ||
	    !types_day_of(pair(p) * 100 + pair(p + 2), pair(p + 5), pair(p + 8), &days))
		return false;
	*ret = days * 24 * HOUR_US;
	if (s.len == 10)
		return true;
	int64_t hour = pair(p + 11), minute = pair(p + 14), second = pair(p + 17);
	*ret += hour * HOUR_US + (minute * 60 + second) * 1000000;
	return p[10] == ' ' && p[13] == ':' && p[16] == ':' && hour < 24 && minute < 60 &&
	       second < 60;
}

/* The length of the date and time without their suffix. */
static size_t time_length(struct str s, bool *ret_nanos)
{
	bool after_date = false, in_clock = false;
	size_t n = 0, point = 0, run = 0;
	for (; n < s.len; n++) {
		char c = s.p[n];
		run = is_digit(c) ? run + 1 : 0;
		if (!run &&
		    (in_clock ? c != ':' && c != '.'
		              : c == '+' || (c != 'T' && c != ' ' && !ispunct((unsigned char)c))))
			break;
		in_clock |= after_date && (c == ':' || run > 2);
		after_date |= c == ' ' || c == 'T';
		point = c == '.' && in_clock ? n : point;
		*ret_nanos |= point && run > 6 && c != '0';
	}
	return n;
}

/* Z, UTC, +02, +0200, GMT+2:00 */
static bool read_offset(struct str s, int *ret)
{
	bool named = take(&s, "Z") || take(&s, "UTC") || take(&s, "GMT"), west = take(&s, "-");
	struct str head;
	uint64_t hours, minutes = 0;
	if (!west && !take(&s, "+"))
		return named && !s.len;
	(void)str_split(&s, ':', &head);
	if (!s.p && head.len == 4) {
		s = (struct str){ head.p + 2, 2 };
		head.len = 2;
	}
	if (str_to_u64(head, &hours) < 0 || (s.p && str_to_u64(s, &minutes) < 0) || hours > 18 ||
	    minutes > 59)
		return false;
	*ret = (int)(hours * 60 + minutes) * (west ? -60 : 60);
	return true;
}

/* The AM in America/Lima is not a word. */
static bool take_word(struct str *s, const char *word)
{
	const size_t n = strlen(word);
	return !(s->len > n && isalpha((unsigned char)s->p[n])) && take(s, word);
}

/* Sets *ret_rest to a suffix that is no offset. */
static enum types_fit read_timestamp(struct str text, struct types_timestamp *ret,
                                     struct str *ret_rest)
{
	bool nanos = false;
	*ret = (struct types_timestamp){ 0 };
	if (canonical_time(text, &ret->micros))
		return TYPES_EXACT;
	text = str_trim(text);
	size_t n = time_length(text, &nanos);
	struct str suffix = str_trim((struct str){ text.p + n, text.len - n });
	if (!types_time_of((struct str){ text.p, n }, &ret->micros))
		return TYPES_INVALID;
	(void)take(&suffix, "\xe2\x80\xaf"); /* ICU puts a narrow no-break space before AM and PM */
	const bool pm = take(&suffix, "PM") || take(&suffix, "P.M.");
	if ((pm || take_word(&suffix, "AM") || take(&suffix, "A.M.")) &&
	    !types_time_in_half_day(pm, &ret->micros))
		return TYPES_INVALID;
	ret->zoned = read_offset(str_trim(suffix), &ret->offset);
	if (!ret->zoned)
		*ret_rest = str_trim(suffix);
	return nanos ? TYPES_TRUNCATED : TYPES_EXACT;
}

enum types_fit types_fit_timestamp(struct str text, struct types_timestamp *ret)
{
	struct str rest = { 0 };
	const enum types_fit fit = read_timestamp(text, ret, &rest);
	return rest.len ? TYPES_TRUNCATED : fit;
}

enum types_fit types_fit_instant(struct str text, struct types_timestamp *ret)
{
	enum { SECOND_US = 1000000 };
	struct str rest = { 0 };
	struct data_zone zone;
	const enum types_fit fit = read_timestamp(text, ret, &rest);
	if (!rest.len)
		return fit;
	/* Java and Go write a name after the offset: +01:00[Europe/Paris], -0600 CST. */
	size_t n = 0;
	while (n < rest.len && rest.p[n] != '[' && rest.p[n] != ' ')
		n++;
	ret->zoned = (rest.p[0] == '+' || rest.p[0] == '-' || rest.p[0] == 'Z') &&
	             read_offset((struct str){ rest.p, n }, &ret->offset);
	if (ret->zoned)
		return fit;
	int64_t utc = ret->micros;
	if (!memchr(rest.p, '/', rest.len) || !data_zone_find(rest, &zone) ||
	    !data_zone_convert(&zone, &(struct data_zone){ 0 }, &utc))
		return TYPES_INVALID;
	ret->zoned = true;
	ret->offset = (int)((ret->micros - utc) / SECOND_US);
	return fit;
}

bool types_fit_local(struct types_timestamp time, const struct data_zone *zone, int64_t *ret)
{
	*ret = time.micros;
	return time.zoned &&
	       data_zone_convert(&(struct data_zone){ .offset = time.offset }, zone, ret) &&
	       types_is_datetime(*ret);
}

bool types_has_unknown_zone(struct str text)
{
	struct types_timestamp time;
	return types_fit_timestamp(text, &time) == TYPES_TRUNCATED &&
	       types_fit_instant(text, &time) == TYPES_INVALID;
}
