#include "scaler/policy/plan.h"

#include <sys/param.h>

enum {
	UNKNOWN = -1,
	MINUTE_MS = 60000,
	WEEKS = 4,         /* of a weekday's evidence */
	MONTHS = 3,        /* so that the last quarter end is among them */
	RUN_DAYS = 8,      /* of a new daily load: more than a close has */
	SAMPLES_MAX = 8,   /* of one slot */
	HALF_HOUR = 6,     /* slots */
	LOOK_BACK = 3 * 7, /* days, for comparable ones */
};

struct day {
	int16_t need[POLICY_SLOTS];
	bool works;
	bool measured;    /* for the most part */
	int64_t activity; /* node-slots above the day's lowest slot */
	enum { UNJUDGED, ORDINARY, PEAK } kind;
};

struct past {
	const struct policy_calendar *calendar;
	int64_t today;
	int64_t activity;                  /* the median of the working days */
	struct day days[POLICY_DAYS_KEPT]; /* yesterday first */
};

struct samples {
	const struct day *v[SAMPLES_MAX];
	int n;
};

const char *policy_source_text(int64_t source)
{
	switch (source) {
	case POLICY_WEEKLY:
		return "this weekday usually needs";
	case POLICY_MONTHLY:
		return "this working day of prior months needed";
	case POLICY_DECLARED:
		return "a declared close needs";
	default:
		return "prior days needed";
	}
}

/* ---- the past in local days ------------------------------------------------------------------- */

static struct day *day_at(struct past *p, int64_t day)
{
	const int64_t age = p->today - 1 - day;
	return age >= 0 && age < POLICY_DAYS_KEPT ? &p->days[age] : NULL;
}

static void load_day(const struct policy_history *h, const struct policy_calendar *c, int64_t day,
                     struct day *d)
{
	int16_t minutes[2 * POLICY_MINUTES]; /* a change of the clocks makes a day longer */
	const int64_t begin = policy_calendar_instant(c, day, 0),
		      end = policy_calendar_instant(c, day + 1, 0),
		      length = MIN((end - begin) / MINUTE_MS, (int64_t)ARRAY_LEN(minutes));
	int64_t known = 0, least = POLICY_NODES_MAX;
	policy_history_recent(h, begin + (length * MINUTE_MS), (size_t)length, minutes);
	for (int slot = 0; slot < POLICY_SLOTS; slot++) {
		int64_t at = (int64_t)slot * POLICY_SLOT_MIN;
		if (length != POLICY_MINUTES)
			at = (policy_calendar_instant(c, day, (int)at) - begin) / MINUTE_MS;
		int16_t most = UNKNOWN;
		for (int64_t i = at; i < MIN(at + POLICY_SLOT_MIN, length); i++)
			most = (int16_t)MAX(most, minutes[i]);
		d->need[slot] = most;
		if (most == UNKNOWN)
			continue;
		known++;
		least = MIN(least, most);
		d->activity += most;
	}
	d->activity -= known * least;
	d->measured = 4 * known >= INT64_C(3) * POLICY_SLOTS;
	d->works = policy_calendar_works(c, day);
}

/* Inserts into n sorted values; returns n + 1. */
static int insert(int64_t *sorted, int n, int64_t value)
{
	int at = n;
	for (; at > 0 && sorted[at - 1] > value; at--)
		sorted[at] = sorted[at - 1];
	sorted[at] = value;
	return n + 1;
}

static void load(const struct policy_history *h, struct past *p)
{
	int64_t sorted[POLICY_DAYS_KEPT] = { 0 };
	int n = 0;
	for (int age = 0; age < POLICY_DAYS_KEPT; age++) {
		struct day *d = &p->days[age];
		load_day(h, p->calendar, p->today - 1 - age, d);
		if (d->works && d->measured)
			n = insert(sorted, n, d->activity);
	}
	p->activity = sorted[n / 2];
}

/* Adds up to `most` days before `day`, `step` days apart, that are working days or not, as `works` says. */
static void add_comparable(struct past *p, int64_t day, int step, int reach, bool works, int most,
                           struct samples *s)
{
	for (int64_t back = step; llabs(back) <= reach && s->n < most; back += step) {
		const struct day *d = day_at(p, day - back);
		if (d && d->works == works)
			s->v[s->n++] = d;
	}
}

/* The values that were measured in the slot, sorted; returns their number. */
static int values_at(const struct samples *s, int slot, int64_t sorted[SAMPLES_MAX])
{
	int n = 0;
	for (int i = 0; i < s->n; i++)
		if (s->v[i]->need[slot] != UNKNOWN)
			n = insert(sorted, n, s->v[i]->need[slot]);
	return n;
}

/* ---- by weekday, and every day ---------------------------------------------------------------- */

