#include <float.h>
#include <inttypes.h>
#include <math.h>

#include "engine/common/formats/calendar.h"
#include "engine/common/formats/typed.h"
#include "engine/common/types/json.h"
#include "lib/data/json.h"

enum { DIGITS_MAX = 3 * 64, MILLI = 1000, NANO = 1000000000 };

static void add_fraction(struct buf *out, int nanos)
{
	if (nanos % MILLI)
		(void)buf_addf(out, ".%09d", nanos);
	else if (nanos)
		(void)buf_addf(out, ".%06d", nanos / MILLI);
}

/* MySQL's TIME can be negative or exceed a day. */
static void add_duration(struct buf *out, int64_t value, unsigned per_second)
{
	uint64_t units = value < 0 ? -(uint64_t)value : (uint64_t)value, s = units / per_second;
	(void)buf_addf(out, "%s%02" PRIu64 ":%02d:%02d", value < 0 ? "-" : "", s / 3600,
	               (int)(s / 60 % 60), (int)(s % 60));
	add_fraction(out, (int)(units % per_second * (NANO / per_second)));
}

static void add_time(struct buf *out, enum typed_kind kind, struct typed_count c)
{
	const int unit = (int)c.per_second, rest = (int)(c.count % unit);
	int64_t micros;
	if (kind == TYPED_TIME) {
		add_duration(out, c.count, (unsigned)unit);
	} else if (__builtin_mul_overflow(c.count / unit - (rest < 0),
	                                  kind == TYPED_DATE ? CALENDAR_DAY : CALENDAR_SECOND,
	                                  &micros) ||
	           !calendar_holds(micros)) {
		(void)buf_addf(out, "out of range: %" PRId64, c.count);
	} else {
		calendar_print(str_of(kind == TYPED_DATE ? "yyyy-MM-dd" : "yyyy-MM-dd HH:mm:ss"),
		               micros, out);
		add_fraction(out, (rest < 0 ? rest + unit : rest) * (NANO / unit));
		(void)buf_adds(out, kind == TYPED_INSTANT ? "Z" : "");
	}
}

static void add_decimal(struct buf *out, struct str value)
{
	int scale;
	const struct str unscaled = typed_decimal(value, &scale);
	uint8_t digits[DIGITS_MAX] = { 0 }; /* the least significant first */
	bool negative = (uint8_t)*unscaled.p > INT8_MAX;
	int64_t n = 0;
	for (size_t i = 0; i < unscaled.len; i++) {
		unsigned carry = (uint8_t)unscaled.p[i];
		if (negative)
			carry = UINT8_MAX - carry + (i + 1 == unscaled.len);
		int64_t k = 0;
		for (; k < n || carry; k++, carry /= 10) {
			carry += digits[k] * 256U;
			digits[k] = (uint8_t)(carry % 10);
		}
		n = k;
	}
	(void)buf_adds(out, negative ? "-" : "");
	for (int64_t k = n && n > scale ? n - 1 : scale; k >= 0 || k >= scale; k--) {
		(void)buf_addc(out, (char)('0' + (k >= 0 && k < n ? digits[k] : 0)));
		if (k == scale && k > 0)
			(void)buf_addc(out, '.');
	}
}

/* With the fewest digits that identify the value. */
static void add_real(struct buf *out, struct str value)
{
	const bool single = typed_content(value).len == sizeof(float);
	const double real = typed_real(value);
	char digits[40];
	for (int n = single ? FLT_DIG : DBL_DIG; n <= DBL_DECIMAL_DIG; n++) {
		(void)snprintf(digits, sizeof(digits), "%.*g", n, real);
		if ((single ? (double)strtof(digits, NULL) : strtod(digits, NULL)) == real)
			break;
	}
	(void)buf_adds(out, digits);
}

static void add_scalar(struct buf *out, struct str value)
{
	const enum typed_kind kind = typed_kind(value);
	const struct str content = typed_content(value);
	if (kind == TYPED_BOOLEAN)
		(void)buf_adds(out, *content.p ? "true" : "false");
	else if (kind == TYPED_INTEGER)
		data_json_add_int(out, typed_count(value).count);
	else if (kind == TYPED_REAL)
		add_real(out, value);
	else if (kind == TYPED_DECIMAL)
		add_decimal(out, value);
	else if (kind == TYPED_NUMBER)
		(void)buf_add(out, content.p, content.len);
	else
		add_time(out, kind, typed_count(value));
}

void typed_add_escaped(struct buf *out, struct str bytes)
{
	for (size_t i = 0; i < bytes.len; i++) {
		const uint8_t c = (uint8_t)bytes.p[i];
		if (c < ' ' || c > '~' || c == '\\')
			(void)buf_addf(out, "\\x%02X", c);
		else
			(void)buf_addc(out, (char)c);
	}
}

/* NOLINTNEXTLINE(misc-no-recursion): at most TYPES_JSON_LEVELS levels */
static void add_json(struct buf *out, struct str value, int level)
{
	const enum typed_kind kind = level > TYPES_JSON_LEVELS ? TYPED_NULL : typed_kind(value);
	struct str rest = typed_content(value), key = STR_LIT(""), item;
	if (kind == TYPED_NULL) {
		(void)buf_adds(out, "null");
	} else if (kind == TYPED_STRING || kind == TYPED_DOCUMENT) {
		data_json_add_string(out, rest);
	} else if (kind == TYPED_BYTES) {
		_cleanup_buf_ struct buf escaped = BUF_INIT(out->max);
		typed_add_escaped(&escaped, rest);
		data_json_add_string(out, buf_str(&escaped));
		out->overflow |= escaped.overflow;
	} else if (kind == TYPED_ARRAY || kind == TYPED_RECORD) {
		(void)buf_addc(out, kind == TYPED_ARRAY ? '[' : '{');
		for (size_t i = 0; typed_next(&rest, kind == TYPED_ARRAY ? NULL : &key, &item);
		     i++) {
			(void)buf_adds(out, i ? "," : "");
			if (kind == TYPED_RECORD) {
				data_json_add_string(out, typed_content(key));
				(void)buf_addc(out, ':');
			}
			add_json(out, item, level + 1);
		}
		(void)buf_addc(out, kind == TYPED_ARRAY ? ']' : '}');
	} else {
		const bool quoted = kind == TYPED_REAL
		                            ? !isfinite(typed_real(value))
		                            : kind >= TYPED_DATE && kind <= TYPED_INSTANT;
		(void)buf_adds(out, quoted ? "\"" : "");
		add_scalar(out, value);
		(void)buf_adds(out, quoted ? "\"" : "");
	}
}

void typed_add_json(struct buf *out, struct str value)
{
	add_json(out, value, 0);
}

struct str typed_text(struct str value, struct buf *scratch)
{
	const enum typed_kind kind = typed_kind(value);
	if (kind == TYPED_NULL)
		return (struct str){ 0 };
	if (kind == TYPED_STRING || kind == TYPED_DOCUMENT || kind == TYPED_BYTES ||
	    kind == TYPED_NUMBER)
		return typed_content(value);
	buf_reset(scratch);
	if (kind == TYPED_ARRAY || kind == TYPED_RECORD)
		typed_add_json(scratch, value);
	else
		add_scalar(scratch, value);
	return buf_str(scratch);
}
