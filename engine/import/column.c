/* Each value rules out readings of its column. The reading that remains determines the type. */
#include <float.h>

#include "engine/import/import_priv.h"

enum {
	NARROW_DIGITS = 18,
	WIDE_DIGITS = 38,
	DOUBLE_DIGITS = 17,
	AMOUNT_SCALE_MAX = 10,
	EXAMPLE_MAX = 40,
	SURELY_TEXT = 100, /* values; after so many, the column is no longer parsed */
};

static void remember(char **example, struct str text, const struct import_place *at)
{
	text = import_clip(text, EXAMPLE_MAX);
	if (!*example)
		*example = xasprintf("'%.*s' (%s, %s %lld)", STR_ARG(text), at->file, at->unit,
		                     (long long)at->number);
}

static void widen(struct import_shape *to, const struct import_shape *by)
{
	to->digits = MAX(to->digits, by->digits);
	to->bits = MAX(to->bits, by->bits);
	to->scale = MAX(to->scale, by->scale);
	to->significant = MAX(to->significant, by->significant);
	to->currencies |= by->currencies;
	to->exponent |= by->exponent;
	to->lakh |= by->lakh;
	to->time |= by->time;
	to->percent |= by->percent;
	to->plain |= by->plain;
}

static int bits_of(const struct import_value *v)
{
	const char *point = memchr(v->text, '.', v->len);
	int64_t n = 0;
	if (str_to_i64((struct str){ v->text, point ? (size_t)(point - v->text) : v->len }, &n) < 0)
		return v->shape.digits > NARROW_DIGITS ? 128 : 0;
	return 64 - __builtin_clrsbll(n);
}

/* Whether the nearest FLOAT or DOUBLE has the same digits. */
static bool survives(const struct import_value *v, int safe_digits)
{
	char back[2 * IMPORT_VALUE_MAX];
	double n = 0;
	size_t len = v->len;
	int scale = v->shape.scale;
	if (v->shape.exponent || v->shape.significant <= safe_digits ||
	    str_to_double((struct str){ v->text, len }, &n) < 0)
		return true;
	for (; scale > 1 && v->text[len - 1] == '0'; len--)
		scale--;
	(void)snprintf(back, sizeof(back), "%.*f", scale,
	               safe_digits == FLT_DIG ? (double)(float)n : n);
	return str_eqs((struct str){ v->text, len }, back);
}

static bool is_changed_by_type(const struct import_column *c, const struct import_value *v,
                               unsigned reading)
{
	const size_t day = strlen("2025-01-31");
	size_t kept = v->len;
	if (reading & READ_NUMBER && c->safe_digits)
		return !survives(v, c->safe_digits);
	if (reading & READ_DATE && c->stored_without_time)
		kept = day;
	else if (reading & READ_NUMBER && c->stored_scale >= 0 && !v->shape.exponent)
		kept -= (size_t)MAX(0, v->shape.scale - c->stored_scale);
	for (; kept < v->len && strchr("0:. ", v->text[kept]); kept++)
		continue;
	return kept < v->len && v->text[kept] >= '1' && v->text[kept] <= '9';
}

static bool several(uint64_t bits)
{
	return bits & (bits - 1);
}

static unsigned date_mark(struct str text)
{
	size_t n = import_leading_digits(text);
	static const uint8_t marks[256] = { ['.'] = 1, ['/'] = 2, ['-'] = 4 };
	return n < text.len ? marks[(uint8_t)text.p[n]] : 0;
}

/* 3.4.26 unless the year is known to be first, and 030426 if it is known not to be. */
static bool is_short_date(struct str text, unsigned allowed)
{
	size_t n = import_leading_digits(text);
	unsigned orders = allowed & READ_DATE;
	if (n == strlen("ddmmyy"))
		return orders && !(orders & READ_YMD);
	return n && n <= 2 && date_mark(text) && orders != READ_YMD;
}

static bool needs_decimal_comma(struct str text, unsigned allowed)
{
	struct import_value v;
	return (memchr(text.p, ',', text.len) || memchr(text.p, '.', text.len)) &&
	       allowed & READ_COMMA && import_parse(text, READ_COMMA, &v) &&
	       !(allowed & READ_POINT && import_parse(text, READ_POINT, &v));
}

