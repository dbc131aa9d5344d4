#include "scaler/policy/foresee.h"

#include <sys/param.h>

#include "scaler/policy/cycle.h"

enum {
	MINUTE_MS = 60000,
	LULL_MIN = 15,
	LEAD_MIN = 10,     /* covers a machine's boot, also before one has been measured */
	LEAD_MIN_MAX = 30, /* for slower ones */
	MEASURED_MIN = 5,  /* fewer minutes contradict no forecast */
	ABSENCE_MIN = 360, /* so long a missing load cancels later rises of its size */
	PLANS = 3,
};

/* In minutes. A close has few samples of its start time, and a cold one costs most, so it gets wider margins. */
static const struct margins {
	int64_t early;  /* beyond the lead time */
	int64_t grace;  /* for the load to come */
	int64_t absent; /* of missing load, which cancel later rises */
} margins[POLICY_LEARNED] = {
	[POLICY_DAILY] = { 0, 15, 20 },
	[POLICY_WEEKLY] = { 0, 15, 20 },
	[POLICY_MONTHLY] = { 10, 20, 60 },
};

struct policy_forecast *policy_forecast_new(void)
{
	struct policy_forecast *f = xcalloc(1, sizeof(*f));
	f->history = policy_history_new();
	return f;
}

struct policy_forecast *policy_forecast_copy(const struct policy_forecast *f)
{
	struct policy_forecast *copy = xcalloc(1, sizeof(*copy));
	copy->history = policy_history_copy(f->history);
	if (f->calendar) {
		copy->calendar = xmalloc(sizeof(*copy->calendar));
		*copy->calendar = *f->calendar;
	}
	copy->error = f->error ? xstrdup(f->error) : NULL;
	policy_usage_add(&copy->usage, &f->usage);
	return copy;
}

void policy_forecast_free(struct policy_forecast *f)
{
	if (!f)
		return;
	policy_history_free(f->history);
	policy_usage_release(&f->usage);
	free(f->calendar);
	free(f->error);
	free(f->plans);
	free(f);
}

static void forget_plans(struct policy_forecast *f)
{
	free(TAKE_PTR(f->plans));
	f->minute = 0;
}

int policy_forecast_configure(struct policy_forecast *f, const char *text, const char *zone,
                              struct err *err)
{
	forget_plans(f);
	free(TAKE_PTR(f->calendar));
	free(TAKE_PTR(f->error));
	if (!text && !zone)
		return 0;
	f->calendar = xmalloc(sizeof(*f->calendar));
	const int rc = policy_calendar_parse(text, zone, f->calendar, err);
	f->error = rc < 0 ? xstrdup(err->msg) : NULL;
	return rc;
}

const struct policy_calendar *policy_forecast_calendar(const struct policy_forecast *f)
{
	return f->calendar ? f->calendar : &policy_calendar_default;
}

void policy_forecast_restore(struct policy_forecast *f, struct policy_history *h)
{
	policy_history_append(h, f->history);
	policy_history_free(f->history);
	f->history = h;
	forget_plans(f);
}

/* ---- the plans against the demand ------------------------------------------------------------- */

/* One source's plan and the demand, by minutes from now, in nodes above minReplicas. */
struct view {
	const struct policy_forecast *f;
	enum policy_source source;
	int64_t minute; /* now, from the start of the first plan, by the wall clock */
	int64_t min;
	const int16_t *now; /* after the last measured minute */
};

static int64_t planned(const struct view *v, int64_t minutes)
{
	const int64_t slot = (v->minute + minutes) / POLICY_SLOT_MIN;
	return MAX(v->f->plans[slot / POLICY_SLOTS].nodes[v->source][slot % POLICY_SLOTS] - v->min,
	           0);
}

/* Whether a load of half this size was planned for the last hours, and not half of that came. */
static bool is_absent(const struct view *v, int64_t nodes)
{
	int64_t missing = 0;
	for (int64_t m = -ABSENCE_MIN; m < 0; m++) {
		if (4 * (v->now[m] - v->min) >= nodes)
			return false;
		missing += m < -margins[v->source].grace && v->now[m] >= 0 &&
		           2 * planned(v, m) >= nodes;
	}
	return missing >= margins[v->source].absent;
}

