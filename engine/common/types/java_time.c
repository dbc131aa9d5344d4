#include "engine/common/types/java_time.h"

#include <ctype.h>
#include <time.h>

#include "engine/common/types/calendar.h"
#include "engine/common/types/value.h"
#include "lib/base/mem.h"

enum {
	MILLI = 1000,
	SECOND = 1000 * MILLI,
	SIXTY = 60,
	WEEK = 7,
	HALF_DAY = 12,
	CENTURY = 100,
	ISO_WEEKS = 3,       /* the mode of types_week() */
	FRACTION_DIGITS = 6, /* The most digits of a fraction of a second. */
	DIGITS_MAX = 9,      /* The most digits of a field. */
	LETTERS = 128,
	PATTERN_MAX = 4096,
};
#define DAY ((int64_t)86400 * SECOND)

static const char *const MONTHS[] = { "January",  "February", "March",  "April",     "May",
	                              "June",     "July",     "August", "September", "October",
	                              "November", "December", NULL };
static const char *const WEEKDAYS[] = { "Monday", "Tuesday",  "Wednesday", "Thursday",
	                                "Friday", "Saturday", "Sunday",    NULL };
static const char *const HALVES[] = { "AM", "PM", NULL };
static const char *const ERAS[] = { "AD", NULL };

/* == patterns ================================================================================================ */
struct token {
	char letter; /* The pattern letter, or 0 if `text` is a literal. */
	struct str text;
};

struct pattern {
	struct str rest;
	bool quoted;
};

static void skip(struct str *s, size_t n)
{
	s->p += n;
	s->len -= n;
}

static bool take(struct str *s, char c)
{
	const bool found = s->len && *s->p == c;
	skip(s, found);
	return found;
}

static bool next_token(struct pattern *p, struct token *ret)
{
	while (str_starts(p->rest, "'") && !str_starts(p->rest, "''")) {
		skip(&p->rest, 1);
		p->quoted = !p->quoted;
	}
	if (!p->rest.len)
		return false;
	const char c = *p->rest.p;
	*ret = (struct token){ .text = { p->rest.p, 1 } };
	if (!p->quoted && c && strchr("GCYxweEyDMdaKhHkmsSzZ", c))
		ret->letter = c;
	while (ret->letter && ret->text.len < p->rest.len && p->rest.p[ret->text.len] == c)
		ret->text.len++;
	skip(&p->rest, ret->text.len + (c == '\''));
	return true;
}

/* Returns the names of the field's values, or NULL if the field is a number or a zone. */
static const char *const *names_of(struct token t)
{
	return t.letter == 'M' && t.text.len > 2 ? MONTHS
	       : t.letter == 'E'                 ? WEEKDAYS
	       : t.letter == 'a'                 ? HALVES
	       : t.letter == 'G'                 ? ERAS
	                                         : NULL;
}

static bool is_zone(struct token t)
{
	return t.letter == 'z' || t.letter == 'Z';
}

static bool is_year(struct token t)
{
	return t.letter == 'y' || t.letter == 'Y' || t.letter == 'x';
}

static bool starts_with_number(struct pattern p)
{
	struct token t;
	return next_token(&p, &t) && t.letter && !names_of(t) && !is_zone(t);
}

