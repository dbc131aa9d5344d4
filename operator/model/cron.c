#include "operator/model/cron.h"

#include <errno.h>
#include <time.h>

#include "lib/base/mem.h"

enum { MINUTE, HOUR, DAY, MONTH, WEEKDAY, FIELDS };
enum { DAY_S = 86400, HORIZON_S = 9 * 366 * DAY_S /* leap days are up to eight years apart */ };

static const struct {
	const char *name;
	uint64_t min, max;
} fields[FIELDS] = { { "minute", 0, 59 },
	             { "hour", 0, 23 },
	             { "day of the month", 1, 31 },
	             { "month", 1, 12 },
	             { "day of the week", 0, 7 } };

struct cron {
	uint64_t bits[FIELDS];
	bool any[FIELDS];
};

static bool add_range(struct str text, size_t field, uint64_t *bits)
{
	struct str range, first;
	uint64_t from = fields[field].min, to = fields[field].max, step = 1;
	(void)str_split(&text, '/', &range);
	if (text.p && (str_to_u64(text, &step) < 0 || step < 1 || step > to))
		return false;
	if (!str_eqs(range, "*")) {
		(void)str_split(&range, '-', &first);
		if (str_to_u64(first, &from) < 0 || (range.p && str_to_u64(range, &to) < 0))
			return false;
		to = range.p || text.p ? to : from;
	}
	if (from < fields[field].min || to > fields[field].max || from > to)
		return false;
	for (; from <= to; from += step)
		*bits |= 1ULL << (field == WEEKDAY ? from % 7 : from);
	return true;
}

static int parse(struct str text, struct cron *ret, struct err *err)
{
	static const char *const macros[][2] = { { "@hourly", "0 * * * *" },
		                                 { "@daily", "0 0 * * *" },
		                                 { "@weekly", "0 0 * * 0" },
		                                 { "@monthly", "0 0 1 * *" } };
	size_t n = 0;
	for (size_t i = 0; i < ARRAY_LEN(macros); i++)
		text = str_eqs(text, macros[i][0]) ? str_of(macros[i][1]) : text;
	for (struct str list, range; str_split(&text, ' ', &list);) {
		if (!list.len || n++ >= FIELDS)
			continue;
		ret->any[n - 1] = str_eqs(list, "*");
		while (str_split(&list, ',', &range))
			if (!add_range(range, n - 1, &ret->bits[n - 1]))
				return err_set(
					err, -EINVAL,
					"the %s must be *, or numbers and ranges from %d to %d",
					fields[n - 1].name, (int)fields[n - 1].min,
					(int)fields[n - 1].max);
	}
	return n == FIELDS ? 0
	                   : err_set(err, -EINVAL,
	                             "five fields are required (minute, hour, day, month, day of "
	                             "the week), not %zu",
	                             n);
}

static bool matches_date(const struct cron *c, const struct tm *t)
{
	bool day = c->bits[DAY] >> t->tm_mday & 1, weekday = c->bits[WEEKDAY] >> t->tm_wday & 1;
	/* crontab(5): if both are restricted, either is enough. */
	return (c->bits[MONTH] >> (t->tm_mon + 1) & 1) &&
	       (c->any[DAY] || c->any[WEEKDAY] ? day && weekday : day || weekday);
}

int model_cron_next(struct str schedule, int64_t after_ms, int64_t *ret_ms, struct err *err)
{
	struct cron c = { 0 };
	struct tm t;
	int rc = parse(str_trim(schedule), &c, err);
	if (rc < 0)
		return rc;
	for (time_t at = (after_ms / 60000 + 1) * 60;
	     at < after_ms / 1000 + HORIZON_S && gmtime_r(&at, &t);) {
		if (!matches_date(&c, &t)) {
			at += DAY_S - at % DAY_S;
		} else if ((c.bits[HOUR] >> t.tm_hour & 1) && (c.bits[MINUTE] >> t.tm_min & 1)) {
			*ret_ms = at * 1000;
			return 0;
		} else {
			at += 60;
		}
	}
	return err_set(err, -EINVAL, "no date matches it");
}
