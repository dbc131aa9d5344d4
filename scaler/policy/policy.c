#include "scaler/policy/policy.h"

#include <math.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "scaler/policy/demand.h"
#include "scaler/policy/plan.h"

static void say(struct policy_decision *d, const char *fmt, ...)
	__attribute__((format(printf, 2, 3)));
static void say(struct policy_decision *d, const char *fmt, ...)
{
	va_list ap;
	va_start(ap, fmt);
	(void)vsnprintf(d->reason, sizeof(d->reason), fmt, ap);
	va_end(ap);
}

/* ---- the window ------------------------------------------------------------------------------- */

static int64_t slice_ms(const struct source_limits *l)
{
	return at_least(l->scale_in_window_ms / (POLICY_BUCKETS - 1), 1);
}

int64_t policy_window_at(const struct policy_state *s, size_t i)
{
	return s->slice - (s->slice - (int64_t)i) % POLICY_BUCKETS;
}

void policy_window_put(struct policy_state *s, int64_t slice, int64_t need)
{
	/* Slices that went far back have another length: the window was changed. */
	if (slice <= s->slice - POLICY_BUCKETS || slice >= s->slice + POLICY_BUCKETS) {
		memset(s->slice_need, 0, sizeof(s->slice_need));
		s->slice = slice;
	}
	for (; s->slice < slice; s->slice++)
		s->slice_need[(s->slice + 1) % POLICY_BUCKETS] = 0;
	uint16_t kept = (uint16_t)(1 + (need > POLICY_NEED_MAX ? POLICY_NEED_MAX : need));
	uint16_t *at = &s->slice_need[slice % POLICY_BUCKETS];
	*at = kept > *at ? kept : *at;
}

static void remember(const struct source_limits *l, struct policy_state *s, int64_t now,
                     int64_t need)
{
	policy_window_put(s, now / slice_ms(l) + 1, need);
	s->kept = at_least(s->kept, need);
}

static int64_t peak(const struct source_limits *l, const struct policy_state *s, int64_t now,
                    int64_t slices)
{
	int64_t slice = now / slice_ms(l) + 1, most = 0;
	for (size_t i = 0; i < POLICY_BUCKETS; i++) {
		int64_t at = policy_window_at(s, i);
		if (s->slice_need[i] && at > slice - slices && at <= slice)
			most = at_least(most, s->slice_need[i] - 1);
	}
	return most;
}

static bool lull(const struct policy_state *s)
{
	return s->calm > 0 && (double)(s->calm - 1) <= POLICY_LULL * (double)s->desired;
}

/* Of the window; when the cycles foresee a lull: of a short one, and what the lull needs. */
static int64_t most_needed(const struct source_limits *l, const struct policy_state *s, int64_t now)
{
	int64_t most = peak(l, s, now, POLICY_BUCKETS);
	if (!lull(s) || s->calm > most)
		return most;
	return at_least(s->calm - 1, peak(l, s, now, POLICY_CALM_SLICES));
}

/* After a start, a silence or an FE that began anew nothing is known of the past: what is there counts as
 * needed, so that only a whole window of quiet takes a node away. */
static void begin(const struct source_limits *l, const struct source_snapshot *snap,
                  struct policy_state *s, int64_t now)
{
	if (s->begun && s->epoch == snap->epoch && now - s->last_ms <= POLICY_GAP_MS)
		return;
	if (!s->begun) {
		s->desired = clamp(at_least(snap->nodes, l->replicas), l);
		s->start_ms = POLICY_START_MS;
	}
	s->begun = true;
	s->sees_work &= s->epoch == snap->epoch;
	s->epoch = snap->epoch;
	s->queue_since_ms = 0;
	s->raised_ms = 0;
	s->joined_ms = 0;
	s->waiting_milli = -1;
	s->overload_ms = 0;
	s->above_ms = 0;
	s->pileup = (struct policy_pileup){ 0 };
	remember(l, s, now, s->desired);
}