/* Appends Joda's pattern for MySQL's format. Returns false for a specifier that Trino lacks. */
static bool pattern_of_mysql(struct str format, struct buf *out)
{
	static const char *const specifiers[LETTERS] = {
		['a'] = "E",  ['b'] = "MMM", ['c'] = "M",         ['d'] = "d",
		['e'] = "d",  ['H'] = "H",   ['f'] = "SSSSSSSSS", ['h'] = "h",
		['I'] = "h",  ['i'] = "m",   ['j'] = "D",         ['k'] = "H",
		['l'] = "h",  ['M'] = "MMM", ['m'] = "M",         ['p'] = "a",
		['S'] = "s",  ['s'] = "s",   ['r'] = "h:m:s a",   ['T'] = "H:m:s",
		['v'] = "w",  ['W'] = "E",   ['x'] = "xxxx",      ['Y'] = "yyyy",
		['y'] = "yy",
	};
	bool quoted = false;
	for (; format.len; skip(&format, 1)) {
		const bool escaped = take(&format, '%');
		if (!format.len || (escaped && strchr("DUuVwX", *format.p)))
			return false;
		const unsigned char c = (unsigned char)*format.p;
		const char *field = escaped && c < LETTERS ? specifiers[c] : NULL;
		if (c != '\'' && quoted != !field)
			(void)buf_addc(out, '\'');
		quoted = c == '\'' ? quoted : !field;
		if (field || c == '\'')
			(void)buf_adds(out, field ? field : "''");
		else
			(void)buf_addc(out, (char)c);
	}
	return !out->overflow;
}

/* == reading fields ========================================================================================== */
struct reading {
	struct str rest;
	bool mysql;
	bool has[LETTERS];
	int64_t fields[LETTERS]; /* The field values, indexed by Joda's letter. */
	struct data_zone zone;
};

static void set(struct reading *r, char letter, int64_t value)
{
	r->has[(int)letter] = true;
	r->fields[(int)letter] = value;
}

/* Returns the number of digits. */
static size_t read_digits(struct str *s, size_t most, int64_t *ret)
{
	size_t n = 0;
	for (*ret = 0; n < most && n < s->len && isdigit((unsigned char)s->p[n]); n++)
		*ret = *ret * 10 + (s->p[n] - '0');
	skip(s, n);
	return n;
}

static bool read_number(struct reading *r, char letter, size_t most)
{
	r->has[(int)letter] = true;
	return read_digits(&r->rest, most < DIGITS_MAX ? most : DIGITS_MAX,
	                   &r->fields[(int)letter]) > 0;
}

/* Digits beyond microseconds are dropped. */
static bool read_fraction(struct reading *r, size_t most)
{
	int64_t micros = 0;
	size_t n = read_digits(&r->rest, most < FRACTION_DIGITS ? most : FRACTION_DIGITS, &micros);
	for (size_t i = n; i < FRACTION_DIGITS; i++)
		micros *= 10;
	set(r, 'S', micros);
	while (n < most && read_digits(&r->rest, 1, &micros))
		n++;
	return n > 0;
}

static bool read_name(struct reading *r, char letter, const char *const *names)
{
	for (size_t i = 0; names[i]; i++) {
		const size_t lengths[] = { strlen(names[i]), strnlen(names[i], 3) };
		for (const size_t *n = lengths; n < lengths + ARRAY_LEN(lengths); n++) {
			if (*n > r->rest.len || strncasecmp(r->rest.p, names[i], *n) != 0)
				continue;
			skip(&r->rest, *n);
			set(r, (char)(letter == 'E' ? 'e' : letter), (int64_t)i + 1);
			return true;
		}
	}
	return false;
}

/* Two digits mean a year from 80 years ago on; with MySQL's specifiers from 1970 on. */
static int64_t full_year(const struct reading *r, int64_t digits)
{
	enum { YEARS_BACK = 80, MYSQL_FIRST = 1970 };
	int now = 0;
	types_date_of(time(NULL) / (DAY / SECOND), &now, &(int){ 0 }, &(int){ 0 });
	const int first = r->mysql ? MYSQL_FIRST : now - YEARS_BACK;
	return first + (digits + CENTURY - first % CENTURY) % CENTURY;
}

static bool read_year(struct reading *r, struct token t, bool before_number)
{
	const bool limited = r->mysql || before_number;
	int64_t year = 0;
	const size_t n = read_digits(
		&r->rest, limited && t.text.len < DIGITS_MAX ? t.text.len : DIGITS_MAX, &year);
	const bool short_form = t.text.len == 2;
	set(r, t.letter == 'x' ? 'x' : 'y', short_form && n == 2 ? full_year(r, year) : year);
	return short_form && limited ? n == 2 : n > 0;
}

