/* java.util.Formatter in the locale en_US. It rounds the shortest decimal form of a DOUBLE, so 2.675 becomes 2.68. */
#include <ctype.h>

#include "engine/common/types/decimal256.h"
#include "engine/common/types/java_text.h"
#include "engine/common/types/java_time.h"
#include "engine/common/types/text.h"
#include "lib/base/mem.h"

enum { WIDTH_MAX = 1 << 20, DEFAULT_PLACES = 6, FLAGS = 128, GROUP = 3 };

/* %[index$][flags][width][.precision]conversion */
struct specifier {
	int index, width, precision; /* -1: absent */
	bool flags[FLAGS];
	char conversion, of_time;
};

static char take_char(struct str *s)
{
	if (!s->len)
		return '\0';
	s->len--;
	return *s->p++;
}

static int take_number(struct str *s)
{
	int n = -1;
	while (s->len && isdigit((unsigned char)*s->p) && n < WIDTH_MAX)
		n = (n < 0 ? 0 : n * 10) + (take_char(s) - '0');
	return n;
}

static struct specifier take_specifier(struct str *s)
{
	struct str after = *s;
	struct specifier f = { .index = take_number(&after), .precision = -1 };
	if (take_char(&after) == '$')
		*s = after;
	else
		f.index = -1;
	while (s->len && *s->p && strchr("-#+ 0,(<", *s->p))
		f.flags[(int)take_char(s)] = true;
	f.width = take_number(s);
	if (str_starts(*s, ".") && take_char(s))
		f.precision = take_number(s);
	do /* as in C's %ld */
		f.conversion = take_char(s);
	while (f.conversion == 'l');
	if (tolower((unsigned char)f.conversion) == 't')
		f.of_time = take_char(s);
	return f;
}

static void repeat(struct buf *out, char c, int64_t n)
{
	for (; n > 0 && !out->overflow; n--)
		(void)buf_addc(out, c);
}

/* == numbers ================================================================================================= */
/* The value is 0.DIGITS times ten to the power of `point`. */
struct number {
	struct types_big digits;
	int point;
};

static bool number_of(struct str text, struct number *ret)
{
	if (!types_big_parse(text, &ret->digits))
		return false;
	ret->point = ret->digits.n ? ret->digits.n - ret->digits.scale : 1;
	ret->digits.negative = *text.p == '-';
	return true;
}

static char digit_at(const struct number *v, int at)
{
	return (char)(at >= 0 && at < v->digits.n ? v->digits.digits[at] : '0');
}

static void keep_digits(struct number *v, int n)
{
	struct types_big *d = &v->digits;
	if (n >= d->n)
		return;
	const bool up = digit_at(v, n) >= '5';
	d->n = n < 0 ? 0 : n;
	while (up && d->n && d->digits[d->n - 1] == '9')
		d->n--;
	if (up && d->n) {
		d->digits[d->n - 1]++;
	} else if (up) {
		d->digits[d->n++] = '1';
		v->point++;
	}
}

static void add_fixed(struct number v, int places, bool grouped, struct buf *out)
{
	keep_digits(&v, v.point + places);
	(void)buf_adds(out, v.point > 0 ? "" : "0");
	for (int i = 0; i < v.point && !out->overflow; i++) {
		if (i && grouped && (v.point - i) % GROUP == 0)
			(void)buf_addc(out, ',');
		(void)buf_addc(out, digit_at(&v, i));
	}
	(void)buf_adds(out, places ? "." : "");
	for (int i = 0; i < places && !out->overflow; i++)
		(void)buf_addc(out, digit_at(&v, v.point + i));
}

/* Returns the exponent. */
static int add_mantissa(struct number v, int places, struct buf *out)
{
	keep_digits(&v, places + 1);
	const int exponent = v.point - 1;
	v.point = 1;
	add_fixed(v, places, false, out);
	return exponent;
}

static void add_magnitude(const struct specifier *f, struct number v, struct buf *out)
{
	enum { LEAST_PLAIN_POINT = -3 };
	const int conversion = tolower((unsigned char)f->conversion);
	int places = f->precision < 0 ? DEFAULT_PLACES : f->precision;
	if (conversion == 'g') {
		const int digits = places ? places : 1;
		keep_digits(&v, digits);
		places = digits - 1;
		if (v.point >= LEAST_PLAIN_POINT && v.point <= digits) {
			add_fixed(v, digits - v.point, f->flags[','], out);
			return;
		}
	}
	if (conversion == 'e' || conversion == 'g') {
		const int exponent = add_mantissa(v, places, out);
		(void)buf_addf(out, "e%+03d", exponent);
	} else {
		add_fixed(v, conversion == 'f' ? places : 0, f->flags[','], out);
	}
}