static bool has_leading_zero(struct str text)
{
	const size_t sign = text.len && (*text.p == '+' || *text.p == '-');
	return text.len > sign + 1 && text.p[sign] == '0' &&
	       (unsigned)(text.p[sign + 1] - '0') < 10;
}

/* Leading zeros belong to the account 01000.10, but not to the amount 05.20. */
static bool parse_for(const struct import_column *c, struct str text, unsigned reading,
                      struct import_value *ret)
{
	if (reading & READ_NUMBER && has_leading_zero(text)) {
		if (c->named.code)
			return false;
		if (import_leading_digits(text) < text.len && c->named.amount)
			while (*text.p == '0' && has_leading_zero(text))
				text = (struct str){ text.p + 1, text.len - 1 };
	}
	return import_parse(text, reading, ret);
}

/* 1 200 Kč or 300 CR, but not the account 1200 Bank. */
static bool has_money_unit(struct str text)
{
	const char *first = text.p, *end = text.p + text.len, *last = end;
	while (first < end && (unsigned)(*first - '0') >= 10)
		first++;
	while (last > first && (unsigned)(last[-1] - '0') >= 10)
		last--;
	if (first == last)
		return false;
	const struct str before = import_trim((struct str){ text.p, (size_t)(first - text.p) });
	const struct str after = import_trim((struct str){ last, (size_t)(end - last) });
	return import_name_is_currency(before) || import_name_is_currency(after) ||
	       import_is_one_of(after, IMPORT_WORDS("cr", "dr"));
}

static bool is_amount_by_name(const struct import_column *c, struct str text)
{
	enum { ACCOUNT_DIGITS = 7 };
	const size_t digits = import_leading_digits(text);
	const bool ends_with_digit = (unsigned)(text.p[text.len - 1] - '0') < 10;
	const bool padded = ends_with_digit && has_leading_zero(text) &&
	                    (digits > ACCOUNT_DIGITS || digits + strlen(".00") == text.len);
	return ((padded || has_money_unit(text)) && c->named.additive) ||
	       ((digits || ends_with_digit) && c->named.amount);
}

/* 10.2026 or 2026.10 */
static bool observe_period(struct import_column *c, struct str text)
{
	struct str first;
	uint64_t a = 0, b = 0;
	if (!str_split(&text, '.', &first) || str_to_u64(first, &a) < 0 || str_to_u64(text, &b) < 0)
		return false;
	c->januaries |= (uint64_t)str_eqs(text, "1") << a % 64;
	c->octobers |= (uint64_t)str_eqs(text, "10") << a % 64;
	return MIN(a, b) >= 1 && MIN(a, b) <= 16 && MAX(a, b) >= 1990 && MAX(a, b) < 2100;
}

bool import_has_codes(const struct import_column *c)
{
	return c->readings & READ_POINT && !c->named.amount && !c->named.additive &&
	       (c->named.identifier || c->periods == c->typed);
}

/* Evidence for what the values mean, whatever type they get. */
static void observe_meaning(struct import_column *c, struct str text, bool number,
                            const struct import_place *at)
{
	struct import_value v;
	if (number && c->compact == c->typed)
		c->compact += import_parse_compact_date(text, &v);
	c->periods += number && c->periods == c->typed && observe_period(c, text);
	if (number && text.p[text.len - 1] == '0' && memchr(text.p, '.', text.len - 1) &&
	    text.p[text.len - 2] != '.')
		remember(&c->padded, text, at);
	const bool named = !number && is_amount_by_name(c, text);
	if ((!named && import_leading_digits(text) == text.len) ||
	    (c->readings && c->amounts + c->words > (int64_t)2 * SURELY_TEXT))
		return;
	if (!named && !import_is_amount(text)) {
		c->words += !number;
		return;
	}
	c->amounts++;
	remember(&c->amount, text, at);
	if (c->unlike_list || str_to_double(text, &(double){ 0 }) >= 0)
		return;
	remember(&c->formatted, text, at);
	for (size_t i = 0; i < text.len; i++)
		c->unlike_list |= !strchr(i ? "0123456789," : "0123456789-", text.p[i]);
}