/* ---- measured and ordered nodes --------------------------------------------------------------- */

/* Load that goes on needs its last nodes again soon, more often than not. */
static int64_t with_spare(const struct source_limits *l, const struct demand *d,
                          const struct policy_state *s, int64_t now, int64_t most)
{
	const double used = (double)s->busy_milli / 1000 / (double)d->node_slots;
	const bool goes_on = 2 * most > s->kept;
	if (most == 0 || lull(s) || used < POLICY_IN_USE * (double)most)
		return most;
	if (goes_on && within_windows(l, s->missed_ms, now, POLICY_KEPT_WINDOWS))
		return s->kept;
	return most + ((goes_on || most == s->kept - 1) &&
	               within_windows(l, s->needed_ms, now, POLICY_SPARE_WINDOWS));
}

/* Returns the most that the window needed. */
static int64_t follow_window(const struct source_limits *l, const struct demand *d, int64_t now,
                             struct policy_state *s)
{
	const int64_t need =
		d->distorted ? at_most(d->measured, at_least(s->kept, 1)) : d->measured;
	if (need > s->kept && d->order &&
	    within_windows(l, s->stepped_ms, now, POLICY_MISSED_WINDOWS))
		s->missed_ms = now;
	remember(l, s, now, need);
	remember(l, s, now, clamp(s->cycle, l)); /* which varies from minute to minute */
	const int64_t most = clamp(most_needed(l, s, now), l);
	if (most >= s->kept)
		s->needed_ms = now;
	/* A node that the cycles need within minutes would be ordered again before it has paid. */
	const int64_t wanted = at_least(with_spare(l, d, s, now, most), s->calm - 1);
	const int64_t kept = clamp(at_most(wanted, s->kept), l);
	if (kept < s->kept)
		s->stepped_ms = now;
	s->kept = kept;
	return most;
}

/* From the second period on, the order falls only as far as shorter service times explain. The rest is a change of the load. */
static int64_t warmed_order(const struct demand *d, struct policy_state *s)
{
	int64_t nodes = at_most(s->ordered, d->average);
	if (d->period_ended > 1)
		nodes = at_least(nodes, (int64_t)fmin((double)s->ordered,
		                                      (double)s->cold_milli / 1000 * d->service_s));
	else
		s->cold_milli =
			(int64_t)fmin(1e15, ceil(1000 * (double)nodes / fmax(d->service_s, 1e-6)));
	return nodes;
}

/* An order stands until its queue has been gone for a while. It then follows the average down while the nodes warm up. The window
 * takes over after that, or as soon as the load itself falls. */
static void follow_order(const struct source_limits *l, const struct demand *d, int64_t now,
                         struct policy_state *s)
{
	const double settle_s = fmax(beats(d, POLICY_SETTLE_BEATS),
	                             fmin(2 * d->service_s, beats(d, POLICY_LONGEST_BEATS)));
	const int64_t due_ms = s->called_ms + (int64_t)(1000 * settle_s);
	if (now < due_ms) {
		s->ordered = at_least(s->ordered, d->order);
	} else if (s->ordered && d->period_ended > 1 && s->last_ms >= due_ms &&
	           (double)d->average < POLICY_WARMING * (double)s->ordered) {
		remember(l, s, now, s->ordered);
		s->ordered = 0;
	} else if (s->ordered && d->distorted) {
		if (s->last_ms < due_ms || d->period_ended)
			s->ordered = warmed_order(d, s);
	} else if (s->ordered) {
		if (s->last_ms >= due_ms)
			remember(l, s, now, warmed_order(d, s));
		s->ordered = 0;
	}
}

