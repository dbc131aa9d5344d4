#include "engine/common/types/calendar.h"

#include <string.h>

#include "engine/common/types/calendar_priv.h"
#include "engine/common/types/value.h"
#include "lib/base/mem.h"

/* 0 is Monday. */
static int weekday(int64_t days)
{
	return (int)(((days + 3) % 7 + 7) % 7);
}

/* == weeks =================================================================================================== */
int types_week(int64_t moment, int mode, int *ret_year)
{
	bool monday = mode & 1, whole_year = mode & 2, four_days = mode & 4;
	int64_t days = day_of(moment), new_year = 0;
	int y, m, d;
	/* MySQL's third flag means the other thing when weeks begin on Sunday. */
	bool first_weekday = monday ? four_days : !four_days;
	types_date_of(days, &y, &m, &d);
	for (int year = y + (whole_year && m == 12); year >= y - whole_year; year--) {
		/* The year may be -1 or 10000. The calendar repeats after 400 years. */
		(void)types_day_of(year % 400 + 400, 1, 1, &new_year);
		new_year += (year / 400 - 1) * 146097LL;
		int before =
			(weekday(new_year) + !monday) % 7; /* days that its week has before it */
		int64_t first = new_year - before;
		if (first_weekday ? before != 0 : before > 3)
			first += 7;
		if (days < first)
			continue;
		*ret_year = year;
		return (int)((days - first) / 7 + 1);
	}
	*ret_year = y;
	return 0; /* before the first week */
}

static const char *const day_names[] = { "Monday", "Tuesday",  "Wednesday", "Thursday",
	                                 "Friday", "Saturday", "Sunday" };
static const char *const month_names[] = { "January",   "February", "March",    "April",
	                                   "May",       "June",     "July",     "August",
	                                   "September", "October",  "November", "December" };

bool types_weekday_near(int64_t moment, struct str name, bool after, int64_t *ret)
{
	for (int i = 0; i < 7; i++) {
		bool is = str_eqs(name, day_names[i]) ||
		          ((name.len == 2 || name.len == 3) &&
		           memcmp(name.p, day_names[i], name.len) == 0);
		if (!is)
			continue;
		int64_t days = day_of(moment);
		int ahead = (i - weekday(days) + 7) % 7;
		*ret = (after ? days + (ahead ? ahead : 7) : days - (ahead ? 7 - ahead : 7)) * DAY;
		return true;
	}
	return false;
}

bool types_is_moment(int64_t moment)
{
	int year, month, day;
	types_date_of(day_of(moment), &year, &month, &day);
	return year >= 0 && year <= 9999;
}

bool types_make_day(int64_t year, int64_t n, int64_t *ret)
{
	int64_t first;
	if (year < 0 || year > 9999 || n < 1 || n > 366 || !types_day_of((int)year, 1, 1, &first))
		return false;
	int found, month, day;
	types_date_of(first + n - 1, &found, &month, &day);
	*ret = (first + n - 1) * DAY;
	return found == year;
}

/* == formats ================================================================================================= */
/* The letters of TYPES_MILLIS and its like. */
enum { MILLIS = 3, ISO_WEEKDAY, HOUR_11, HOUR_11_PADDED, HOUR_24 = 14, HOUR_24_PADDED };

struct moment {
	int year, month, day, hour, minute, second, micro;
	int64_t days, all;
};

static struct moment parts_of(int64_t moment)
{
	struct moment t = { .days = day_of(moment), .all = moment };
	int64_t rest = moment - t.days * DAY, s = rest / SECOND;
	types_date_of(t.days, &t.year, &t.month, &t.day);
	t.hour = (int)(s / 3600);
	t.minute = (int)(s / 60 % 60);
	t.second = (int)(s % 60);
	t.micro = (int)(rest % SECOND);
	return t;
}

static void put_ordinal(int n, struct buf *out)
{
	static const char *const endings[] = { "th", "st", "nd", "rd" };
	int last = n % 100 / 10 == 1 || n % 10 > 3 ? 0 : n % 10;
	(void)buf_addf(out, "%d%s", n, endings[last]);
}

static int half_day_hour(const struct moment *t)
{
	return (t->hour + 11) % 12 + 1;
}

static void put_week(const struct moment *t, char letter, struct buf *out)
{
	static const struct {
		char letter;
		int mode;
		bool year;
	} weeks[] = { { 'U', 0, false }, { 'u', 1, false }, { 'V', 2, false },
		      { 'v', 3, false }, { 'X', 2, true },  { 'x', 3, true } };
	for (size_t i = 0; i < ARRAY_LEN(weeks); i++) {
		if (weeks[i].letter != letter)
			continue;
		int year, week = types_week(t->all, weeks[i].mode, &year);
		(void)buf_addf(out, weeks[i].year ? "%04d" : "%02d", weeks[i].year ? year : week);
	}
}