/* Reads an offset such as Z, +01, +0130 or +01:30. */
static bool read_offset(struct reading *r)
{
	int64_t hours = 0, minutes = 0;
	r->has['Z'] = true;
	if (take(&r->rest, 'Z') || take(&r->rest, 'z'))
		return true;
	const int sign = take(&r->rest, '-') ? -1 : take(&r->rest, '+');
	if (!sign || read_digits(&r->rest, 2, &hours) != 2)
		return false;
	const bool colon = take(&r->rest, ':');
	const size_t n = read_digits(&r->rest, 2, &minutes);
	r->zone.offset = (int)(sign * (hours * SIXTY + minutes) * SIXTY);
	return (n == 2 || (!n && !colon)) && hours < 2L * HALF_DAY && minutes < SIXTY;
}

static bool read_zone(struct reading *r)
{
	struct str name = { r->rest.p, 0 };
	while (name.len < r->rest.len &&
	       (isalnum((unsigned char)name.p[name.len]) || strchr("/_+-", name.p[name.len])))
		name.len++;
	if (name.len < 2 || !isalpha((unsigned char)*name.p))
		return read_offset(r);
	skip(&r->rest, name.len);
	r->has['Z'] = true;
	return data_zone_find(name, &r->zone);
}

static bool read_token(struct reading *r, struct token t, struct pattern after)
{
	const size_t usual = t.letter == 'D' ? 3 : t.letter == 'e' ? 1 : 2;
	if (!t.letter)
		return take(&r->rest, (char)tolower((unsigned char)*t.text.p)) ||
		       take(&r->rest, (char)toupper((unsigned char)*t.text.p));
	if (names_of(t))
		return read_name(r, t.letter, names_of(t));
	if (is_zone(t))
		return t.letter == 'Z' && t.text.len < 3 ? read_offset(r) : read_zone(r);
	if (is_year(t))
		return read_year(r, t, starts_with_number(after));
	if (t.letter == 'S')
		return read_fraction(r, t.text.len);
	return read_number(r, t.letter, t.text.len > usual ? t.text.len : usual);
}

static bool read_pattern(struct reading *r, struct str text)
{
	struct pattern p = { .rest = text };
	for (struct token t; next_token(&p, &t);)
		if (!read_token(r, t, p))
			return false;
	return true;
}

/* == combining fields ======================================================================================== */
static bool are_in_range(const struct reading *r)
{
	static const struct {
		char letter;
		int least, most;
	} ranges[] = { { 'y', 0, 9999 }, { 'x', 0, 9999 }, { 'M', 1, 12 }, { 'w', 1, 53 },
		       { 'D', 1, 366 },  { 'd', 1, 31 },   { 'e', 1, 7 },  { 'H', 0, 23 },
		       { 'k', 1, 24 },   { 'K', 0, 11 },   { 'h', 1, 12 }, { 'm', 0, 59 },
		       { 's', 0, 59 } };
	for (size_t i = 0; i < ARRAY_LEN(ranges); i++) {
		const int at = (unsigned char)ranges[i].letter;
		if (r->has[at] &&
		    (r->fields[at] < ranges[i].least || r->fields[at] > ranges[i].most))
			return false;
	}
	return true;
}

/* Monday is 0. */
static int64_t weekday_of(int64_t day)
{
	return (day % WEEK + WEEK + 3) % WEEK;
}

static bool monday_of_week(int64_t year, int64_t week, int64_t *ret)
{
	int found = 0;
	if (!types_day_of(year, 1, 4, ret))
		return false;
	*ret += (week - 1) * WEEK - weekday_of(*ret);
	return types_is_moment(*ret * DAY) && types_week(*ret * DAY, ISO_WEEKS, &found) == week;
}