void import_column_observe(struct import_column *c, struct import_cell cell,
                           const struct import_place *at)
{
	c->longest = MAX(c->longest, cell.text.len);
	c->markers += (cell.readings & READ_MARKER) != 0;
	if (!cell.text.p || c->untyped > SURELY_TEXT)
		return;
	struct str text = import_trim(cell.text);
	if (import_is_missing(text)) {
		c->missing++;
		return;
	}
	struct import_value first = { .len = 0 }, v;
	unsigned fits = cell.readings & READ_JSON;
	unsigned tried = cell.readings & (c->readings ? c->readings : READ_SCALAR);
	for (unsigned reading = 1; reading & READ_SCALAR; reading <<= 1) {
		if (!(tried & reading) || !parse_for(c, text, reading, &v))
			continue;
		if (v.shape.lakh && cell.readings & READ_COMMA) {
			c->lakh |= c->readings != 0;
			continue;
		}
		v.shape.bits = c->stored_as_number && reading & READ_NUMBER ? bits_of(&v) : 0;
		widen(reading == READ_COMMA ? &c->comma_shape : &c->shape, &v.shape);
		c->scales |= v.shape.scale ? 1ULL << v.shape.scale : 0;
		if (is_changed_by_type(c, &v, reading))
			remember(reading == READ_COMMA ? &c->comma_rounded : &c->rounded, text, at);
		if (reading & READ_DATE && memcmp(text.p, v.text, MIN(text.len, 4)) != 0) {
			c->local_dates = true;
			c->date_marks |= date_mark(text);
		}
		if (!fits)
			first = v;
		else if (v.len != first.len || memcmp(v.text, first.text, v.len) != 0)
			remember(&c->ambiguous, text, at);
		fits |= reading;
	}
	observe_meaning(c, text, fits & READ_NUMBER, at);
	if (c->stored_as_date && !(fits & READ_DATE) && is_short_date(text, cell.readings))
		remember(&c->short_date, text, at);
	if (c->stored_as_number && !c->decimal_comma && !(fits & READ_POINT))
		c->decimal_comma = needs_decimal_comma(text, cell.readings);
	if (c->readings && (several(c->shape.currencies | c->comma_shape.currencies) ||
	                    ((c->shape.percent || c->comma_shape.percent) &&
	                     (c->shape.plain || c->comma_shape.plain))))
		fits = 0;
	if (c->readings && !(c->readings &= fits))
		remember(&c->outlier, text, at);
	c->dates += (fits & READ_DATE) != 0;
	++*(fits ? &c->typed : &c->untyped);
}

static char *number_type(struct import_column *c)
{
	struct import_shape *s = &c->shape;
	c->digits = s->digits;
	/* A printed binary number has about 16 digits, and no fixed number of places. */
	const bool binary = s->significant >= DBL_DIG - 1 && (several(c->scales) || c->typed == 1);
	if (s->exponent || (s->significant <= DOUBLE_DIGITS && s->scale > AMOUNT_SCALE_MAX &&
	                    (binary || c->safe_digits || s->scale > NARROW_DIGITS))) {
		c->type = IMPORT_DOUBLE;
		return xstrdup("DOUBLE");
	}
	if (s->digits + s->scale > WIDE_DIGITS)
		return NULL; /* only a string keeps all digits */
	int precision = s->digits + s->scale <= NARROW_DIGITS && s->scale <= AMOUNT_SCALE_MAX
	                        ? NARROW_DIGITS
	                        : WIDE_DIGITS;
	s->digits = MAX(s->digits, (c->safe_digits ? c->safe_digits : precision) - s->scale);
	c->type = IMPORT_EXACT;
	return s->scale || s->currencies || precision == WIDE_DIGITS
	               ? xasprintf("DECIMAL(%d, %d)", precision, s->scale)
	               : xstrdup("BIGINT");
}

bool import_has_text_amounts(const struct import_column *c)
{
	/* Cents outweigh a name that only ends like that of a code. */
	const bool cents =
		c->formatted && !c->untyped && c->scales == 1U << 2 && !c->named.identifier;
	return c->type == IMPORT_STRING && !c->verbatim && c->amounts > c->words &&
	       (cents || !c->named.code);
}

