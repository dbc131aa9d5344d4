#include "scaler/policy/policy.h"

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

/* By prior days or by cycles within the day. */
static int64_t foreseen(const struct source_limits *l, const struct policy_state *s)
{
	return clamp(at_least(s->forecast, s->cycle), l);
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
	s->epoch = snap->epoch;
	s->queue_since_ms = 0;
	s->raised_ms = 0;
	s->joined_ms = 0;
	s->queued_ms = -1;
	remember(l, s, now, s->desired);
}

/* ---- up and down ------------------------------------------------------------------------------ */

static void learn_start(const struct source_snapshot *snap, struct policy_state *s, int64_t now)
{
	if (s->raised_ms && snap->nodes >= s->desired) {
		s->start_ms = (s->start_ms + (now - s->raised_ms)) / 2;
		s->raised_ms = 0;
		s->joined_ms = now;
	}
	if (s->joined_ms && snap->idle_nodes == 0 && snap->tasks > 0) {
		s->warm_ms = (s->warm_ms + (now - s->joined_ms)) / 2;
		s->joined_ms = 0;
	} else if (snap->pending == 0) {
		s->joined_ms = 0; /* nothing is left for them: no measure of their warmth */
	}
}

/* want: the need, or a forecast when that is more. */
static void raise(const struct source_limits *l, const struct demand *d,
                  const struct source_snapshot *snap, int64_t want, int64_t now,
                  struct policy_state *s, struct policy_decision *ret)
{
	if (s->stepped_ms && now - s->stepped_ms < POLICY_MISSED_WINDOWS * l->scale_in_window_ms)
		s->missed_ms = now;
	s->desired = want;
	s->raised_ms = now;
	s->joined_ms = 0;
	if (want > d->need && want > clamp(s->forecast, l))
		say(ret, "forecast: the last cycles of %lld min needed %lld nodes about now",
		    (long long)s->period_min, (long long)want);
	else if (want > d->need)
		say(ret, "forecast: %s %lld nodes about now",
		    policy_source_text(s->forecast_source), (long long)want);
	else if (d->waiting == 0 && l->headroom > 0 && s->busy_milli && want > l->min)
		say(ret, "headroom: %.1f slots are busy on average", (double)s->busy_milli / 1000);
	else if (d->waiting == 0)
		say(ret, "floor: at least %lld", (long long)d->need);
	else
		say(ret, "%s: %lld slots wait up to %.1f s, %lld run", d->panic ? "panic" : "queue",
		    (long long)d->waiting, snap->oldest_wait_s, (long long)d->running);
}

static bool missed(const struct source_limits *l, const struct policy_state *s, int64_t now)
{
	return s->missed_ms && now - s->missed_ms < POLICY_KEPT_WINDOWS * l->scale_in_window_ms &&
	       !lull(s);
}

/* Load that goes on needs its last node again soon, more often than not. One that has yet to come is no such node. */
static bool spare(const struct source_limits *l, const struct source_snapshot *snap,
                  const struct policy_state *s, int64_t now, int64_t most)
{
	return most > 0 && most == s->desired - 1 && snap->nodes >= s->desired && !lull(s) &&
	       now - s->needed_ms < POLICY_SPARE_WINDOWS * l->scale_in_window_ms;
}

/* Whether one node less is right now, of which the window needed `most`; else why not. */
static bool may_lower(const struct source_limits *l, const struct source_snapshot *snap,
                      const struct policy_state *s, int64_t now, int64_t most,
                      struct policy_decision *ret)
{
	if (now - s->stepped_ms < POLICY_STEP_MS && s->stepped_ms)
		say(ret, "hold: a node was taken %.1f s ago", (double)(now - s->stepped_ms) / 1000);
	else if (missed(l, s, now))
		say(ret, "hold: the last node taken was missed %lld s ago",
		    (long long)((now - s->missed_ms) / 1000));
	else if (s->calm > s->desired) /* it would be ordered again before it has paid */
		say(ret,
		    "hold: the last cycles of %lld min needed %lld nodes within minutes from now",
		    (long long)s->period_min, (long long)(s->calm - 1));
	else if (spare(l, snap, s, now, most))
		say(ret, "hold: %lld needed, and one more until %lld s ago", (long long)most,
		    (long long)((now - s->needed_ms) / 1000));
	else if (snap->nodes + snap->draining > s->desired &&
	         (snap->draining || now - s->stepped_ms < POLICY_LEAVE_MS))
		say(ret, "hold: %lld nodes until the last one taken has left",
		    (long long)(snap->nodes + snap->draining));
	else if (snap->nodes - snap->idle_nodes >= s->desired)
		say(ret, "hold: every node runs something");
	else if (s->desired == 1 && source_is_busy(snap))
		say(ret, "hold: not idle");
	else
		return true;
	return false;
}