/* Like Joda-Time, it applies the fields from the longest period to the shortest. A date without a year is in 2000. */
static bool day_of(const struct reading *r, int64_t *ret)
{
	enum { EPOCH_YEAR = 1970, LEAP_YEAR = 2000 };
	const bool *has = r->has;
	const int64_t *f = r->fields;
	const bool dated = has['M'] || has['w'] || has['D'] || has['d'] || has['e'];
	int year = has['y'] ? (int)f['y'] : has['x'] ? (int)f['x'] : dated ? LEAP_YEAR : EPOCH_YEAR;
	int month = has['M'] ? (int)f['M'] : 1;
	int64_t micros = 0;
	if (!types_day_of(year, month, 1, ret))
		return false;
	if (has['w'] && !has['x'])
		(void)types_week(*ret * DAY, ISO_WEEKS, &year);
	if ((has['w'] || (has['x'] && !has['M'])) &&
	    !monday_of_week(has['x'] ? f['x'] : year, has['w'] ? f['w'] : 1, ret))
		return false;
	if (has['D'] && !types_make_day(year, f['D'], &micros))
		return false;
	*ret = has['D'] ? micros / DAY : *ret;
	types_date_of(*ret, &year, &month, &(int){ 0 });
	if (has['d'] && !types_day_of(year, month, f['d'], ret))
		return false;
	*ret += has['e'] ? f['e'] - 1 - weekday_of(*ret) : 0;
	return true;
}

static bool finish(const struct reading *r, struct types_java_time *ret)
{
	const int64_t *f = r->fields;
	int64_t day = 0, hour = f['a'] == 2 ? HALF_DAY : 0;
	if (r->rest.len || !are_in_range(r) || !day_of(r, &day))
		return false;
	if (r->has['H'] || r->has['k'])
		hour = r->has['H'] ? f['H'] : f['k'] % (2L * HALF_DAY);
	if (r->has['K'] || r->has['h'])
		hour += (r->has['K'] ? f['K'] : f['h'] % HALF_DAY) - hour % HALF_DAY;
	*ret = (struct types_java_time){
		.local = day * DAY + ((hour * SIXTY + f['m']) * SIXTY + f['s']) * SECOND + f['S'],
		.has_zone = r->has['Z'],
		.zone = r->zone
	};
	return types_is_moment(ret->local);
}

static bool parse(struct reading *r, struct str pattern, struct types_java_time *ret)
{
	const bool matches = read_pattern(r, pattern);
	r->fields['S'] -= r->fields['S'] % MILLI;
	return matches && finish(r, ret);
}

bool types_java_parse_joda(struct str text, struct str pattern, struct types_java_time *ret)
{
	return parse(&(struct reading){ .rest = text }, pattern, ret);
}

bool types_java_parse_mysql(struct str text, struct str format, struct types_java_time *ret)
{
	_cleanup_buf_ struct buf pattern = BUF_INIT(PATTERN_MAX);
	return pattern_of_mysql(format, &pattern) &&
	       parse(&(struct reading){ .rest = text, .mysql = true }, buf_str(&pattern), ret);
}

static bool read_iso_clock(struct reading *r)
{
	if (!read_number(r, 'H', 2) || (take(&r->rest, ':') && !read_number(r, 'm', 2)))
		return false;
	if (r->has['m'] && take(&r->rest, ':') && !read_number(r, 's', 2))
		return false;
	if (r->has['s'] && (take(&r->rest, '.') || take(&r->rest, ',')) &&
	    !read_fraction(r, DIGITS_MAX))
		return false;
	return !r->rest.len || read_offset(r);
}

