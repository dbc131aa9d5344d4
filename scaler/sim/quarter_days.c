/* The days of a quarter. It counts working days itself, so that it can judge scaler/policy/calendar.c. */
#include <math.h>
#include <time.h>

#include "lib/base/vec.h"
#include "lib/data/json.h"
#include "scaler/sim/quarter.h"
#include "scaler/sim/rng.h"

enum {
	DAY_S = 86400,
	MINUTE_MS = 60000,
	HOUR_MS = 3600000,
	ARRIVAL_MS = 5 * MINUTE_MS, /* over which the users come */
	SERVICE_MS = 20000,         /* the mean */
	MONTHS = 5,
	MIDDLE = 15,
	PURPOSE_CALENDAR = 1 << 24,
	PURPOSE_DAY = 1 << 25,
};
static const double spread = 0.5;

struct habits {
	int64_t nodes[7]; /* by weekday */
	int hours;
	double close_size; /* of the close that is under way, relative to the usual one */
};

static int pick(struct sim_rng *r, int least, int most)
{
	return least + (int)(sim_rng_next(r) % (uint64_t)(most - least + 1));
}

static int64_t first_day(int month) /* of the month, counted from January 2027 */
{
	return timegm(&(struct tm){ .tm_year = 127, .tm_mon = month, .tm_mday = 1 }) / DAY_S;
}

static int weekday(int64_t day) /* Sunday is 0 */
{
	return (int)((day + 4) % 7);
}

static bool is_weekend(const struct sim_quarter *q, int64_t day)
{
	return weekday(day) == 6 || weekday(day) == (q->from_sunday ? 5 : 0);
}

static int64_t instant(const struct sim_quarter *q, int64_t day, int minute)
{
	return 1000 * data_zone_to_utc(&q->zone, (day * DAY_S) + ((int64_t)minute * 60));
}

static void open_office(const struct sim_quarter *q, const struct habits *h, struct sim_rng *r,
                        struct sim_day *d)
{
	const bool even = q->calendar == SIM_REGULAR;
	const double today = even ? 1 : h->close_size * sim_rng_between(r, 0.9, 1.1);
	const int opens = q->opens + (even ? 0 : pick(r, -5, 5));
	d->nodes = d->close ? llround((double)q->close_nodes * today) : h->nodes[weekday(d->day)];
	d->from_ms = instant(q, d->day, opens);
	d->to_ms = instant(q, d->day, opens + (60 * h->hours) + (even ? 0 : pick(r, -45, 45)));
	d->lunch_ms = even ? 0 : instant(q, d->day, (12 * 60) + pick(r, -10, 10));
}

/* Every second holiday is within three days of the turn of the month. The closes of quarters are larger and a day longer. */
static void add_month(struct sim_quarter *q, struct habits *h, struct sim_rng *r, int month,
                      int nth)
{
	const int64_t begin = first_day(month), end = first_day(month + 1);
	const int64_t near = pick(r, 0, 1) ? begin + pick(r, 0, 2) : end - pick(r, 1, 3);
	const int64_t holiday = pick(r, 0, 1) ? near : begin + pick(r, 3, 24);
	const bool uneven = q->calendar != SIM_REGULAR;
	const int last = q->last + (uneven && month % 3 == 0);
	int working = 0, at = 0;
	for (int64_t day = begin; day < end; day++)
		working += !is_weekend(q, day) && day != holiday;
	for (int64_t day = begin; day < end && (nth < MONTHS - 1 || at < last); day++) {
		struct sim_day d = { .day = day, .holiday = day == holiday };
		const bool works = !is_weekend(q, day) && !d.holiday;
		at += works;
		if (works && at - working - 1 == q->first)
			h->close_size = sim_rng_between(r, 0.8, 1.2) * (month % 3 == 2 ? 1.3 : 1);
		d.close = works && (at <= last || at - working - 1 >= q->first);
		if (works)
			open_office(q, h, r, &d);
		if (nth == 1 && day == begin + MIDDLE - 1)
			q->measured_from = q->n;
		if (nth > 0 || day >= begin + MIDDLE - 1)
			q->days[q->n++] = d;
	}
}