static bool put_digits(int value, size_t width, struct buf *out)
{
	char digits[12];
	size_t n = 0;
	for (int rest = value; value >= 0 && (rest || n < width); rest /= 10)
		digits[sizeof(digits) - ++n] = (char)('0' + rest % 10);
	(void)(n ? buf_add(out, digits + sizeof(digits) - n, n)
	         : buf_addf(out, "%0*d", (int)width, value));
	return true;
}

/* Letters that are one number; false: another one. */
static bool put_number(const struct moment *t, char letter, struct buf *out)
{
	int64_t new_year = 0;
	switch (letter) {
	case 'Y':
		return put_digits(t->year, 4, out);
	case 'y':
		return put_digits(t->year % 100, 2, out);
	case 'm':
	case 'c':
		return put_digits(t->month, letter == 'm' ? 2 : 1, out);
	case 'd':
	case 'e':
		return put_digits(t->day, letter == 'd' ? 2 : 1, out);
	case 'H':
	case 'k':
		return put_digits(t->hour, letter == 'H' ? 2 : 1, out);
	case 'h':
	case 'I':
	case 'l':
		return put_digits(half_day_hour(t), letter == 'l' ? 1 : 2, out);
	case 'i':
		return put_digits(t->minute, 2, out);
	case 's':
	case 'S':
		return put_digits(t->second, 2, out);
	case 'f':
		return put_digits(t->micro, 6, out);
	case 'w':
		return put_digits((weekday(t->days) + 1) % 7, 1, out);
	case MILLIS:
		return put_digits(t->micro / 1000, 3, out);
	case ISO_WEEKDAY:
		return put_digits(weekday(t->days) + 1, 1, out);
	case HOUR_11:
	case HOUR_11_PADDED:
		return put_digits(t->hour % 12, letter == HOUR_11 ? 1 : 2, out);
	case HOUR_24:
	case HOUR_24_PADDED:
		return put_digits(t->hour ? t->hour : 24, letter == HOUR_24 ? 1 : 2, out);
	case 'j':
		(void)types_day_of(t->year, 1, 1, &new_year);
		return put_digits((int)(t->days - new_year + 1), 3, out);
	default:
		return false;
	}
}

static void put_letter(const struct moment *t, char letter, struct buf *out)
{
	const char *half = t->hour < 12 ? "AM" : "PM";
	if (put_number(t, letter, out))
		return;
	switch (letter) {
	case 'a':
	case 'W':
		(void)buf_addf(out, "%.*s", letter == 'a' ? 3 : 9, day_names[weekday(t->days)]);
		return;
	case 'b':
	case 'M':
		(void)buf_addf(out, "%.*s", letter == 'b' ? 3 : 9, month_names[t->month - 1]);
		return;
	case 'D':
		put_ordinal(t->day, out);
		return;
	case 'p':
		(void)buf_adds(out, half);
		return;
	case 'r':
		(void)buf_addf(out, "%02d:%02d:%02d %s", half_day_hour(t), t->minute, t->second,
		               half);
		return;
	case 'T':
		(void)buf_addf(out, "%02d:%02d:%02d", t->hour, t->minute, t->second);
		return;
	case 'U':
	case 'u':
	case 'V':
	case 'v':
	case 'X':
	case 'x':
		put_week(t, letter, out);
		return;
	default:
		(void)buf_addc(out, letter);
	}
}

/* Java's spelling of three common formats, as StarRocks takes it. */
static struct str mysql_format(struct str format)
{
	static const char *const same[][2] = { { "yyyyMMdd", "%Y%m%d" },
		                               { "yyyy-MM-dd", "%Y-%m-%d" },
		                               { "yyyy-MM-dd HH:mm:ss", "%Y-%m-%d %H:%i:%s" } };
	for (size_t i = 0; format.len && *format.p == 'y' && i < ARRAY_LEN(same); i++) {
		if (str_eqs(format, same[i][0]))
			return str_of(same[i][1]);
	}
	return format;
}

void types_format(int64_t moment, struct str format, struct buf *out)
{
	const struct moment t = parts_of(moment);
	format = mysql_format(format);
	for (size_t i = 0; i < format.len; i++) {
		if (format.p[i] == '%' && i + 1 < format.len)
			put_letter(&t, format.p[++i], out);
		else
			(void)buf_addc(out, format.p[i]);
	}
}

