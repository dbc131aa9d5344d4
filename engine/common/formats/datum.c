#include "engine/common/formats/datum.h"

#include <ctype.h>

#include "engine/common/types/text.h"
#include "engine/common/types/value.h"
#include "lib/base/mem.h"

#define HOUR ((int64_t)3600 * 1000 * 1000)
#define DAY INT64_C(86400000000)

static __int128 floor_div(__int128 a, int64_t b)
{
	return a / b - (a % b < 0);
}

static bool is_ordered(struct types_type t)
{
	return types_is_exact(t) || types_is_time(t) || t.kind == TYPES_BOOLEAN ||
	       t.kind == TYPES_VARCHAR;
}

static bool parse_scaled(struct str text, int scale, __int128 *ret)
{
	_cleanup_buf_ struct buf digits = BUF_INIT(TYPES_DECIMAL_MAX + 2);
	struct str whole = { "", 0 };
	(void)str_split(&text, '.', &whole);
	while (text.p && text.len && text.p[text.len - 1] == '0')
		text.len--;
	size_t fraction = text.p ? text.len : 0;
	(void)buf_add(&digits, whole.p, whole.len);
	for (size_t i = 0; i < (size_t)scale; i++)
		(void)buf_addc(&digits, i < fraction ? text.p[i] : '0');
	return whole.len && fraction <= (size_t)scale && !digits.overflow &&
	       types_integer_of(buf_str(&digits), ret);
}

/* Only the ISO form has the same meaning in a scan, which reads "2026-02-03_v2" as NULL. */
static bool parse_time(struct str text, int64_t *ret)
{
	static const char form[] = "0000-00-00 00:00:00.000000000";
	const size_t date = strlen("0000-00-00"), minutes = strlen("0000-00-00 00:00"),
		     seconds = strlen("0000-00-00 00:00:00");
	text.len -= str_ends(text, "+00") ? 3 : 0;
	if (text.len >= sizeof(form) ||
	    (text.len < seconds && text.len != date && text.len != minutes))
		return false;
	for (size_t i = 0; i < text.len; i++) {
		const char c = text.p[i];
		const bool fits = form[i] == '0' ? isdigit((unsigned char)c)
		                                 : c == form[i] || (i == date && c == 'T');
		if (!fits)
			return false;
	}
	return types_time_of(text, ret);
}

static struct datum parse_unbounded(struct types_type type, struct str text)
{
	struct datum d = { .known = false };
	int64_t micros = 0;
	if (type.kind == TYPES_VARCHAR)
		return (struct datum){ .text = text, .known = true };
	if (type.kind == TYPES_BOOLEAN) {
		d.number = str_eqs(text, "true");
		d.known = d.number || str_eqs(text, "false");
	} else if (types_is_exact(type)) {
		d.known = parse_scaled(text, type.scale, &d.number);
	} else if (types_is_time(type) && parse_time(text, &micros)) {
		d.known = type.kind != TYPES_DATE || micros % DAY == 0;
		d.number = type.kind == TYPES_DATE ? micros / DAY : micros;
	}
	return d;
}

static bool is_in_range(struct types_type type, __int128 number)
{
	__int128 limit = 1;
	switch (type.kind) {
	case TYPES_TINYINT:
		return number == (int8_t)number;
	case TYPES_SMALLINT:
		return number == (int16_t)number;
	case TYPES_INT:
		return number == (int32_t)number;
	case TYPES_BIGINT:
		return number == (int64_t)number;
	case TYPES_DECIMAL:
		for (int i = 0; i < type.precision; i++)
			limit *= 10;
		return -limit < number && number < limit;
	default:
		return true;
	}
}

struct datum datum_parse(struct types_type type, struct str text)
{
	struct datum d = parse_unbounded(type, text);
	d.known = d.known && is_in_range(type, d.number);
	return d;
}

static void print_scaled(unsigned __int128 n, int scale, struct buf *out)
{
	if (n >= 10 || scale > 0)
		print_scaled(n / 10, scale - 1, out);
	(void)buf_addf(out, "%s%d", scale == 1 ? "." : "", (int)(n % 10));
}

static void print_time(__int128 micros, bool day, struct buf *out)
{
	int year, month, date;
	__int128 days = floor_div(micros, DAY);
	int64_t rest = (int64_t)(micros - days * DAY), s = rest / 1000000;
	types_date_of((int32_t)days, &year, &month, &date);
	(void)buf_addf(out, "%04d-%02d-%02d", year, month, date);
	if (!day)
		(void)buf_addf(out, " %02d:%02d:%02d.%06d", (int)(s / 3600), (int)(s / 60 % 60),
		               (int)(s % 60), (int)(rest % 1000000));
}

void datum_print(struct types_type type, struct datum d, struct buf *out)
{
	if (type.kind == TYPES_VARCHAR) {
		(void)buf_add(out, d.text.p, d.text.len);
	} else if (type.kind == TYPES_BOOLEAN) {
		(void)buf_adds(out, d.number ? "true" : "false");
	} else if (types_is_time(type)) {
		print_time(type.kind == TYPES_DATE ? d.number * DAY : d.number,
		           type.kind == TYPES_DATE, out);
	} else {
		(void)buf_adds(out, d.number < 0 ? "-" : "");
		print_scaled(d.number < 0 ? -(unsigned __int128)d.number
		                          : (unsigned __int128)d.number,
		             type.scale, out);
	}
}

