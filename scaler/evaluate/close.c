#include "scaler/evaluate/close.h"

#include <math.h>
#include <sys/param.h>
#include <time.h>

#include "lib/base/buf.h"
#include "lib/base/vec.h"

enum {
	SLOT_MIN = 30,
	SLOTS = 48,
	/* A close begins at most this many working days before the turn of the month. */
	BEFORE = 10,
	AFTER = 12, /* A close ends at most this many working days after the turn of the month. */
	PLACES = BEFORE + AFTER,
	MONDAY_TO_FRIDAY = 0x1f,
	SUNDAY_TO_THURSDAY = 0x4f,
};
#define UTILIZATION 0.7 /* A close is sized for this utilization. */
#define PEAK 1.5        /* A day of a close has over this multiple of the median day's work. */
/* A working day with less than this share of the median day's work is ignored. */
#define HOLIDAY 0.25
#define LARGER 1.25 /* A close that exceeds the usual one by this factor gets its own size. */

struct day {
	int64_t date;
	double nodes[SLOTS], work;
	/* The working day's number from the month's start and end. `at` is 0 for a day off. */
	int at, from_end;
	bool peak;
};
typedef VEC(struct day) days_t;
typedef VEC(double) values_t;

static int by_value(const void *a, const void *b)
{
	return (*(const double *)a > *(const double *)b) -
	       (*(const double *)a < *(const double *)b);
}

/* Returns the lower median, and frees the values. */
static double take_median(values_t *values)
{
	double median = 0;
	if (values->n) {
		qsort(values->v, values->n, sizeof(*values->v), by_value);
		median = values->v[(values->n - 1) / 2];
	}
	vec_free(values);
	return median;
}

static double mean_between(const struct evaluate_load *l, int64_t from_ms, int64_t until_ms)
{
	const size_t first = (size_t)((double)(from_ms - l->from_ms) / l->step_ms);
	const size_t end = MIN((size_t)((double)(until_ms - l->from_ms) / l->step_ms), l->n);
	double sum = 0;
	for (size_t i = first; i < end; i++)
		sum += (double)l->nodes[i];
	return end > first ? sum / (double)(end - first) : 0;
}

/* The first and the last day are incomplete, so they are left out. */
static days_t days_of(const struct evaluate_load *l, const struct policy_calendar *c)
{
	const int64_t end =
		policy_calendar_day(c, l->from_ms + (int64_t)((double)l->n * l->step_ms));
	days_t days = { 0 };
	for (int64_t date = policy_calendar_day(c, l->from_ms) + 1; date < end; date++) {
		struct day d = { .date = date };
		for (int slot = 0; slot < SLOTS; slot++) {
			d.nodes[slot] = mean_between(
				l, policy_calendar_instant(c, date, slot * SLOT_MIN),
				policy_calendar_instant(c, date, (slot + 1) * SLOT_MIN));
			d.work += d.nodes[slot];
		}
		vec_push(&days, d);
	}
	return days;
}

static double usual_work(const days_t *days, const char *weekday)
{
	values_t work = { 0 };
	for (size_t i = 0; i < days->n; i++)
		if (strcmp(policy_calendar_weekday(days->v[i].date), weekday) == 0)
			vec_push(&work, days->v[i].work);
	return take_median(&work);
}

/* Keeps the working days on which people came, and marks the peaks. */
static void keep_working_days(days_t *days, const struct policy_calendar *c)
{
	values_t work = { 0 };
	size_t kept = 0;
	for (size_t i = 0; i < days->n; i++)
		if (policy_calendar_works(c, days->v[i].date) && days->v[i].work > 0)
			vec_push(&work, days->v[i].work);
	const double usual = take_median(&work);
	for (size_t i = 0; i < days->n; i++) {
		struct day d = days->v[i];
		const struct policy_month month = policy_calendar_month(c, d.date, 0);
		d.at = policy_month_position(&month, d.date);
		d.from_end = d.at - month.n - 1;
		d.peak = d.work > PEAK * usual;
		if (d.at && d.work > HOLIDAY * usual)
			days->v[kept++] = d;
	}
	days->n = kept;
}

static int working_day_at(int place)
{
	return place < BEFORE ? place - BEFORE : place - BEFORE + 1;
}

/* Finds the longest run of working days that were peaks in most months. */
static bool find_days(const days_t *days, struct evaluate_closes *c)
{
	int longest = 0;
	for (int place = 0, run = 0; place < PLACES; place++) {
		const int number = working_day_at(place);
		int seen = 0, peaks = 0;
		for (size_t i = 0; i < days->n; i++) {
			const bool there = days->v[i].at == number || days->v[i].from_end == number;
			seen += there;
			peaks += there && days->v[i].peak;
		}
		run = 2 * peaks > seen ? run + 1 : 0;
		if (run > longest) {
			longest = run;
			c->first = working_day_at(place - run + 1);
			c->last = number;
		}
	}
	return longest > 0;
}

/* Returns the month in which the day's close began, counted from 1900, or -1 for a day outside the close. */
static int close_of(const struct evaluate_closes *c, const struct day *d)
{
	const time_t at = d->date * 86400;
	struct tm date = { 0 };
	(void)gmtime_r(&at, &date);
	const int month = (date.tm_year * 12) + date.tm_mon;
	if (d->from_end >= c->first && d->from_end <= c->last)
		return month;
	return d->at >= c->first && d->at <= c->last ? month - (c->first < 0) : -1;
}