/* == reading ================================================================================================= */
struct reading {
	struct str text;
	int year, month, day, hour, minute, second, micro;
	int weekday, week, year_day; /* -1: not said */
	bool sunday;                 /* of week */
	int afternoon;               /* 1: PM; 0: AM; -1: not said */
	bool half;                   /* hours of 1 to 12 */
	bool short_years;            /* %Y reads one or two digits as %y does */
};

static void skip_blanks(struct str *s)
{
	while (s->len && (*s->p == ' ' || (*s->p >= '\t' && *s->p <= '\r')))
		*s = (struct str){ s->p + 1, s->len - 1 };
}

static bool read_digits(struct reading *r, size_t max, int *ret)
{
	size_t n = 0;
	int v = 0;
	for (; n < max && n < r->text.len && r->text.p[n] >= '0' && r->text.p[n] <= '9'; n++)
		v = v * 10 + r->text.p[n] - '0';
	r->text = (struct str){ r->text.p + n, r->text.len - n };
	*ret = v;
	return n > 0;
}

/* The number of the name that the text begins with, whole or its first three letters. */
static bool read_name(struct reading *r, const char *const *names, size_t n, bool brief, int *ret)
{
	for (size_t i = 0; i < n; i++) {
		size_t len = brief ? 3 : strlen(names[i]);
		struct str head = { r->text.p, r->text.len < len ? r->text.len : len };
		if (!str_caseeq(head, (struct str){ names[i], len }))
			continue;
		r->text = (struct str){ r->text.p + len, r->text.len - len };
		*ret = (int)i;
		return true;
	}
	return false;
}

static bool read_half(struct reading *r)
{
	static const char *const halves[] = { "AM", "PM" };
	r->half = true;
	return read_name(r, halves, ARRAY_LEN(halves), false, &r->afternoon);
}

static bool read_micro(struct reading *r)
{
	size_t before = r->text.len;
	bool any = read_digits(r, 6, &r->micro);
	for (size_t n = before - r->text.len; n < 6; n++)
		r->micro *= 10;
	return any;
}

static bool read_letter(struct reading *r, char letter);

static bool read_format(struct reading *r, struct str format)
{
	for (size_t i = 0; i < format.len && r->text.len; i++) {
		skip_blanks(&r->text);
		if (!r->text.len)
			break;
		if (format.p[i] == '%' && i + 1 < format.len) {
			if (!read_letter(r, format.p[++i]))
				return false;
		} else if (format.p[i] != ' ') {
			if (*r->text.p != format.p[i])
				return false;
			r->text = (struct str){ r->text.p + 1, r->text.len - 1 };
		}
	}
	return true;
}

static bool read_number(struct reading *r, char letter, bool *ret_known)
{
#define FIELD(name, width) { offsetof(struct reading, name), width }
	static const struct {
		uint8_t offset, width;
	} fields[UINT8_MAX + 1] = { ['X'] = FIELD(year, 4),
		                    ['x'] = FIELD(year, 4),
		                    ['m'] = FIELD(month, 2),
		                    ['c'] = FIELD(month, 2),
		                    ['d'] = FIELD(day, 2),
		                    ['e'] = FIELD(day, 2),
		                    ['H'] = FIELD(hour, 2),
		                    ['k'] = FIELD(hour, 2),
		                    ['h'] = FIELD(hour, 2),
		                    ['I'] = FIELD(hour, 2),
		                    ['l'] = FIELD(hour, 2),
		                    [HOUR_11] = FIELD(hour, 2),
		                    [HOUR_11_PADDED] = FIELD(hour, 2),
		                    [HOUR_24] = FIELD(hour, 2),
		                    [HOUR_24_PADDED] = FIELD(hour, 2),
		                    ['i'] = FIELD(minute, 2),
		                    ['s'] = FIELD(second, 2),
		                    ['S'] = FIELD(second, 2),
		                    ['j'] = FIELD(year_day, 3),
		                    ['w'] = FIELD(weekday, 1),
		                    [ISO_WEEKDAY] = FIELD(weekday, 1),
		                    ['V'] = FIELD(week, 2),
		                    ['v'] = FIELD(week, 2),
		                    ['U'] = FIELD(week, 2),
		                    ['u'] = FIELD(week, 2) };
#undef FIELD
	size_t width = fields[(uint8_t)letter].width;
	*ret_known = width;
	if (!width || !read_digits(r, width, (int *)((char *)r + fields[(uint8_t)letter].offset)))
		return false;
	if (letter == HOUR_11 || letter == HOUR_11_PADDED) {
		r->half = true;
		r->hour = r->hour ? r->hour : 12;
	}
	if ((letter == HOUR_24 || letter == HOUR_24_PADDED) && r->hour == 24)
		r->hour = 0;
	return true;
}