bool datum_print_exactly(struct types_type type, struct datum d, struct buf *out)
{
	datum_print(type, d, out);
	/* A truncated partition value may have more digits than its type. */
	const struct datum read = parse_unbounded(type, buf_str(out));
	return read.known && datum_compare(read, d) == 0 && strlen(buf_cstr(out)) == out->len;
}

/* By the length: a column that became a long has older bounds of four bytes. */
struct datum datum_decode(struct types_type type, struct str bytes)
{
	bool decimal = type.kind == TYPES_DECIMAL;
	if (type.kind == TYPES_VARCHAR)
		return (struct datum){ .text = bytes, .known = bytes.p };
	if (!is_ordered(type) || !bytes.len || bytes.len > (decimal ? 16 : 8) ||
	    (type.kind == TYPES_DATETIME && bytes.len < 8 /* it was a date */))
		return (struct datum){ .known = false };
	return (struct datum){ .number = bytes_signed(bytes, decimal), .known = true };
}

void datum_encode(struct types_type type, struct datum d, struct buf *out)
{
	size_t n = 1;
	if (type.kind == TYPES_VARCHAR) {
		(void)buf_add(out, d.text.p, d.text.len);
	} else if (type.kind == TYPES_DECIMAL) {
		while ((d.number < 0 ? ~d.number : d.number) >> (8 * n - 1))
			n++;
		bytes_add_big_endian(out, d.number, n);
	} else {
		n = type.kind == TYPES_BIGINT || type.kind == TYPES_DATETIME ? 8 : 4;
		(void)buf_addle(out, (uint64_t)d.number, type.kind == TYPES_BOOLEAN ? 1 : n);
	}
}

/* A digit takes log2(10) bits, and the sign one. */
size_t datum_decimal_bytes(int precision)
{
	return ((size_t)precision * 3322 / 1000 + 1) / 8 + 1;
}

int datum_compare(struct datum a, struct datum b)
{
	size_t n = a.text.len < b.text.len ? a.text.len : b.text.len;
	int order =
		n ? memcmp(a.text.p, b.text.p, n) : (a.number > b.number) - (a.number < b.number);
	return order ? order : (a.text.len > n) - (b.text.len > n);
}

static bool takes(const struct datum_transform *t)
{
	switch (t->kind) {
	case DATUM_IDENTITY:
		return is_ordered(t->from);
	case DATUM_HOUR:
		return t->from.kind == TYPES_DATETIME;
	case DATUM_BUCKET:
		return t->n && is_ordered(t->from) && t->from.kind != TYPES_BOOLEAN;
	case DATUM_TRUNCATE:
		return t->n && (types_is_exact(t->from) || t->from.kind == TYPES_VARCHAR);
	default:
		return t->kind == DATUM_VOID || types_is_time(t->from);
	}
}

struct datum_transform datum_transform_of(struct str name, struct types_type from)
{
	static const char *const names[] = { "identity", "year",   "month",    "day",
		                             "hour",     "bucket", "truncate", "void" };
	struct datum_transform t = { .from = from, .to = from };
	struct str word = { "", 0 }, n;
	(void)str_split(&name, '[', &word);
	while (t.kind < DATUM_UNKNOWN && !str_caseeqs(word, names[t.kind]))
		t.kind++;
	if (str_split(&name, ']', &n) && (str_to_i64(n, &t.n) < 0 || t.n < 0 || t.n > INT32_MAX))
		t.n = 0;
	if (t.kind >= DATUM_YEAR && t.kind <= DATUM_BUCKET)
		t.to = types_of(t.kind == DATUM_DAY ? TYPES_DATE : TYPES_INT);
	if (!takes(&t))
		t.kind = DATUM_UNKNOWN;
	return t;
}

static int64_t bucket(const struct datum_transform *t, struct datum d)
{
	_cleanup_buf_ struct buf bytes = BUF_INIT(16);
	if (t->from.kind != TYPES_VARCHAR) {
		datum_encode(t->from.kind == TYPES_DECIMAL ? t->from : types_of(TYPES_BIGINT), d,
		             &bytes);
		d.text = buf_str(&bytes);
	}
	return (types_murmur(d.text, 0) & INT32_MAX) % t->n;
}

static struct datum truncated(struct datum d, int64_t width)
{
	size_t len = 0;
	d.known = !__builtin_mul_overflow(floor_div(d.number, width), width, &d.number);
	while (len < d.text.len && ((d.text.p[len] & 0xc0) == 0x80 || width-- > 0))
		len++;
	d.text.len = len;
	return d;
}

struct datum datum_transformed(const struct datum_transform *t, struct datum d)
{
	int year, month, day;
	if (!d.known || t->kind >= DATUM_VOID)
		return (struct datum){ .known = false };
	if (t->kind == DATUM_IDENTITY || t->kind == DATUM_TRUNCATE)
		return t->kind == DATUM_IDENTITY ? d : truncated(d, t->n);
	if (t->kind == DATUM_BUCKET)
		return (struct datum){ .number = bucket(t, d), .known = true };
	if (t->from.kind == TYPES_DATETIME)
		d.number = floor_div(d.number, t->kind == DATUM_HOUR ? HOUR : DAY);
	if (t->kind >= DATUM_DAY)
		return d;
	types_date_of((int32_t)d.number, &year, &month, &day);
	d.number = t->kind == DATUM_YEAR ? year - 1970 : (year - 1970) * 12 + month - 1;
	return d;
}