static int64_t learned(const struct view *v, int64_t lead)
{
	const struct margins *margin = &margins[v->source];
	int64_t ahead = 0, due = POLICY_NODES_MAX, came = 0, measured = 0;
	for (int64_t m = 0; m <= lead + margin->early; m++)
		ahead = MAX(ahead, planned(v, m));
	for (int64_t m = -margin->grace; m < 0; m++) {
		due = MIN(due, planned(v, m));
		came = MAX(came, v->now[m] - v->min);
		measured += v->now[m] >= 0;
	}
	if (ahead == 0 || is_absent(v, ahead))
		return 0;
	if (measured < MEASURED_MIN)
		return v->min + ahead;
	/* Without a rise the measured demand decides, except just after a gap in it. */
	if (!policy_exceeds(v->min + ahead, v->min + due))
		return v->now[-1] < 0 && came ? v->min + MIN(ahead, came) : 0;
	/* A few early users who stay away are no evidence against the crowd. */
	if (4 * (due - came) >= ahead)
		ahead = ahead * came / due;
	return ahead ? v->min + ahead : 0;
}

static void foresee_days(struct policy_forecast *f, const struct source_limits *l,
                         const int16_t *now, int64_t real_ms, int64_t lead, struct policy_state *s)
{
	const struct policy_calendar *c = policy_forecast_calendar(f);
	const int64_t today = policy_calendar_day(c, real_ms);
	const int minute = policy_calendar_minute(c, real_ms);
	if (policy_history_days(f->history) < 2)
		return;
	const bool may_wait = today == f->today + 1 && minute < f->replan_minute;
	if (!f->plans || (f->today != today && !may_wait)) {
		f->plans = xreallocarray(f->plans, PLANS, sizeof(*f->plans));
		f->today = today;
		policy_plan_days(f->history, c, today, today - 1, PLANS, f->plans);
	}
	struct view v = { .f = f,
		          .minute = ((today - f->today + 1) * POLICY_MINUTES) + minute,
		          .min = l->min,
		          .now = now };
	for (int source = POLICY_LEARNED - 1; source >= 0; source--) {
		v.source = (enum policy_source)source;
		const int64_t nodes = learned(&v, lead);
		if (nodes > s->forecast) {
			s->forecast = nodes;
			s->forecast_source = source;
		}
	}
}

void policy_foresee(struct policy_forecast *f, const struct source_limits *l, int64_t real_ms,
                    struct policy_state *s)
{
	if (f->minute == (real_ms / MINUTE_MS) + 1)
		return;
	f->minute = (real_ms / MINUTE_MS) + 1;
	const struct policy_calendar *c = policy_forecast_calendar(f);
	const int64_t start = (s->start_ms + s->warm_ms + MINUTE_MS - 1) / MINUTE_MS;
	const int64_t lead = MIN(MAX(start + 2, LEAD_MIN), LEAD_MIN_MAX);
	struct policy_cycle cycle = { 0 };
	s->forecast = policy_calendar_declared(c, real_ms, real_ms + (lead * MINUTE_MS));
	s->forecast_source = s->forecast ? POLICY_DECLARED : 0;
	if (c->learn) {
		int16_t recent[POLICY_CYCLE_MINUTES];
		policy_history_recent(f->history, real_ms, ARRAY_LEN(recent), recent);
		foresee_days(f, l, recent + ARRAY_LEN(recent), real_ms, lead, s);
		policy_cycle_find(recent, ARRAY_LEN(recent), MIN(start, POLICY_HORIZON_MIN_MAX),
		                  LULL_MIN, &cycle);
	}
	s->cycle = cycle.nodes;
	s->period_min = cycle.period_min;
	s->calm = cycle.period_min ? cycle.calm_nodes + 1 : 0;
}

void policy_forecast_note(struct policy_forecast *f, const struct source_limits *l,
                          const struct source_snapshot *snap, int64_t real_ms,
                          const struct policy_state *s)
{
	policy_history_note(f->history, real_ms, s->need);
	policy_usage_note(&f->usage, policy_calendar_day(policy_forecast_calendar(f), real_ms),
	                  real_ms, snap->nodes + snap->draining, l, s);
}