static void add_signed(const struct specifier *f, bool negative, struct str digits, struct buf *out)
{
	const bool parentheses = negative && f->flags['('];
	(void)buf_adds(out, parentheses     ? "("
	                    : negative      ? "-"
	                    : f->flags['+'] ? "+"
	                    : f->flags[' '] ? " "
	                                    : "");
	if (f->flags['0'] && digits.len && isxdigit((unsigned char)*digits.p))
		repeat(out, '0', f->width - (int64_t)(out->len + digits.len + parentheses));
	(void)buf_addf(out, "%.*s%s", STR_ARG(digits), parentheses ? ")" : "");
}

/* DuckDB writes nan, inf and -inf. */
static const char *name_of_non_finite(struct str text)
{
	return str_ends(text, "nan") ? "NaN" : str_ends(text, "inf") ? "Infinity" : NULL;
}

static bool add_number(const struct specifier *f, struct str text, struct buf *out)
{
	_cleanup_buf_ struct buf digits = BUF_INIT(out->max);
	struct number v;
	if (name_of_non_finite(text))
		(void)buf_adds(&digits, name_of_non_finite(text));
	else if (number_of(text, &v))
		add_magnitude(f, v, &digits);
	else
		return false;
	add_signed(f, str_starts(text, "-") && !str_ends(text, "nan"), buf_str(&digits), out);
	out->overflow |= digits.overflow;
	return true;
}

static bool add_unsigned(const struct specifier *f, struct str text, struct buf *out)
{
	_cleanup_buf_ struct buf digits = BUF_INIT(TYPES_BIG_TEXT);
	const bool octal = f->conversion == 'o';
	int64_t n = 0;
	if (str_to_i64(text, &n) < 0)
		return false;
	(void)buf_adds(out, !f->flags['#'] ? "" : octal ? "0" : "0x");
	(void)buf_addf(&digits, octal ? "%llo" : "%llx", (unsigned long long)n);
	add_signed(f, false, buf_str(&digits), out);
	return true;
}

/* Appends the number as Double.toString() writes it. */
static void add_double(struct str text, struct buf *out)
{
	enum { LEAST_PLAIN_POINT = -2, MOST_PLAIN_POINT = 7 };
	struct number v;
	(void)buf_adds(out, str_starts(text, "-") && !str_ends(text, "nan") ? "-" : "");
	if (!number_of(text, &v)) {
		(void)buf_adds(out, str_of(name_of_non_finite(text)).p);
		return;
	}
	while (v.digits.n && v.digits.digits[v.digits.n - 1] == '0')
		v.digits.n--;
	if (v.point >= LEAST_PLAIN_POINT && v.point <= MOST_PLAIN_POINT) {
		add_fixed(v, v.digits.n > v.point ? v.digits.n - v.point : 1, false, out);
		return;
	}
	const int exponent = add_mantissa(v, v.digits.n > 1 ? v.digits.n - 1 : 1, out);
	(void)buf_addf(out, "E%d", exponent);
}

/* == others ================================================================================================== */
static bool add_time(char letter, struct str text, struct buf *out)
{
	static const char *const patterns[FLAGS] = {
		['H'] = "HH",       ['I'] = "hh",       ['k'] = "H",          ['l'] = "h",
		['M'] = "mm",       ['S'] = "ss",       ['L'] = "SSS",        ['B'] = "MMMM",
		['b'] = "MMM",      ['h'] = "MMM",      ['A'] = "EEEE",       ['a'] = "EEE",
		['C'] = "CC",       ['Y'] = "yyyy",     ['y'] = "yy",         ['j'] = "DDD",
		['m'] = "MM",       ['d'] = "dd",       ['e'] = "d",          ['R'] = "HH:mm",
		['T'] = "HH:mm:ss", ['D'] = "MM/dd/yy", ['F'] = "yyyy-MM-dd", ['r'] = "hh:mm:ss a",
	};
	struct types_java_time t;
	const char *pattern = (unsigned char)letter < FLAGS ? patterns[(int)letter] : NULL;
	return pattern && types_java_parse_sql(text, true, &t) &&
	       types_java_print_joda(t.local, str_of(pattern), out);
}

/* LocalDateTime.toString() omits zero seconds, and prints a fraction in groups of three digits. */
static void add_iso_time(struct str text, struct buf *out)
{
	const char *space = memchr(text.p, ' ', text.len), *point = memchr(text.p, '.', text.len);
	const size_t start = out->len;
	text.len -= space && !point && str_ends(text, ":00") ? strlen(":00") : 0;
	if (buf_add(out, text.p, text.len) == 0 && space && space < text.p + text.len)
		out->p[start + (size_t)(space - text.p)] = 'T';
	if (point)
		repeat(out, '0', (GROUP - (text.p + text.len - point - 1) % GROUP) % GROUP);
}