/* The lowest of the three latest days of the week before that were measured in the slot, whatever their kind; or 0. */
static int64_t agreed(struct past *p, int64_t day, int slot)
{
	int64_t least = POLICY_NODES_MAX;
	int n = 0;
	for (int back = 1; back <= POLICY_DAYS && n < POLICY_DAYS_MIN; back++) {
		const struct day *d = day_at(p, day - back);
		if (d && d->need[slot] != UNKNOWN) {
			least = MIN(least, d->need[slot]);
			n++;
		}
	}
	return n == POLICY_DAYS_MIN ? least : 0;
}

/* Low quantiles, so that a close predicts no ordinary day. */
static void plan_ordinary(struct past *p, int64_t day, struct policy_plan *ret)
{
	const bool works = policy_calendar_works(p->calendar, day);
	const int64_t horizon = MIN(day, p->today);
	struct samples weeks = { 0 }, alike = { 0 };
	add_comparable(p, day, 7, WEEKS * 7, works, WEEKS, &weeks);
	add_comparable(p, horizon, 1, LOOK_BACK, works, RUN_DAYS, &alike);
	for (int slot = 0; slot < POLICY_SLOTS; slot++) {
		int64_t w[SAMPLES_MAX] = { 0 }, a[SAMPLES_MAX] = { 0 };
		const int n_weeks = values_at(&weeks, slot, w), n = values_at(&alike, slot, a);
		int64_t daily = 0;
		if (n_weeks >= 2) {
			ret->nodes[POLICY_WEEKLY][slot] = (int16_t)w[(n_weeks - 1) / 2];
			daily = n == RUN_DAYS ? a[0] : 0;
		} else if (n >= POLICY_DAYS_MIN) {
			const int64_t latest = alike.v[0]->need[slot];
			daily = latest == UNKNOWN ? a[(n - 1) / 2] : MIN(a[(n - 1) / 2], latest);
		} else {
			daily = agreed(p, horizon, slot);
			daily = n ? MIN(a[0], daily) : daily;
		}
		ret->nodes[POLICY_DAILY][slot] = (int16_t)daily;
	}
}

/* ---- by working day of the month -------------------------------------------------------------- */

/* Whether the day needed clearly more than its weekday usually does at about that time, for half an hour in all. */
static bool is_peak(struct past *p, int64_t day)
{
	struct day *d = day_at(p, day);
	if (!d || d->kind != UNJUDGED)
		return d && d->kind == PEAK;
	struct samples around = { 0 };
	int64_t usual[POLICY_SLOTS];
	int above = 0;
	add_comparable(p, day, 7, LOOK_BACK, true, SAMPLES_MAX, &around);
	add_comparable(p, day, -7, LOOK_BACK, true, SAMPLES_MAX, &around);
	for (int slot = 0; slot < POLICY_SLOTS; slot++) {
		int64_t v[SAMPLES_MAX] = { 0 };
		usual[slot] = v[(values_at(&around, slot, v) - 1) / 3];
	}
	for (int slot = 0; slot < POLICY_SLOTS; slot++) {
		int64_t most = 0;
		for (int i = MAX(slot - HALF_HOUR, 0); i <= MIN(slot + HALF_HOUR, POLICY_SLOTS - 1);
		     i++)
			most = MAX(most, usual[i]);
		above += policy_exceeds(d->need[slot], most);
	}
	d->kind = above >= HALF_HOUR ? PEAK : ORDINARY;
	return d->kind == PEAK;
}

static int64_t median_of(const int16_t *need, int from, int to)
{
	int64_t sorted[HALF_HOUR] = { 0 };
	int n = 0;
	for (int i = MAX(from, 0); i < MIN(to, POLICY_SLOTS); i++)
		n = insert(sorted, n, need[i]);
	return sorted[n / 2];
}

/* The half hours before and after each slot cap it, because catching up with a cold start overstates the need. */
static void add_peak(struct past *p, int64_t day, int16_t *nodes)
{
	if (!is_peak(p, day))
		return;
	const int16_t *need = day_at(p, day)->need;
	for (int slot = 0; slot < POLICY_SLOTS; slot++) {
		const int64_t before = median_of(need, slot - HALF_HOUR, slot),
			      after = median_of(need, slot, slot + HALF_HOUR);
		nodes[slot] = (int16_t)MAX(nodes[slot], MIN(need[slot], MAX(before, after)));
	}
}

static bool was_quiet(struct past *p, int64_t day)
{
	const struct day *d = day_at(p, day);
	return d && d->measured && 4 * d->activity < p->activity;
}

/* With `infer`, working days on which hardly anybody came count as holidays, once work has resumed before `day`. */
static struct policy_month month_of(struct past *p, int64_t day, int back, bool infer)
{
	const struct policy_month all = policy_calendar_month(p->calendar, day, back);
	struct policy_month m = { 0 };
	int64_t resumed = MIN(day, p->today) - 1;
	while (was_quiet(p, resumed))
		resumed--;
	for (int i = 0; i < all.n; i++)
		if (!infer || all.days[i] > resumed || !was_quiet(p, all.days[i]))
			m.days[m.n++] = all.days[i];
	return m;
}