void sim_quarter_make(enum sim_calendar calendar, uint64_t seed, struct sim_quarter *ret)
{
	static const char *const zones[] = { "Europe/Berlin",    "America/New_York", "Asia/Kolkata",
		                             "Australia/Sydney", "Asia/Jerusalem",   "UTC" };
	struct habits h = { .nodes = { 3, 3, 3, 3, 3, 3, 3 }, .hours = 10, .close_size = 1 };
	struct sim_rng r;
	sim_rng_init(&r, seed, PURPOSE_CALENDAR);
	*ret = (struct sim_quarter){ .calendar = calendar,
		                     .seed = seed,
		                     .first = -2,
		                     .last = 4,
		                     .opens = 8 * 60,
		                     .close_nodes = 14 };
	const int month = pick(&r, 0, 47), zone = pick(&r, 0, (int)ARRAY_LEN(zones) - 1);
	(void)data_zone_find(str_of(zones[zone]), &ret->zone);
	if (calendar != SIM_REGULAR) {
		ret->from_sunday = pick(&r, 0, 4) == 0;
		ret->first = pick(&r, -3, -1);
		ret->last = pick(&r, 2, 5);
		ret->opens = pick(&r, 7 * 60, 9 * 60);
		ret->close_nodes = pick(&r, 9, 16);
		h.hours = pick(&r, 8, 11);
		for (size_t i = 0; i < ARRAY_LEN(h.nodes); i++)
			h.nodes[i] = pick(&r, 2, 4);
	}
	for (int nth = 0; nth < MONTHS; nth++)
		add_month(ret, &h, &r, month + nth, nth);
	for (int i = 0; i < SIM_QUARTER_IDLE_DAYS; i++, ret->n++)
		ret->days[ret->n].day = ret->days[ret->n - 1].day + 1;
}

char *sim_quarter_settings(const struct sim_quarter *q, bool enabled, bool declared)
{
	json_t *holidays = json_array(), *closes = json_array();
	autofree char *from = xasprintf("%02d:%02d", q->opens / 60, q->opens % 60);
	for (size_t i = 0; i < q->n && q->calendar != SIM_UNLISTED; i++) {
		const time_t at = q->days[i].day * DAY_S;
		char date[16];
		if (q->days[i].holiday &&
		    strftime(date, sizeof(date), "%F", gmtime_r(&at, &(struct tm){ 0 })))
			json_array_append_new(holidays, json_string(date));
	}
	if (declared)
		json_array_append_new(closes,
		                      json_pack("{s:i, s:i, s:s, s:I}", "firstWorkingDay", q->first,
		                                "lastWorkingDay", q->last, "from", from, "replicas",
		                                (json_int_t)q->close_nodes));
	_cleanup_json_ json_t *j =
		json_pack("{s:b, s:s, s:[s, s, s, s, s], s:o, s:o}", "enabled", enabled, "timeZone",
	                  q->zone.name, "workingDays", "Mon", "Tue", "Wed", "Thu",
	                  q->from_sunday ? "Sun" : "Fri", "holidays", holidays, "closes", closes);
	return data_json_text(j);
}

int64_t sim_quarter_midnight(const struct sim_quarter *q, size_t day)
{
	return instant(q, q->days[0].day + (int64_t)day, 0);
}

/* ---- the load --------------------------------------------------------------------------------- */

/* The load a that so many nodes serve with the usual margin for random arrivals: a + sqrt(a) slots. */
static double load_of(int64_t nodes)
{
	const double root = (sqrt(1 + (4 * (double)(nodes * SIM_QUARTER_SLOTS))) - 1) / 2;
	return root * root;
}

static int64_t lunch_nodes(const struct sim_day *d)
{
	return d->lunch_ms ? (d->nodes + 1) / 2 : d->nodes;
}

int64_t sim_quarter_need(const struct sim_day *d, int64_t real_ms)
{
	if (real_ms < d->from_ms || real_ms >= d->to_ms)
		return 0;
	return real_ms >= d->lunch_ms && real_ms < d->lunch_ms + HOUR_MS ? lunch_nodes(d)
	                                                                 : d->nodes;
}

double sim_quarter_load(const struct sim_day *d, int64_t real_ms)
{
	return load_of(sim_quarter_need(d, real_ms)) *
	       fmin(1, (double)(real_ms - d->from_ms) / (double)ARRIVAL_MS);
}

double sim_quarter_need_hours(const struct sim_day *d)
{
	return ((double)(d->nodes * (d->to_ms - d->from_ms)) / (double)HOUR_MS) -
	       (double)(d->nodes - lunch_nodes(d));
}

void sim_quarter_trace(const struct sim_quarter *q, size_t from, size_t to, struct sim_trace *ret)
{
	const int64_t zero = sim_quarter_midnight(q, from);
	const double median_ms = (double)SERVICE_MS * exp(-spread * spread / 2);
	*ret = (struct sim_trace){ .length_ms = sim_quarter_midnight(q, to) - zero };
	for (const struct sim_day *d = q->days + from; d < q->days + to; d++) {
		const double most = load_of(d->nodes);
		double at = (double)d->from_ms;
		struct sim_rng r;
		sim_rng_init(&r, q->seed, PURPOSE_DAY + (uint64_t)d->day);
		while (at < (double)d->to_ms) { /* a Poisson process, by thinning */
			if (sim_rng_unit(&r) * most < sim_quarter_load(d, (int64_t)at))
				vec_push(ret,
				         (struct sim_arrival){
						 .at_ms = (int64_t)at - zero,
						 .service_ms = 1 + (int64_t)sim_rng_lognormal(
									   &r, median_ms, spread),
						 .slots = 1 });
			at += sim_rng_exp(&r, (double)SERVICE_MS / most);
		}
	}
}