static bool read_year(struct reading *r, bool two_digits)
{
	size_t before = r->text.len;
	bool good = read_digits(r, two_digits ? 2 : 4, &r->year);
	if (two_digits || (r->short_years && before - r->text.len <= 2))
		r->year += r->year < 70 ? 2000 : 1900;
	return good;
}

/* AM and PM may be missing. */
static bool read_half_day_time(struct reading *r)
{
	if (!read_format(r, STR_LIT("%I:%i:%S")))
		return false;
	struct reading ahead = *r;
	if (ahead.text.len && read_format(&ahead, STR_LIT(" %p")))
		*r = ahead;
	return true;
}

static bool read_letter(struct reading *r, char letter)
{
	bool known, brief = letter == 'a' || letter == 'b';
	bool good = read_number(r, letter, &known);
	r->half = r->half || letter == 'h' || letter == 'I' || letter == 'l';
	r->sunday = r->sunday || letter == 'V' || letter == 'U';
	if (known) {
		if ((letter == 'w' || letter == ISO_WEEKDAY) && good)
			r->weekday = (r->weekday + 6) % 7;
		return good;
	}
	switch (letter) {
	case 'y':
	case 'Y':
		return read_year(r, letter == 'y');
	case '%':
		return read_format(r, STR_LIT("%"));
	case MILLIS:
	case 'f':
		return read_micro(r);
	case 'p':
		return read_half(r);
	case 'a':
	case 'W':
		return read_name(r, day_names, ARRAY_LEN(day_names), brief, &r->weekday);
	case 'b':
	case 'M':
		good = read_name(r, month_names, ARRAY_LEN(month_names), brief, &r->month);
		r->month++;
		return good;
	case 'T':
		return read_format(r, STR_LIT("%H:%i:%S"));
	case 'r':
		return read_half_day_time(r);
	default:
		return false;
	}
}

/* The day that year, month and day say, or a number in the year, or a week and its day. */
static bool day_read(const struct reading *r, int64_t *ret)
{
	if (r->year_day > 0 && types_day_of(r->year, 1, 1, ret)) {
		*ret += r->year_day - 1;
		return r->year_day <= 366;
	}
	if (r->week < 0 || r->weekday < 0)
		return types_day_of(r->year, r->month, r->day, ret);
	if (!types_day_of(r->year, 1, 1, ret) || r->week > 53)
		return false;
	int before = (weekday(*ret) + r->sunday) % 7;
	*ret += (r->sunday ? before != 0 : before > 3) ? 7 - before : -before;
	*ret += 7LL * (r->week - 1) + (r->weekday + r->sunday) % 7;
	return true;
}

static bool parse(struct reading r, struct str format, int64_t *ret)
{
	r.weekday = r.week = r.year_day = r.afternoon = -1;
	int64_t days;
	if (!read_format(&r, mysql_format(format)) || (r.half && (r.hour < 1 || r.hour > 12)))
		return false;
	if (r.half)
		r.hour = r.hour % 12 + (r.afternoon == 1 ? 12 : 0);
	if (r.hour > 23 || r.minute > 59 || r.second > 59 || !day_read(&r, &days))
		return false;
	*ret = days * DAY + ((r.hour * 60LL + r.minute) * 60 + r.second) * SECOND + r.micro;
	return true;
}

bool types_parse_time(struct str text, struct str format, int64_t *ret)
{
	return parse((struct reading){ .text = text }, format, ret);
}

bool types_parse_mysql_time(struct str text, struct str format, int64_t *ret)
{
	return parse((struct reading){ .text = text, .short_years = true }, format, ret);
}

bool types_parse_teradata(struct str text, struct str format, int64_t *ret)
{
	static const char *const same[][2] = { { "yyyy", "%Y" }, { "yy", "%y" },   { "mm", "%m" },
		                               { "dd", "%d" },   { "hh24", "%H" }, { "hh", "%h" },
		                               { "mi", "%i" },   { "ss", "%s" },   { "am", "%p" },
		                               { "pm", "%p" } };
	_cleanup_buf_ struct buf own = BUF_INIT(format.len + 1);
	while (format.len) {
		size_t i = 0;
		while (i < ARRAY_LEN(same) && !str_starts(format, same[i][0]))
			i++;
		size_t n = i < ARRAY_LEN(same) ? strlen(same[i][0]) : 1;
		(void)(n > 1 ? buf_adds(&own, same[i][1]) : buf_addc(&own, *format.p));
		format = (struct str){ format.p + n, format.len - n };
	}
	const char *has = buf_cstr(&own);
	const struct reading r = {
		.text = text, .year = 1970, .month = !strstr(has, "%m"), .day = !strstr(has, "%d")
	};
	return str_trim(text).len && strchr(has, '%') && parse(r, buf_str(&own), ret);
}