static int64_t next_working_day(const struct past *p, int64_t day, int step)
{
	int64_t next = day + step;
	while (llabs(next - day) < LOOK_BACK && !policy_calendar_works(p->calendar, next))
		next += step;
	return next;
}

/* The days at that position of the last months, the latest first; position < 0 counts from the end. The highest of them and of
 * their neighbors counts, because a cold close costs more than a forecast that is withdrawn. Returns whether one was a peak. */
static bool add_months(struct past *p, const struct policy_month months[MONTHS], int position,
                       int16_t *nodes)
{
	int64_t days[MONTHS];
	bool found = false;
	for (int i = 0; i < MONTHS; i++) {
		if (abs(position) > months[i].n)
			return false;
		days[i] = months[i].days[position > 0 ? position - 1 : months[i].n + position];
	}
	/* Two months ago alone: it was a quarter's end or an exception. */
	const struct day *oldest = day_at(p, days[MONTHS - 1]);
	if (oldest && oldest->measured && !is_peak(p, days[0]) && !is_peak(p, days[MONTHS - 1]))
		return false;
	for (int i = 0; i < MONTHS; i++) {
		if (!is_peak(p, days[i]))
			continue;
		found = true;
		add_peak(p, next_working_day(p, days[i], -1), nodes);
		add_peak(p, days[i], nodes);
		add_peak(p, next_working_day(p, days[i], 1), nodes);
	}
	return found;
}

static void plan_monthly(struct past *p, int64_t day, int16_t *nodes)
{
	bool found = false;
	for (int infer = 0; infer < 2; infer++) {
		const struct policy_month now = month_of(p, day, 0, infer);
		const int at = policy_month_position(&now, day), from_end = at - now.n - 1;
		const int reach = (now.n / 2) + 2; /* days near the middle count from both ends */
		struct policy_month months[MONTHS];
		if (!at)
			return;
		for (int i = 0; i < MONTHS; i++)
			months[i] = month_of(p, day, i + 1, infer);
		found |= at <= reach && add_months(p, months, at, nodes);
		found |= -from_end <= reach && add_months(p, months, from_end, nodes);
	}
	if (found) /* this close may be larger than the others */
		add_peak(p, next_working_day(p, day, -1), nodes);
}

/* ---- days on which the load did not come ------------------------------------------------------ */

static bool missed_ordinary(struct past *p, int64_t day)
{
	const struct day *d = day_at(p, day);
	struct policy_plan plan = { 0 };
	int64_t planned = 0, least = POLICY_NODES_MAX;
	if (!d || !d->measured)
		return false;
	plan_ordinary(p, day, &plan);
	for (int slot = 0; slot < POLICY_SLOTS; slot++) {
		planned += plan.nodes[POLICY_WEEKLY][slot];
		least = MIN(least, plan.nodes[POLICY_WEEKLY][slot]);
	}
	return 8 * d->activity < planned - (least * POLICY_SLOTS);
}

static bool missed_peak(struct past *p, int64_t day)
{
	static const int16_t none[POLICY_SLOTS];
	const struct day *d = day_at(p, day);
	int16_t nodes[POLICY_SLOTS] = { 0 };
	if (!d || !d->measured || is_peak(p, day))
		return false;
	plan_monthly(p, day, nodes);
	return memcmp(nodes, none, sizeof(none)) != 0;
}

/* Two misses in a row suspend a source; one may be a holiday. Only the days after the turn of the month suspend a close, because
 * misses before it are common: the close of a quarter begins earlier than the others. */
static void suspend(struct past *p, int64_t day, struct policy_plan *plan)
{
	const struct policy_month m = policy_calendar_month(p->calendar, day, 0);
	const int at = policy_month_position(&m, day);
	const int64_t last = next_working_day(p, day, -1), before = next_working_day(p, last, -1);
	if (at > 2 && 2 * at <= m.n && missed_peak(p, last) && missed_peak(p, before))
		memset(plan->nodes[POLICY_MONTHLY], 0, sizeof(plan->nodes[0]));
	if (at && missed_ordinary(p, last) && missed_ordinary(p, before))
		memset(plan->nodes[POLICY_WEEKLY], 0, sizeof(plan->nodes[0]));
}

void policy_plan_days(const struct policy_history *h, const struct policy_calendar *c,
                      int64_t today, int64_t first, size_t n, struct policy_plan *ret)
{
	autofree struct past *p = xcalloc(1, sizeof(*p));
	p->calendar = c;
	p->today = today;
	load(h, p);
	memset(ret, 0, n * sizeof(*ret));
	for (size_t i = 0; i < n; i++) {
		const int64_t day = first + (int64_t)i;
		plan_ordinary(p, day, &ret[i]);
		plan_monthly(p, day, ret[i].nodes[POLICY_MONTHLY]);
		suspend(p, day, &ret[i]);
	}
}
