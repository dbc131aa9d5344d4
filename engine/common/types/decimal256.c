#include "engine/common/types/decimal256.h"

#include <ctype.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { KEY_ZERO = 500, KEY_HEAD = 3, NUMBER_DIGITS = 4 };

static bool skip(struct str *s, const char *what)
{
	if (!str_starts(*s, what))
		return false;
	*s = (struct str){ s->p + strlen(what), s->len - strlen(what) };
	return true;
}

static bool take_number(struct str *s, int digits_max, int *ret)
{
	int n = 0;
	for (*ret = 0; n < digits_max && s->len && isdigit((uint8_t)*s->p); n++, s->len--)
		*ret = *ret * 10 + *s->p++ - '0';
	return n > 0;
}

static bool take_minus(struct str *s)
{
	return !skip(s, "+") && skip(s, "-");
}

static bool take_field(struct str *s, struct types_type *ret)
{
	*ret = types_of(TYPES_DECIMAL256);
	return skip(s, "\"" TYPES_DECIMAL256_FIELD) &&
	       take_number(s, NUMBER_DIGITS, &ret->precision) && skip(s, "_") &&
	       take_number(s, NUMBER_DIGITS, &ret->scale) && skip(s, "\"") &&
	       ret->scale <= ret->precision && ret->precision <= TYPES_BIG_SCALE;
}

/* == the type ================================================================================================ */
struct types_type types_decimal256(int precision, int scale)
{
	if (precision <= TYPES_DECIMAL_MAX)
		precision = TYPES_DECIMAL_MAX + 1;
	if (precision > TYPES_DECIMAL256_MAX)
		precision = TYPES_DECIMAL256_MAX;
	return (struct types_type){ .kind = TYPES_DECIMAL256,
		                    .precision = precision > scale ? precision : scale,
		                    .scale = scale };
}

size_t types_decimal256_parse(struct str duck, struct types_type *ret)
{
	struct str s = duck;
	return skip(&s, "STRUCT(") && take_field(&s, ret) && skip(&s, " VARCHAR)")
	               ? duck.len - s.len
	               : 0;
}

bool types_has_decimal256(struct types_type t)
{
	for (const char *at = t.nested; at && (at = strstr(at, "STRUCT(\"$")); at++)
		if (types_decimal256_parse(str_of(at), &(struct types_type){ 0 }))
			return true;
	return t.kind == TYPES_DECIMAL256;
}

/* == text ==================================================================================================== */
bool types_big_parse(struct str text, struct types_big *ret)
{
	struct str s = str_trim(text);
	bool point = false, any = false;
	if (s.len > (size_t)4 * TYPES_BIG_DIGITS)
		return false;
	*ret = (struct types_big){ .negative = take_minus(&s) };
	for (; s.len && (isdigit((uint8_t)*s.p) || (*s.p == '.' && !point)); s.p++, s.len--) {
		ret->scale += point;
		point |= *s.p == '.';
		any |= *s.p != '.';
		if (*s.p == '.' || (*s.p == '0' && !ret->n))
			continue;
		if (ret->n == TYPES_BIG_DIGITS)
			return false;
		ret->digits[ret->n++] = *s.p;
	}
	if (skip(&s, "e") || skip(&s, "E")) {
		int sign = take_minus(&s) ? -1 : 1, exponent;
		any &= take_number(&s, NUMBER_DIGITS, &exponent);
		ret->scale -= sign * exponent;
	}
	ret->negative &= ret->n > 0;
	return any && !s.len;
}

struct str types_big_text(const struct types_big *v, char out[TYPES_BIG_TEXT])
{
	char *to = out;
	if (v->negative)
		*to++ = '-';
	for (int left = v->n > v->scale ? v->n : v->scale + 1; left > 0; left--) {
		if (left == v->scale)
			*to++ = '.';
		*to++ = (char)(left > v->n ? '0' : v->digits[v->n - left]);
	}
	*to = '\0';
	return (struct str){ out, (size_t)(to - out) };
}

static char key_digit(char digit, bool negative)
{
	return (char)(negative ? '0' + '9' - digit : digit);
}

bool types_big_of_key(struct str key, int scale, struct types_big *ret)
{
	int head;
	if (!take_number(&key, KEY_HEAD, &head) || key.len != (size_t)abs(head - KEY_ZERO) ||
	    key.len > TYPES_BIG_DIGITS)
		return false;
	ret->negative = head < KEY_ZERO;
	ret->scale = scale;
	for (ret->n = 0; (size_t)ret->n < key.len && isdigit((uint8_t)key.p[ret->n]); ret->n++)
		ret->digits[ret->n] = key_digit(key.p[ret->n], ret->negative);
	ret->digits[ret->n] = '\0';
	return (size_t)ret->n == key.len && ret->digits[0] != '0';
}

struct str types_big_key(const struct types_big *v, char out[TYPES_BIG_TEXT])
{
	int head = KEY_ZERO + (v->negative ? -v->n : v->n);
	for (int i = KEY_HEAD; i-- > 0; head /= 10)
		out[i] = (char)('0' + head % 10);
	for (int i = 0; i < v->n; i++)
		out[KEY_HEAD + i] = key_digit(v->digits[i], v->negative);
	return (struct str){ out, (size_t)(KEY_HEAD + v->n) };
}

struct str types_big_pack(const struct types_big *v, int precision, char out[TYPES_BIG_TEXT])
{
	char key[TYPES_BIG_TEXT];
	const struct str sorted = types_big_key(v, key);
	int n = snprintf(out, TYPES_BIG_TEXT, "{\"" TYPES_DECIMAL256_FIELD "%d_%d\":\"%.*s\"}",
	                 precision, v->scale, STR_ARG(sorted));
	return (struct str){ out, (size_t)n };
}

size_t types_big_unpack(struct str text, struct types_big *ret)
{
	struct str s = text, key;
	struct types_type type;
	bool packed = skip(&s, "{") && take_field(&s, &type) && skip(&s, ":\"") &&
	              str_split(&s, '"', &key) && skip(&s, "}");
	return packed && types_big_of_key(key, type.scale, ret) ? text.len - s.len : 0;
}

/* == rounding ================================================================================================ */
static void increment(struct types_big *v)
{
	int i = v->n - 1;
	for (; i >= 0 && v->digits[i] == '9'; i--)
		v->digits[i] = '0';
	if (i < 0)
		v->digits[v->n++] = '0';
	v->digits[i < 0 ? 0 : i]++;
}

enum types_fit types_big_rescale(struct types_big *v, int scale, enum types_rounding how)
{
	int n = v->n ? v->n + scale - v->scale : 0;
	if (n > TYPES_BIG_DIGITS)
		return TYPES_INVALID;
	bool lost = n < v->n && strpbrk(v->digits + (n > 0 ? n : 0), "123456789");
	while (v->n < n)
		v->digits[v->n++] = '0';
	v->n = n > 0 ? n : 0;
	if (lost && (how == TYPES_HALF_UP ? n >= 0 && v->digits[n] >= '5'
	                                  : how == (v->negative ? TYPES_FLOOR : TYPES_CEILING)))
		increment(v);
	v->digits[v->n] = '\0';
	v->negative &= v->n > 0;
	v->scale = scale;
	return lost ? TYPES_TRUNCATED : TYPES_EXACT;
}

enum types_fit types_big_fit(struct str text, int digits, int scale, struct types_big *ret)
{
	if (!types_big_parse(text, ret))
		return TYPES_INVALID;
	enum types_fit fit = types_big_rescale(ret, scale, TYPES_HALF_UP);
	return ret->n > digits ? TYPES_INVALID : fit;
}
