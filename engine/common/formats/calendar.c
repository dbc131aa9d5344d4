#include "engine/common/formats/calendar.h"

#include <ctype.h>

#include "engine/common/types/value.h"

enum part {
	YEAR,
	MONTH,
	DAY,
	HOUR,
	HOUR_12,
	MINUTE,
	SECOND,
	FRACTION,
	HALF,
	WEEKDAY,
	OFFSET,
	PARTS
};
enum { NESTING_MAX = 8, DIGITS_MAX = 9 };
static const char letters[] = "yMdHhmsSaEX";
static const char *const names[PARTS][13] = {
	[MONTH] = { "January", "February", "March", "April", "May", "June", "July", "August",
	            "September", "October", "November", "December" },
	[HALF] = { "AM", "PM" },
	[WEEKDAY] = { "Thursday", "Friday", "Saturday", "Sunday", "Monday", "Tuesday",
	              "Wednesday" },
};

struct token {
	struct str rest;
	bool quoted, literal;
	char c;
	int count;
	enum part part; /* PARTS: none */
};

static void skip(struct str *s, size_t n)
{
	s->p += n;
	s->len -= n;
}

static bool take(struct str *s, char c)
{
	bool there = s->len && *s->p == c;
	skip(s, there);
	return there;
}

static bool next_token(struct token *t)
{
	if (take(&t->rest, '\'') && !str_starts(t->rest, "'"))
		t->quoted = !t->quoted;
	if (!t->rest.len)
		return false;
	t->c = *t->rest.p;
	skip(&t->rest, 1);
	bool letter = !t->quoted && isalpha((uint8_t)t->c);
	t->literal = t->quoted || (!letter && t->c != '[' && t->c != ']');
	for (t->count = 1; letter && take(&t->rest, t->c);)
		t->count++;
	const char *at = letter ? strchr(letters, strchr("uY", t->c)   ? 'y'
	                                          : strchr("xZ", t->c) ? 'X'
	                                                               : t->c)
	                        : NULL;
	t->part = at ? (enum part)(at - letters) : PARTS;
	return true;
}

static bool is_named(const struct token *t)
{
	return t->part == HALF || t->part == WEEKDAY || (t->part == MONTH && t->count > 2);
}

static struct str name_of(const struct token *t, int64_t number)
{
	const char *name = names[t->part][number - 1];
	return (struct str){ name, t->count > 3 ? strlen(name) : strnlen(name, 3) };
}

bool calendar_holds(int64_t time)
{
	return time >= -719528 * CALENDAR_DAY && time < 2932897 * CALENDAR_DAY;
}

bool calendar_supports(struct str pattern)
{
	struct token t = { .rest = pattern };
	while (next_token(&t))
		if (t.count > DIGITS_MAX ||
		    (!t.literal && t.part == PARTS && isalpha((uint8_t)t.c)))
			return false;
	return !t.quoted;
}

bool calendar_uses(struct str pattern, char letter)
{
	for (struct token t = { .rest = pattern }; next_token(&t);)
		if (letters[t.part] == letter)
			return true;
	return false;
}

/* == parsing ================================================================================================= */
struct parsed {
	struct str text;
	int64_t of[PARTS];
};

static int digits(struct str *text, int most, int64_t *ret)
{
	int n = 0;
	for (*ret = 0; n < most && text->len && isdigit((uint8_t)*text->p); n++, skip(text, 1))
		*ret = *ret * 10 + *text->p - '0';
	return n;
}

static bool parse_offset(struct str *text, int64_t *ret)
{
	int64_t hours = 0, minutes = 0;
	bool named = str_starts(*text, "UTC") || str_starts(*text, "GMT");
	skip(text, named ? 3 : 0);
	int sign = take(text, '-') ? -1 : take(text, '+');
	if (!sign)
		return named || take(text, 'Z');
	bool good = digits(text, 2, &hours);
	(void)take(text, ':');
	(void)digits(text, 2, &minutes);
	*ret = sign * (hours * 60 + minutes);
	return good && hours <= 18 && minutes < 60;
}

static bool parse_part(const struct token *t, struct str *text, int64_t *to)
{
	if (t->part == OFFSET)
		return parse_offset(text, to);
	for (*to = 1; is_named(t); ++*to) {
		if (!names[t->part][*to - 1])
			return false;
		struct str name = name_of(t, *to);
		if (text->len >= name.len && str_caseeq(name, (struct str){ text->p, name.len })) {
			skip(text, name.len);
			return true;
		}
	}
	int most = t->part == FRACTION                ? DIGITS_MAX
	           : t->part == YEAR && t->count != 2 ? 4
	                                              : 2,
	    n = digits(text, most, to);
	for (int i = n; t->part == FRACTION && i < DIGITS_MAX; i++)
		*to *= 10;
	*to += t->part == YEAR && most == 2 ? 2000 : 0;
	return t->part == YEAR ? n == most : n > 0;
}

