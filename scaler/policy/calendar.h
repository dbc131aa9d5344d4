/* A pool's finance calendar, from roostAutoscaling.forecast: its time zone, working days, holidays and declared closes.
 *
 * Thread: plain values. A day is a local date, counted from 1970-01-01. A minute of a day is a wall-clock reading. */
#ifndef ROOST_SCALER_POLICY_CALENDAR_H
#define ROOST_SCALER_POLICY_CALENDAR_H

#include "lib/base/err.h"
#include "lib/data/zone.h"

enum {
	POLICY_HOLIDAYS_MAX = 400,
	POLICY_CLOSES_MAX = 16,
	POLICY_DATES_MAX = 400, /* The most dates of all closes together. */
	POLICY_MONTH_MAX = 31,
};

struct policy_close {
	int first, last; /* working days of the month; -1 is its last one */
	int from, until; /* minutes of the day; until can be on the next day */
	int replicas;
	unsigned months; /* A bit for each month in which the close begins, January first. */
	/* The close's range of the calendar's dates, which replaces the working days. */
	uint16_t date_at, n_dates;
	struct data_zone zone;
};

struct policy_calendar {
	bool enabled, learn;
	struct data_zone zone;
	unsigned weekdays; /* a bit for each working one, Monday first */
	size_t n_holidays, n_closes, n_dates;
	int32_t holidays[POLICY_HOLIDAYS_MAX]; /* YYYYMMDD, or MMDD for every year */
	int32_t dates[POLICY_DATES_MAX];       /* likewise */
	struct policy_close closes[POLICY_CLOSES_MAX];
};

extern const struct policy_calendar policy_calendar_default;

/* text: JSON, or NULL for the defaults. zone: the cluster's, or NULL; UTC replaces an unknown one, unless a close depends on it.
 * -EINVAL names the field, and *ret is then a calendar that forecasts nothing. */
int policy_calendar_parse(const char *text, const char *zone, struct policy_calendar *ret,
                          struct err *err);

int64_t policy_calendar_day(const struct policy_calendar *c, int64_t real_ms);
/* The minute of the day at that instant. */
int policy_calendar_minute(const struct policy_calendar *c, int64_t real_ms);
int64_t policy_calendar_instant(const struct policy_calendar *c, int64_t day, int minute);
bool policy_calendar_works(const struct policy_calendar *c, int64_t day);
const char *policy_calendar_weekday(int64_t day); /* "Mon" */

struct policy_month { /* its working days, in order */
	int64_t days[POLICY_MONTH_MAX];
	int n;
};
/* The month that is `back` months before that of the day. */
struct policy_month policy_calendar_month(const struct policy_calendar *c, int64_t day, int back);
/* From 1 on; 0: it is none of these days. */
int policy_month_position(const struct policy_month *m, int64_t day);

struct policy_span {
	int64_t from_ms, until_ms;
};
/* Returns true if the close begins on that date in its own time zone, and then sets *ret to its times. */
bool policy_calendar_closes_on(const struct policy_calendar *c, const struct policy_close *close,
                               int64_t day, struct policy_span *ret);
/* The most replicas that are declared for any time from from_ms to to_ms, which are less than a day apart. */
int64_t policy_calendar_declared(const struct policy_calendar *c, int64_t from_ms, int64_t to_ms);

#endif