/* Each step waits for the HPA's sync and for the pods to end, so single steps would keep a large surplus for many minutes. */
static int64_t lowered(const struct source_snapshot *snap, const struct policy_state *s,
                       int64_t most)
{
	int64_t needed = at_least(most, s->calm - 1);
	int64_t surplus = s->desired - at_least(needed, snap->nodes - snap->idle_nodes);
	return s->desired - (surplus >= POLICY_SURPLUS ? surplus / 2 : 1);
}

static void say_down(const struct source_limits *l, const struct policy_state *s, int64_t most,
                     struct policy_decision *ret)
{
	if (lull(s) && most >= s->calm - 1)
		say(ret, "down: cycles of %lld min foresee a lull, at most %lld nodes",
		    (long long)s->period_min, (long long)most);
	else
		say(ret, "down: at most %lld needed for %lld s", (long long)most,
		    (long long)(l->scale_in_window_ms / 1000));
}

static void settle(const struct source_limits *l, const struct demand *d,
                   const struct source_snapshot *snap, int64_t now, struct policy_state *s,
                   struct policy_decision *ret)
{
	int64_t most = most_needed(l, s, now), want = at_least(d->need, foreseen(l, s));
	if (most >= s->desired)
		s->needed_ms = now;
	if (s->desired > l->max) {
		s->desired = l->max;
		say(ret, "maxReplicas is %lld", (long long)l->max);
	} else if (want > s->desired) {
		raise(l, d, snap, want, now, s, ret);
	} else if (most < s->desired && may_lower(l, snap, s, now, most, ret)) {
		say_down(l, s, most, ret);
		s->desired = lowered(snap, s, most);
		s->stepped_ms = now;
		s->raised_ms = 0;
	} else if (want >= s->desired && d->need < s->desired && want > clamp(s->forecast, l)) {
		say(ret, "hold: the last cycles of %lld min needed %lld nodes about now",
		    (long long)s->period_min, (long long)s->cycle);
	} else if (want >= s->desired && d->need < s->desired) {
		say(ret, "hold: %s %lld nodes about now", policy_source_text(s->forecast_source),
		    (long long)s->forecast);
	} else if (most >= s->desired && d->need < s->desired) {
		say(ret, "hold: %lld needed within the last %lld s", (long long)most,
		    (long long)(l->scale_in_window_ms / 1000));
	} else if (!d->worth && d->on_target) {
		say(ret, "hold: the queue drains sooner than the wait target (%.1f s)",
		    l->wait_target_s);
	} else if (!d->worth) {
		say(ret, "hold: the queue drains sooner than a node starts (%.1f s)", d->start_s);
	} else if (s->desired == l->max && d->waiting > 0) {
		say(ret, "at maxReplicas, %lld slots wait", (long long)d->waiting);
	} else if (most >= s->desired && snap->nodes < s->desired) {
		say(ret, "up: %lld of %lld nodes are there", (long long)snap->nodes,
		    (long long)s->desired);
	} else if (snap->needs_node && s->desired == 1 && l->min == 0 && !snap->slots_asked) {
		say(ret, "floor: one node stays, because StarRocks fails queries without one");
	} else if (most >= s->desired) {
		say(ret, s->desired ? "steady" : "idle");
	}
}

void policy_adopt(const struct source_limits *limits, int64_t now_ms, int64_t desired,
                  struct policy_state *state)
{
	state->desired = desired;
	remember(limits, state, now_ms, desired);
}

void policy_step(const struct source_limits *limits, const struct source_snapshot *snap,
                 int64_t now_ms, struct policy_state *state, struct policy_decision *ret)
{
	memset(ret, 0, sizeof(*ret));
	begin(limits, snap, state, now_ms);
	struct demand d = policy_demand(limits, snap, state, now_ms);
	state->need = d.need;
	remember(limits, state, now_ms, at_least(d.need, foreseen(limits, state)));
	learn_start(snap, state, now_ms);
	settle(limits, &d, snap, now_ms, state, ret);
	state->last_ms = now_ms;
	ret->desired = state->desired;
	ret->active = state->desired > 0 || source_is_busy(snap);
	if (snap->unqueued) {
		struct policy_decision of = *ret;
		say(ret, "query queue off; %.*s", POLICY_REASON_MAX - 20, of.reason);
	}
}