int import_column_decide(struct import_column *c, unsigned preferred, struct err *err)
{
	c->type =
		c->typed || c->untyped || c->missing || !c->readings ? IMPORT_STRING : IMPORT_EMPTY;
	/* As numbers, the periods 2026.1 and 2026.10 would be one. */
	if (c->padded && import_has_codes(c) && !c->declared &&
	    (c->named.identifier || c->named.period || c->januaries & c->octobers) &&
	    (c->has_stored_type ? c->stored_scale == 1 : several(c->scales))) {
		c->outlier = TAKE_PTR(c->padded);
		c->readings = 0;
		c->amounts = 0;
	}
	if (c->readings & preferred)
		c->readings &= preferred;
	int rc = 0;
	if (several(c->readings) && c->ambiguous) {
		rc = err_set(err, -EINVAL, "column '%s': %s is ambiguous; specify %s", c->name,
		             c->ambiguous,
		             c->readings & READ_NUMBER ? "--decimal point or --decimal comma"
		                                       : "--date-order dmy, mdy or ymd");
		c->readings &= -c->readings;
	}
	unsigned reading = c->typed ? c->readings & -c->readings : 0;
	c->readings = reading ? c->readings : 0;
	if (reading == READ_COMMA) {
		c->shape = c->comma_shape;
		free(c->rounded);
		c->rounded = TAKE_PTR(c->comma_rounded);
	}
	c->compact_dates = reading & READ_NUMBER && c->compact == c->typed;
	const bool date =
		c->compact_dates && (c->has_stored_type ? c->stored_as_date : c->named.date);
	if (reading & READ_NUMBER && !date) {
		c->sql_type = number_type(c);
	} else if (date || reading & READ_DATE) {
		c->type = IMPORT_DATE;
		c->sql_type = xstrdup(c->shape.time ? "DATETIME" : "DATE");
	} else if (reading) {
		c->type = reading == READ_JSON ? IMPORT_JSON : IMPORT_BOOLEAN;
		c->sql_type = xstrdup(reading == READ_JSON ? "JSON" : "BOOLEAN");
	}
	if (c->declared || !c->sql_type) {
		const char *text = c->longest > IMPORT_STRING_MAX ? "VARCHAR(1048576)" : "STRING";
		free(c->sql_type);
		c->sql_type = xstrdup(c->declared ? c->declared : text);
	}
	c->omitted = !c->declared && c->unnamed && c->type == IMPORT_EMPTY;
	return rc;
}

static char *write_string(struct str s, char *out)
{
	static const bool special[256] = { [IMPORT_SEPARATOR] = true,
		                           [IMPORT_ESCAPE] = true,
		                           ['"'] = true,
		                           ['\\'] = true,
		                           ['\n'] = true,
		                           ['\r'] = true };
	size_t plain = 0;
	while (plain < s.len && !special[(uint8_t)s.p[plain]])
		plain++;
	if (plain && plain == s.len)
		return mempcpy(out, s.p, s.len);
	*out++ = '"';
	for (size_t i = 0; i < s.len; *out++ = s.p[i++])
		if (special[(uint8_t)s.p[i]])
			*out++ = IMPORT_ESCAPE;
	*out++ = '"';
	return out;
}

/* Fast paths for values that are canonical already. Each checks terminated text in place, and returns the value's end or NULL. */
static inline char *skip_digits(char *p)
{
	while ((unsigned)(*p - '0') < 10)
		p++;
	return p;
}

static inline char *plain_number(const struct import_column *c, char *p, char separator)
{
	char *start = p + (*p == '-'), *point = skip_digits(start);
	if (point == start || c->shape.percent || point - start > c->shape.digits ||
	    (*start == '0' && point > start + 1))
		return NULL;
	if (*point == separator || *point != (c->readings == READ_COMMA ? ',' : '.'))
		return point;
	*point++ = '.';
	p = skip_digits(point);
	return p > point && p - point <= c->shape.scale ? p : NULL;
}