static void add_string(char tag, struct str text, struct buf *out)
{
	if (tag == TYPES_JAVA_DOUBLE)
		add_double(text, out);
	else if (tag == TYPES_JAVA_TIME)
		add_iso_time(text, out);
	else
		(void)buf_add(out, text.p, text.len);
}

static bool add_ascii(struct str code, struct buf *out)
{
	uint64_t n = 0;
	return str_to_u64(code, &n) == 0 && n <= INT8_MAX && buf_addc(out, (char)n) == 0;
}

/* Appends the text of an argument, without padding. Like C's printf, it also accepts a BOOLEAN for %d and an integer for %c. */
static bool convert(const struct specifier *f, struct str argument, struct buf *out)
{
	const char tag = take_char(&argument);
	const int conversion = tolower((unsigned char)f->conversion);
	if (conversion == 'b')
		(void)buf_adds(out,
		               !tag || (tag == TYPES_JAVA_BOOLEAN && str_eqs(argument, "false"))
		                       ? "false"
		                       : "true");
	else if (!tag)
		(void)buf_adds(out, "null");
	else if (conversion == 's')
		add_string(tag, argument, out);
	else if (conversion == 't')
		return tag == TYPES_JAVA_TIME && add_time(f->of_time, argument, out);
	else if (conversion == 'c')
		return tag == TYPES_JAVA_INTEGER && add_ascii(argument, out);
	else if (conversion == 'd' && tag == TYPES_JAVA_BOOLEAN)
		return add_number(f, str_of(str_eqs(argument, "true") ? "1" : "0"), out);
	else if (conversion == 'x' || conversion == 'o')
		return tag == TYPES_JAVA_INTEGER && add_unsigned(f, argument, out);
	else if (conversion == 'd' || conversion == 'i' || conversion == 'u')
		return tag == TYPES_JAVA_INTEGER && add_number(f, argument, out);
	else
		return conversion && strchr("efg", conversion) &&
		       (tag == TYPES_JAVA_DECIMAL || tag == TYPES_JAVA_DOUBLE) &&
		       add_number(f, argument, out);
	return true;
}

/* Converts ASCII and Latin-1 letters to upper case. */
static void to_upper(struct buf *b)
{
	enum { LATIN = 0xc3, FIRST = 0xa0, DIVIDE = 0xb7, LAST = 0xbe, CASE_BIT = 0x20 };
	unsigned char *p = (unsigned char *)b->p;
	for (size_t i = 0; i < b->len; i++)
		if (islower(p[i]) ||
		    (i && p[i - 1] == LATIN && p[i] >= FIRST && p[i] <= LAST && p[i] != DIVIDE))
			p[i] ^= CASE_BIT;
}

static bool add_argument(const struct specifier *f, struct str argument, struct buf *out)
{
	enum { UTF8_MASK = 0xc0, UTF8_CONTINUATION = 0x80 };
	_cleanup_buf_ struct buf converted = BUF_INIT(out->max);
	if (!convert(f, argument, &converted))
		return false;
	if (isupper((unsigned char)f->conversion))
		to_upper(&converted);
	struct str text = buf_str(&converted);
	if (f->precision >= 0 && (!argument.len || strchr("sSbB", f->conversion)))
		text = types_substring(text, 1, f->precision);
	int64_t padding = f->width;
	for (size_t i = 0; i < text.len; i++)
		padding -= (text.p[i] & UTF8_MASK) != UTF8_CONTINUATION;
	repeat(out, ' ', f->flags['-'] ? 0 : padding);
	(void)buf_add(out, text.p, text.len);
	repeat(out, ' ', f->flags['-'] ? padding : 0);
	out->overflow |= converted.overflow;
	return true;
}

bool types_java_format(struct str format, const struct str *arguments, size_t n, struct buf *out)
{
	for (size_t next = 0, at = n; format.len && !out->overflow;) {
		const char c = take_char(&format);
		if (c != '%') {
			(void)buf_addc(out, c);
			continue;
		}
		const struct specifier f = take_specifier(&format);
		if (f.conversion == '%' || f.conversion == 'n') {
			(void)buf_addc(out, f.conversion == 'n' ? '\n' : '%');
			continue;
		}
		at = f.flags['<'] ? at : f.index > 0 ? (size_t)f.index - 1 : next++;
		if (at >= n || !add_argument(&f, arguments[at], out))
			return false;
	}
	return true;
}