/* A BE stays for good, so one is added for each window of overload. A moment without overload cancels several with it. */
static int64_t most_backends(const struct source_limits *l, const struct source_snapshot *snap,
                             const struct demand *d, int64_t now, struct policy_state *s)
{
	const int64_t have = at_least(at_least(s->desired, snap->nodes), 1);
	const int64_t passed_ms =
		s->last_ms && now - s->last_ms <= POLICY_GAP_MS ? at_least(now - s->last_ms, 0) : 0;
	/* A queue that has called for nodes counts until it is empty, also while it shortens. */
	const bool calls = s->called_ms == now && s->ordered > have;
	const bool overloaded = (calls || d->measured > have) && snap->nodes >= have;
	s->overload_ms =
		at_least(s->overload_ms + (overloaded ? passed_ms : -POLICY_RELIEF * passed_ms), 0);
	if (!overloaded || s->overload_ms < l->scale_in_window_ms)
		return have;
	s->overload_ms = 0;
	return have + 1;
}

/* By now the nodes that were ordered have joined, or all of them that are still wanted. A time above the limit shows a lack of
 * machines, such as a quota, and says nothing about the next start. */
static void note_start(struct policy_state *s, int64_t now, int64_t limit_ms)
{
	const int64_t took_ms = now - s->raised_ms;
	if (took_ms > limit_ms)
		return;
	s->start_ms = s->start_ms == POLICY_START_MS ? took_ms : (s->start_ms + took_ms) / 2;
}

static void learn_start(const struct source_limits *l, const struct source_snapshot *snap,
                        int64_t want, int64_t now, struct policy_state *s)
{
	/* No node starts while KEDA is paused or limits the rate. */
	const bool placed = l->replicas < 0 || l->replicas > snap->nodes;
	if (s->raised_ms && placed && l->replicas > at_least(s->replicas, 0) &&
	    now - s->raised_ms > POLICY_PLACING_MAX_MS)
		s->raised_ms = now;
	s->replicas = l->replicas;
	if (s->raised_ms && snap->nodes >= s->desired) {
		note_start(s, now, POLICY_START_MAX_MS);
		s->raised_ms = 0;
		s->joined_ms = now;
	} else if (s->raised_ms && snap->nodes >= want) {
		/* A cancelled order gives a lower bound. */
		if (placed && now - s->raised_ms > s->start_ms)
			note_start(s, now, POLICY_CANCELLED_MAX_MS);
		s->raised_ms = 0;
	}
	if (s->joined_ms && snap->idle_nodes == 0 && snap->tasks > 0) {
		s->warm_ms = (s->warm_ms + (now - s->joined_ms)) / 2;
		s->joined_ms = 0;
	} else if (snap->pending == 0) {
		s->joined_ms = 0; /* nothing is left for them: no measure of their warmth */
	}
	if (want > s->desired) {
		s->raised_ms = snap->nodes < want ? now : 0;
		s->joined_ms = 0;
	}
}

/* ---- reasons ---------------------------------------------------------------------------------- */

struct step {
	const struct source_limits *l;
	const struct source_snapshot *snap;
	const struct policy_state *s;
	struct demand d;
	int64_t now;
	int64_t was;      /* desired before this step */
	int64_t most;     /* that the window needed */
	int64_t foreseen; /* by prior days or by cycles within the day */
	int64_t want;     /* before the rules for BEs and for StarRocks */
};

static bool by_forecast(const struct step *t)
{
	return t->foreseen >= t->s->desired && t->foreseen > at_least(t->d.measured, t->s->ordered);
}

static void say_forecast(const struct step *t, const char *kind, struct policy_decision *ret)
{
	if (t->foreseen > clamp(t->s->forecast, t->l))
		say(ret, "%s: the last cycles of %lld min needed %lld nodes about now", kind,
		    (long long)t->s->period_min, (long long)t->foreseen);
	else
		say(ret, "%s: %s %lld nodes about now", kind,
		    policy_source_text(t->s->forecast_source), (long long)t->foreseen);
}