/* Finds the hours around the close's largest excess over other days in which it has half of that. */
static void find_hours(const days_t *days, struct evaluate_closes *c)
{
	double excess[SLOTS];
	int top = 0;
	for (int slot = 0; slot < SLOTS; slot++) {
		values_t inside = { 0 }, outside = { 0 };
		for (size_t i = 0; i < days->n; i++) {
			values_t *side = close_of(c, &days->v[i]) < 0 ? &outside : &inside;
			vec_push(side, days->v[i].nodes[slot]);
		}
		excess[slot] = take_median(&inside) - take_median(&outside);
		top = excess[slot] > excess[top] ? slot : top;
	}
	int first = top, last = top;
	/* An hour's pause, such as lunch, does not end them. */
	for (int slot = top; slot >= 0 && first - slot <= 3; slot--)
		first = 2 * excess[slot] >= excess[top] ? slot : first;
	for (int slot = top; slot < SLOTS && slot - last <= 3; slot++)
		last = 2 * excess[slot] >= excess[top] ? slot : last;
	c->from = first * SLOT_MIN;
	c->until = (last + 1) * SLOT_MIN;
}

/* Returns the CNs that the close of that month needed, or for month -1 that the other days needed. Returns 0 if there is no such day. */
static double need_of(const days_t *days, const struct evaluate_closes *c, int month)
{
	values_t nodes = { 0 };
	for (size_t i = 0; i < days->n; i++)
		if (close_of(c, &days->v[i]) == month && (month < 0 || days->v[i].peak))
			for (int slot = c->from / SLOT_MIN; slot < c->until / SLOT_MIN; slot++)
				vec_push(&nodes, days->v[i].nodes[slot]);
	return ceil(take_median(&nodes) / UTILIZATION);
}

static void find_sizes(const days_t *days, int64_t min, int64_t max, struct evaluate_closes *c)
{
	double needs[12] = { 0 };
	for (size_t i = 0, done = 0; i < days->n; i++) {
		const int month = close_of(c, &days->v[i]);
		if (month < 0 || (size_t)month == done || !days->v[i].peak)
			continue;
		done = (size_t)month;
		needs[month % 12] = fmin(need_of(days, c, month), (double)max);
		c->seen++;
	}
	double above = fmax(need_of(days, c, -1), (double)min);
	while (c->n < EVALUATE_CLOSES_MAX) {
		values_t larger = { 0 };
		unsigned months = 0;
		for (unsigned month = 0; month < 12; month++) {
			if (needs[month] <= above)
				continue;
			vec_push(&larger, needs[month]);
			months |= 1U << month;
		}
		const double replicas = take_median(&larger);
		if (!months)
			return;
		const bool usual = c->n == 0 && 2 * __builtin_popcount(months) >= MIN(c->seen, 12);
		c->sizes[c->n++] = (struct evaluate_size){ usual ? 0 : months, (int)replicas };
		above = fmax(LARGER * replicas, replicas + 1);
	}
}

struct evaluate_closes evaluate_closes_find(const struct evaluate_load *load,
                                            const struct data_zone *zone, int64_t min, int64_t max)
{
	struct policy_calendar calendar = { .zone = *zone };
	days_t days = days_of(load, &calendar);
	struct evaluate_closes c = { .from_sunday = days.n >= EVALUATE_CLOSE_DAYS_MIN &&
		                                    usual_work(&days, "Sun") >
		                                            2 * usual_work(&days, "Fri") };
	calendar.weekdays = c.from_sunday ? SUNDAY_TO_THURSDAY : MONDAY_TO_FRIDAY;
	keep_working_days(&days, &calendar);
	c.days = (int)days.n;
	if (c.days >= EVALUATE_CLOSE_DAYS_MIN && find_days(&days, &c)) {
		find_hours(&days, &c);
		find_sizes(&days, min, max, &c);
	}
	vec_free(&days);
	return c;
}

char *evaluate_closes_yaml(const struct evaluate_closes *c, const struct data_zone *zone,
                           const char *indent)
{
	struct buf out = BUF_INIT(4096);
	autofree char *name = data_zone_name(zone);
	(void)buf_addf(&out, "%stimeZone: \"%s\"\n", indent, name);
	if (c->from_sunday)
		(void)buf_addf(&out, "%sworkingDays: [Sun, Mon, Tue, Wed, Thu]\n", indent);
	if (c->n)
		(void)buf_addf(&out, "%scloses:\n", indent);
	for (const struct evaluate_size *size = c->sizes; size < c->sizes + c->n; size++) {
		const char *before = "months: [";
		(void)buf_addf(&out, "%s- {", indent);
		for (unsigned month = 0; month < 12; month++) {
			if (!((size->months >> month) & 1U))
				continue;
			(void)buf_addf(&out, "%s%u", before, month + 1);
			before = ", ";
		}
		(void)buf_addf(&out,
		               "%sfirstWorkingDay: %d, lastWorkingDay: %d, from: \"%02d:%02d\", "
		               "until: \"%02d:%02d\", replicas: %d}\n",
		               size->months ? "], " : "", c->first, c->last, c->from / 60,
		               c->from % 60, c->until / 60, c->until % 60, size->replicas);
	}
	return buf_take(&out);
}
