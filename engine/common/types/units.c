/* Differences and slices in units of time (calendar.h). */
#include "engine/common/types/calendar.h"

#include "engine/common/types/calendar_priv.h"
#include "engine/common/types/value.h"
#include "lib/base/mem.h"

struct unit {
	const char *name;
	int months;     /* of one */
	int64_t micros; /* of one, unless months */
};

static const struct unit units[] = {
	{ "microsecond", 0, 1 },      { "millisecond", 0, 1000 },
	{ "second", 0, SECOND },      { "minute", 0, 60 * SECOND },
	{ "hour", 0, 3600 * SECOND }, { "day", 0, DAY },
	{ "week", 0, 7 * DAY },       { "month", 1, 0 },
	{ "quarter", 3, 0 },          { "year", 12, 0 },
};

static const struct unit *find_unit(struct str name)
{
	if (name.len > 1 && (name.p[name.len - 1] | 0x20) == 's')
		name.len--;
	for (size_t i = 0; i < ARRAY_LEN(units); i++) {
		if (name.len && (*name.p | 0x20) == *units[i].name &&
		    str_caseeqs(name, units[i].name))
			return &units[i];
	}
	return NULL;
}

int64_t types_unit_micros(struct str unit)
{
	const struct unit *u = find_unit(unit);
	return u ? u->micros : 0;
}

static int64_t months_of(int64_t moment, int64_t *ret_rest)
{
	int y, m, d;
	types_date_of(day_of(moment), &y, &m, &d);
	*ret_rest = d * DAY + moment - day_of(moment) * DAY;
	return (int64_t)y * 12 + m - 1;
}

bool types_units_between(struct str unit, int64_t from, int64_t to, int64_t *ret)
{
	const struct unit *u = find_unit(unit);
	int64_t a, b;
	if (!u)
		return false;
	if (!u->months) {
		*ret = (to - from) / u->micros;
		return true;
	}
	int64_t n = months_of(to, &b) - months_of(from, &a);
	n += n > 0 && b < a ? -1 : n < 0 && b > a ? 1 : 0;
	*ret = n / u->months;
	return true;
}

bool types_date_diff(struct str unit, int64_t from, int64_t to, int64_t *ret)
{
	const struct unit *u = find_unit(unit);
	if (!u || !u->months)
		return types_units_between(unit, from, to, ret);
	int64_t early = from < to ? from : to, late = from < to ? to : from, a, b, next;
	int64_t n = months_of(late, &b) - months_of(early, &a);
	bool last_day = months_of(late + DAY, &next) != months_of(late, &b);
	if (last_day && a / DAY > b / DAY)
		a = b / DAY * DAY + a % DAY;
	*ret = (n - (b < a)) / u->months * (from < to ? 1 : -1);
	return true;
}

bool types_slice(int64_t moment, int64_t n, struct str unit, bool end, int64_t *ret)
{
	const struct unit *u = find_unit(unit);
	int64_t first = 0, last = 0, rest;
	if (!u || n <= 0 || !types_day_of(1, 1, 1, &first) || !types_day_of(9999, 12, 31, &last) ||
	    moment < first * DAY)
		return false;
	if (u->months) {
		int64_t months = months_of(moment, &rest) - 12, step = n * u->months;
		months = (months / step + end) * step + 12;
		return months / 12 <= 9999 && types_day_of(months / 12, months % 12 + 1, 1, ret) &&
		       ((*ret *= DAY), true);
	}
	int64_t past = moment - first * DAY, step;
	if (__builtin_mul_overflow(n, u->micros, &step))
		step = INT64_MAX / 2;
	past = past / step * step;
	if (end && __builtin_add_overflow(past, step, &past))
		return false;
	*ret = first * DAY + past;
	return *ret < (last + 1) * DAY;
}