static void say_work(const struct step *t, const char *kind, struct policy_decision *ret)
{
	say(ret, "%s: the CPUs of %.1f nodes are busy on average; the target is %.0f%%", kind,
	    t->d.work, 100 * t->d.target);
}

static void say_up(const struct step *t, struct policy_decision *ret)
{
	const struct demand *d = &t->d;
	const char *kind = d->panic ? "panic" : "queue";
	if (by_forecast(t))
		say_forecast(t, "forecast", ret);
	else if (d->waiting > 0)
		say(ret, "%s: %lld slots wait up to %.1f s, %lld run",
		    d->surging || d->lasting ? "crowd" : kind, (long long)d->waiting,
		    t->snap->oldest_wait_s, (long long)d->running);
	else if (t->s->desired > t->l->min &&
	         at_least(d->for_contention, d->for_work + t->snap->blacklisted) >= t->s->desired)
		say_work(t, "work", ret);
	else if (t->s->desired > t->l->min && t->l->headroom > 0 && t->s->busy_milli)
		say(ret, "headroom: %.1f slots are busy on average",
		    (double)t->s->busy_milli / 1000);
	else if (t->s->desired > t->l->min && d->running > 0)
		say(ret, "load: %lld slots are busy", (long long)d->running);
	else
		say(ret, "floor: at least %lld", (long long)t->s->desired);
}

static void say_down(const struct step *t, struct policy_decision *ret)
{
	const struct policy_state *s = t->s;
	if (t->was > t->l->max)
		say(ret, "maxReplicas is %lld", (long long)t->l->max);
	else if (s->stepped_ms != t->now)
		say(ret,
		    "down: no queue or forecast calls for more; %.1f slots are busy on average",
		    (double)s->busy_milli / 1000);
	else if (s->calm > 0 && (double)(s->calm - 1) <= POLICY_LULL * (double)t->was)
		say(ret, "down: cycles of %lld min foresee a lull, at most %lld nodes",
		    (long long)s->period_min, (long long)t->most);
	else
		say(ret, "down: at most %lld needed for %lld s", (long long)t->most,
		    (long long)(t->l->scale_in_window_ms / 1000));
}

/* Why nodes stay that this snapshot does not call for. */
static void say_surplus(const struct step *t, struct policy_decision *ret)
{
	const struct policy_state *s = t->s;
	if (t->want < s->desired)
		say(ret, "hold: every node runs something, and %s",
		    t->snap->overcommits ? "StarRocks cannot drain one"
		                         : "its queries may outlast a drain");
	else if (by_forecast(t))
		say_forecast(t, "hold", ret);
	else if (s->kept < s->desired)
		say(ret, "hold: %lld ordered for an overload, until the load is measured",
		    (long long)s->desired);
	else if (t->most < s->kept && s->calm > s->kept)
		say(ret,
		    "hold: the last cycles of %lld min needed %lld nodes within minutes from now",
		    (long long)s->period_min, (long long)(s->calm - 1));
	else if (t->most < s->kept &&
	         within_windows(t->l, s->missed_ms, t->now, POLICY_KEPT_WINDOWS))
		say(ret, "hold: the last node taken was missed %lld s ago",
		    (long long)((t->now - s->missed_ms) / 1000));
	else if (t->most < s->kept)
		say(ret, "hold: %lld needed, and one more until %lld s ago", (long long)t->most,
		    (long long)((t->now - s->needed_ms) / 1000));
	else
		say(ret, "hold: %lld needed within the last %lld s", (long long)t->most,
		    (long long)(t->l->scale_in_window_ms / 1000));
}