static inline char *plain_date(const struct import_column *c, char *p)
{
	static const char low[] = "1000-00-00 00:00:00", high[] = "9999-19-39 29:59:59";
	static const uint8_t days[20] = { 0, 31, 28, 31, 30, 31, 30, 31, 31, 30, 31, 30, 31 };
	size_t len = c->shape.time ? sizeof(low) - 1 : 10;
	for (size_t i = 0; i < len; i++)
		if (p[i] < low[i] || p[i] > high[i])
			return NULL;
	int month = (p[5] - '0') * 10 + p[6] - '0', day = (p[8] - '0') * 10 + p[9] - '0';
	return day && day <= days[month] && (!c->shape.time || memcmp(p + 11, "24", 2) < 0)
	               ? p + len
	               : NULL;
}

static inline char *plain_value(const struct import_column *c, char *p, char separator)
{
	return c->type == IMPORT_EXACT  ? plain_number(c, p, separator)
	       : c->type == IMPORT_DATE ? plain_date(c, p)
	                                : NULL;
}

bool import_columns_copy(const struct import_column *c, size_t n, char separator, struct str record,
                         char *out, struct str *fields)
{
	const char stops[] = { separator, IMPORT_SEPARATOR, IMPORT_ESCAPE, '"', '\\', '\r', 0 };
	char *last = mempcpy(out, record.p, record.len);
	*last = separator;
	last[1] = 0;
	for (; n; n--, c++) {
		char *end = c->type == IMPORT_STRING && c->longest ? out + strcspn(out, stops)
		                                                   : plain_value(c, out, separator);
		if (!end || end == out || *end != separator ||
		    import_is_marker((struct str){ out, (size_t)(end - out) }))
			return false;
		*fields++ = (struct str){ out, (size_t)(end - out) };
		*end = IMPORT_SEPARATOR;
		out = end + 1;
	}
	*last = '\n';
	return out == last + 1;
}

static bool fits(const struct import_column *c, const struct import_shape *s)
{
	if (s->currencies & ~c->shape.currencies || s->time > c->shape.time ||
	    s->lakh > c->shape.lakh || s->percent > c->shape.percent ||
	    (s->plain && c->shape.percent))
		return false;
	return c->type == IMPORT_DOUBLE
	               ? c->shape.exponent || s->significant <= DOUBLE_DIGITS
	               : !s->exponent && s->digits <= c->shape.digits && s->scale <= c->shape.scale;
}

/* The sample may have left several readings open. They must agree on every later value. */
static char *write_parsed(const struct import_column *c, const struct import_cell *cell, char *out)
{
	struct str text = import_trim(cell->text);
	struct import_value v;
	char *end = NULL;
	if (import_is_missing(text))
		return mempcpy(out, "\\N", 2);
	if (c->readings & ~cell->readings)
		return NULL;
	if (c->type == IMPORT_JSON)
		return write_string(text, out);
	if (c->type == IMPORT_DATE && c->compact_dates)
		return import_parse_compact_date(text, &v) ? mempcpy(out, v.text, v.len) : NULL;
	for (unsigned left = c->readings; left; left &= left - 1) {
		if (!parse_for(c, text, left & -left, &v) || !fits(c, &v.shape) ||
		    (end && (end != out + v.len || memcmp(out, v.text, v.len) != 0)))
			return NULL;
		end = mempcpy(out, v.text, v.len);
	}
	return end;
}

char *import_column_write(const struct import_column *c, const struct import_cell *cell, char *out)
{
	struct str s = cell->text;
	if (!s.p || (c->nulls && cell->readings & READ_MARKER))
		return mempcpy(out, "\\N", 2);
	/* The sample did not show how to read it. */
	if (cell->readings & READ_MARKER
	            ? !c->markers
	            : c->type == IMPORT_STRING && !c->longest && import_is_amount(s))
		return NULL;
	if (c->type == IMPORT_STRING)
		return s.len > IMPORT_STRING_MAX && c->longest <= IMPORT_STRING_MAX
		               ? NULL
		               : write_string(s, out);
	if (c->type == IMPORT_EMPTY)
		return NULL;
	char *end = mempcpy(out, s.p, s.len);
	*end = 0;
	return !(c->readings & ~cell->readings) && plain_value(c, out, 0) == end
	               ? end
	               : write_parsed(c, cell, out);
}