bool types_java_parse_iso(struct str text, bool with_clock, struct types_java_time *ret)
{
	static const char *const dates[] = { "y-M-d", "y-M", "y", "x-'W'w-e", "x-'W'w", "y-D" };
	for (size_t i = 0; i < ARRAY_LEN(dates); i++) {
		struct reading r = { .rest = text };
		if (!read_pattern(&r, str_of(dates[i])))
			continue;
		if (!r.rest.len)
			return finish(&r, ret);
		if (with_clock && (take(&r.rest, 'T') || take(&r.rest, 't')))
			return read_iso_clock(&r) && finish(&r, ret);
	}
	return false;
}

static bool read_sql_clock(struct reading *r)
{
	if (r->rest.len > 1 && *r->rest.p == ' ' && isdigit((unsigned char)r->rest.p[1]) &&
	    (!read_pattern(r, STR_LIT(" H:m")) || (take(&r->rest, ':') && !read_number(r, 's', 2))))
		return false;
	if (r->has['s'] && take(&r->rest, '.') && !read_fraction(r, SIZE_MAX))
		return false;
	r->rest = str_trim(r->rest);
	return !r->rest.len || read_zone(r);
}

bool types_java_parse_sql(struct str text, bool with_clock, struct types_java_time *ret)
{
	struct reading r = { .rest = str_trim(text) };
	int64_t year = 0;
	const size_t digits = read_digits(&r.rest, DIGITS_MAX, &year);
	set(&r, 'y', year);
	return digits >= (with_clock ? 4 : 1) && read_pattern(&r, STR_LIT("-M-d")) &&
	       (!with_clock || read_sql_clock(&r)) && finish(&r, ret);
}

/* == printing ================================================================================================ */
static void split(int64_t time, int64_t fields[LETTERS])
{
	const int64_t clock = (time % DAY + DAY) % DAY, day = (time - clock) / DAY,
		      seconds = clock / SECOND, hour = seconds / SIXTY / SIXTY;
	int year = 0, month = 0, of_month = 0, week_year = 0;
	int64_t first = 0;
	types_date_of(day, &year, &month, &of_month);
	(void)types_day_of(year, 1, 1, &first);
	fields['G'] = 1;
	fields['C'] = year / CENTURY;
	fields['y'] = fields['Y'] = year;
	fields['M'] = month;
	fields['d'] = of_month;
	fields['D'] = day - first + 1;
	fields['w'] = types_week(time, ISO_WEEKS, &week_year);
	fields['x'] = week_year;
	fields['e'] = fields['E'] = weekday_of(day) + 1;
	fields['a'] = hour / HALF_DAY + 1;
	fields['H'] = hour;
	fields['k'] = hour ? hour : 2L * HALF_DAY;
	fields['K'] = hour % HALF_DAY;
	fields['h'] = hour % HALF_DAY ? hour % HALF_DAY : HALF_DAY;
	fields['m'] = seconds / SIXTY % SIXTY;
	fields['s'] = seconds % SIXTY;
	fields['S'] = clock % SECOND / MILLI;
}

static void print_field(struct token t, int64_t value, struct buf *out)
{
	const int width = t.text.len < PATTERN_MAX ? (int)t.text.len : PATTERN_MAX;
	if (names_of(t)) {
		(void)buf_addf(out, "%.*s", width > 3 ? PATTERN_MAX : 3, names_of(t)[value - 1]);
	} else if (t.letter == 'S') {
		for (int i = 0; i < width; i++, value = value % CENTURY * 10)
			(void)buf_addc(out, (char)('0' + value / CENTURY));
	} else {
		(void)buf_addf(out, "%0*d", width,
		               (int)(is_year(t) && width == 2 ? value % CENTURY : value));
	}
}

bool types_java_print_joda(int64_t time, struct str pattern, struct buf *out)
{
	int64_t fields[LETTERS] = { 0 };
	struct pattern p = { .rest = pattern };
	split(time, fields);
	for (struct token t; next_token(&p, &t);) {
		if (is_zone(t))
			return false;
		if (t.letter)
			print_field(t, fields[(int)t.letter], out);
		else
			(void)buf_addc(out, *t.text.p);
	}
	return true;
}