static void say_unchanged(const struct step *t, struct policy_decision *ret)
{
	const struct demand *d = &t->d;
	const int64_t desired = t->s->desired, need = at_least(d->order, d->measured);
	const bool tolerated = d->waiting > 0 && t->s->called_ms != t->now;
	if (t->snap->holds_data && (need > desired || (d->waiting > 0 && t->s->ordered > desired)))
		say(ret, "hold: a BE is added after %lld s of overload; %lld s so far",
		    (long long)(t->l->scale_in_window_ms / 1000),
		    (long long)(t->s->overload_ms / 1000));
	else if (tolerated && d->on_target)
		say(ret, "hold: the queue drains sooner than the wait target (%.1f s)",
		    t->l->wait_target_s);
	else if (tolerated)
		say(ret, "hold: the queue drains sooner than a node starts (%.1f s)", d->start_s);
	else if (d->waiting > 0 && desired == t->l->max)
		say(ret, "at maxReplicas, %lld slots wait", (long long)d->waiting);
	else if (need < desired && d->waiting == 0)
		say_surplus(t, ret);
	else if (t->snap->nodes < desired)
		say(ret, "up: %lld of %lld nodes are there", (long long)t->snap->nodes,
		    (long long)desired);
	else if (d->waiting > 0)
		say(ret, "hold: %lld nodes are clearing the queue", (long long)desired);
	else if (t->snap->needs_node && desired == 1 && t->l->min == 0 && !t->snap->slots_asked)
		say(ret, "floor: one node stays, because StarRocks fails queries without one");
	else if (t->s->above_ms && t->l->caps_work && desired >= t->l->work_max)
		say_work(t, "at maxReplicasWithoutQueue", ret);
	else if (t->snap->unmeasured && d->for_work >= desired && desired > 0)
		say(ret, "hold: %lld busy nodes report no usable CPU figure",
		    (long long)t->snap->unmeasured);
	else
		say(ret, desired ? "steady" : "idle");
}

/* ---- the step --------------------------------------------------------------------------------- */

void policy_adopt(const struct source_limits *limits, int64_t now_ms, int64_t desired,
                  struct policy_state *state)
{
	/* The leader's earlier numbers included orders and forecasts, which must end here too. */
	const int64_t most = 1 + at_most(desired, POLICY_NEED_MAX);
	for (size_t i = 0; i < POLICY_BUCKETS; i++)
		state->slice_need[i] = (uint16_t)at_most(state->slice_need[i], most);
	state->ordered = at_most(state->ordered, desired);
	state->desired = state->kept = desired;
	remember(limits, state, now_ms, desired);
}

void policy_step(const struct source_limits *limits, const struct source_snapshot *snap,
                 int64_t now_ms, struct policy_state *state, struct policy_decision *ret)
{
	memset(ret, 0, sizeof(*ret));
	begin(limits, snap, state, now_ms);
	struct step t = {
		.l = limits, .snap = snap, .s = state, .now = now_ms, .was = state->desired
	};
	t.d = policy_demand(limits, snap, state, now_ms);
	follow_order(limits, &t.d, now_ms, state);
	t.most = follow_window(limits, &t.d, now_ms, state);
	t.foreseen = clamp(snap->holds_data ? 0 : at_least(state->forecast, state->cycle), limits);
	t.want = at_least(at_least(state->kept, state->ordered), t.foreseen);
	int64_t desired = t.want;
	if (snap->holds_data)
		desired = at_most(desired, most_backends(limits, snap, &t.d, now_ms, state));
	if (policy_keeps_busy_nodes(limits, snap))
		desired = at_least(desired, at_most(t.was, snap->nodes - snap->idle_nodes));
	desired = clamp(desired, limits);
	learn_start(limits, snap, desired, now_ms, state);
	state->desired = ret->desired = desired;
	state->need = t.d.measured;
	state->last_ms = now_ms;
	ret->active = desired > 0 || source_is_busy(snap);
	if (desired > t.was)
		say_up(&t, ret);
	else if (desired < t.was)
		say_down(&t, ret);
	else
		say_unchanged(&t, ret);
	if (snap->unqueued) {
		struct policy_decision of = *ret;
		say(ret, "query queue off; %.*s", POLICY_REASON_MAX - 20, of.reason);
	}
}