/* Always consumes the pattern up to the end of the section. */
static bool parse_section(struct token *t, struct parsed *p, int depth)
{
	bool good = true;
	while (next_token(t) && (t->literal || t->c != ']')) {
		if (t->literal) {
			good = good && take(&p->text, t->c);
		} else if (t->c == '[' && depth < NESTING_MAX) {
			struct parsed before = *p;
			if (!parse_section(t, p, depth + 1))
				*p = before;
		} else {
			good = good && t->part != PARTS && parse_part(t, &p->text, &p->of[t->part]);
		}
	}
	return good;
}

bool calendar_parse(struct str pattern, struct str text, int64_t *ret)
{
	struct parsed p = { text, { 1970, 1, 1 } };
	const int64_t *of = p.of;
	int64_t days = 0;
	if (!parse_section(&(struct token){ .rest = pattern }, &p, 0) || p.text.len ||
	    of[HOUR] > 23 || of[HOUR_12] > 12 || of[MINUTE] > 59 || of[SECOND] > 59 ||
	    !types_day_of(of[YEAR], of[MONTH], of[DAY], &days))
		return false;
	int64_t hour = of[HOUR_12] ? of[HOUR_12] % 12 + (of[HALF] == 2 ? 12 : 0) : of[HOUR];
	*ret = days * CALENDAR_DAY +
	       ((hour * 60 + of[MINUTE] - of[OFFSET]) * 60 + of[SECOND]) * CALENDAR_SECOND +
	       of[FRACTION] / 1000;
	return true;
}

/* == printing and arithmetic ================================================================================= */
static int64_t floor_div(int64_t a, int64_t b)
{
	return a / b - (a % b < 0);
}

void calendar_print(struct str pattern, int64_t time, struct buf *out)
{
	int64_t days = floor_div(time, CALENDAR_DAY), rest = time - days * CALENDAR_DAY;
	int s = (int)(rest / CALENDAR_SECOND), hour = s / 3600;
	int of[PARTS] = { [HOUR] = hour,
		          (hour + 11) % 12 + 1,
		          s / 60 % 60,
		          s % 60,
		          (int)(rest % CALENDAR_SECOND) * 1000,
		          hour / 12 + 1,
		          (int)(days % 7 + 7) % 7 + 1 };
	types_date_of(days, &of[YEAR], &of[MONTH], &of[DAY]);
	for (struct token t = { .rest = pattern }; next_token(&t);) {
		int n = t.part == PARTS ? 0 : of[t.part];
		for (int i = t.count; t.part == FRACTION && i < DIGITS_MAX; i++)
			n /= 10;
		if (t.literal)
			(void)buf_addc(out, t.c);
		else if (is_named(&t))
			(void)buf_addf(out, "%.*s", STR_ARG(name_of(&t, n)));
		else if (t.part == OFFSET)
			(void)buf_adds(out, t.c == 'X' ? "Z" : "+0000");
		else if (t.part != PARTS)
			(void)buf_addf(out, "%0*d", t.count,
			               t.part == YEAR && t.count == 2 ? n % 100 : n);
	}
}

bool calendar_add_months(int64_t time, int64_t months, int64_t *ret)
{
	int64_t days = floor_div(time, CALENDAR_DAY), then = 0;
	int year, month, day;
	types_date_of(days, &year, &month, &day);
	months += (int64_t)year * 12 + month - 1;
	while (day && !types_day_of(months / 12, months % 12 + 1, day, &then))
		day--;
	*ret = time + (then - days) * CALENDAR_DAY;
	return day;
}

int64_t calendar_from_julian(int64_t time)
{
	enum { REFORM = -141427, JULIAN_MARCH_0 = -719470, JULIAN_CENTURY = 36525 };
	if (time >= REFORM * CALENDAR_DAY || time < INT64_MIN / 2)
		return time;
	/* The calendars agree in the third century, and drift by three days in four centuries. */
	int64_t century = floor_div(floor_div(time, CALENDAR_DAY) - JULIAN_MARCH_0, JULIAN_CENTURY);
	return time - (century - floor_div(century, 4) - 2) * CALENDAR_DAY;
}
