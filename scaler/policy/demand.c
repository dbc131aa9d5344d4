#include "scaler/policy/demand.h"

#include <math.h>

static int64_t nodes_for(double slots, const struct demand *d)
{
	return (int64_t)ceil((fmin(slots, 1e15) / (double)d->node_slots) - 1e-9);
}

static double seconds(int64_t ms)
{
	return (double)ms / 1000;
}

static double queued_s(const struct demand *d)
{
	return (double)d->waiting * d->service_s;
}

/* ---- the queue -------------------------------------------------------------------------------- */

/* Service times are near enough to lognormal: their mean follows from two quantiles. The median alone would make the
 * work in a queue a third of what it is. */
static double mean_service_s(const struct source_snapshot *snap)
{
	double p50 = snap->service_p50_s, p95 = snap->service_p95_s;
	if (p50 <= 0 || p95 <= p50)
		return p50;
	double sigma = log(p95 / p50) / 1.645;
	return fmin(p50 * exp(sigma * sigma / 2), p95);
}

/* The service time is that of finished queries. A wait that it cannot explain shows that longer ones hold the slots. */
static bool is_outdated(const struct source_limits *l, const struct source_snapshot *snap,
                        const struct demand *d)
{
	double drain_s = queued_s(d) / (double)at_least(snap->slots, 1);
	return d->stuck_s > l->wait_target_s &&
	       d->stuck_s > (double)POLICY_OUTDATED *
	                            (drain_s + fmax(d->service_s, snap->service_p95_s));
}

static void measure_queue(const struct source_limits *l, const struct source_snapshot *snap,
                          struct policy_state *s, int64_t now, struct demand *d)
{
	if (d->waiting == 0)
		s->queue_since_ms = 0;
	else if (s->queue_since_ms == 0)
		s->queue_since_ms = now;
	/* The first node shows the service time, so sizing cannot wait for its backlog. */
	if (s->slots > 0 && snap->slots > s->slots)
		s->grown_ms = now;
	if (snap->slots == 0)
		s->empty_ms = now;
	s->slots = snap->slots;
	const int64_t changed_ms = at_least(s->grown_ms, s->empty_ms);
	d->stuck_s = fmin(snap->oldest_wait_s, seconds(now - changed_ms));
	if (is_outdated(l, snap, d))
		d->service_s = 0;
	d->age_s = d->waiting ? seconds(now - s->queue_since_ms) : 0;
	d->relieved = d->waiting > 0 && changed_ms >= s->queue_since_ms;
	d->panic = d->waiting > 0 && snap->oldest_wait_s > l->wait_target_s / 2;
	d->catching_up =
		s->grown_ms &&
		seconds(now - s->grown_ms) < fmin(snap->oldest_wait_s, beats(d, POLICY_MEAN_BEATS));
}

/* The growth is the slots that would serve the arrivals which outpace the pool. */
static void measure_trend(struct policy_state *s, struct demand *d)
{
	const double waiting = (double)d->waiting, over_s = beats(d, POLICY_MEAN_BEATS);
	if (s->waiting_milli < 0) /* the first snapshot */
		s->waiting_milli = s->recent_milli = (int64_t)(fmin(fmax(waiting, 0), 1e12) * 1000);
	const double mean = smooth(&s->waiting_milli, waiting, d->passed_s, over_s);
	s->recent_milli = at_least(s->recent_milli, (int64_t)(fmin(waiting, 1e12) * 1000));
	d->recent = smooth(&s->recent_milli, waiting, d->passed_s, d->beat_s);
	/* A queue that is younger than the smoothing has shown only this much of its growth. */
	const double span_s =
		over_s * (1 - exp(-fmax(beats(d, POLICY_YOUNG_BEATS), d->age_s) / over_s));
	d->growth = fmax(0, (waiting - mean) * d->service_s / span_s);
	/* An exhausted connection pool keeps the queue nearly constant, which shows before the smoothing has settled. */
	const double since_began = mean * over_s / span_s;
	d->level = (waiting - mean) * over_s / span_s <= POLICY_STANDING * waiting ||
	           fmax(fabs(since_began - waiting), d->recent - waiting) <=
	                   POLICY_STANDING / 2 * waiting;
	d->draining = (d->recent - waiting) / d->beat_s *
	                      fmax(d->start_s, beats(d, POLICY_LASTING_BEATS)) >
	              waiting;
}

/* A busy pool of any size has waits of a few service times. Longer ones, and those of a burst on a quiet pool, come from a backlog
 * that more slots would clear. */
static void note_backlog(const struct source_limits *l, struct policy_state *s, int64_t now,
                         struct demand *d)
{
	const double slots = (double)s->slots;
	const bool burst = d->recent > slots && seconds(s->busy_milli) < POLICY_QUIET * slots;
	const bool late = d->stuck_s > l->wait_target_s &&
	                  (burst || d->stuck_s > (double)POLICY_ROUNDS * d->service_s);
	d->late_again =
		late && s->late_ms < s->queue_since_ms && within_windows(l, s->late_ms, now, 1);
	if (late)
		s->late_ms = now;
	else if (d->waiting > s->slots && 8 * queued_s(d) > l->wait_target_s * slots &&
	         within_windows(l, s->late_ms, now, POLICY_LATE_WINDOWS))
		s->late_ms =
			at_least(s->late_ms, s->queue_since_ms - 1); /* sizeable bursts go on */
	/* A queue that lasted until its nodes came was no burst. */
	if (d->relieved && d->age_s >= beats(d, POLICY_LASTING_BEATS))
		s->late_ms = 0;
}

/* Sessions that ask again refill the queue, and a connection pool keeps it short. So it may be a crowd even within the wait target. */
static void find_crowd(const struct source_limits *l, const struct source_snapshot *snap,
                       const struct policy_state *s, int64_t now, struct demand *d)
{
	const double slots = (double)snap->slots,
		     seen_s = fmin(d->age_s, seconds(now - s->grown_ms));
	if (d->waiting <= 0 || d->service_s <= 0 || d->draining)
		return;
	/* Random queues last longer with long queries. */
	d->lasting = seen_s >= fmax(beats(d, POLICY_LASTING_BEATS),
	                            fmin((double)POLICY_LASTING_SERVICES * d->service_s,
	                                 beats(d, POLICY_LONGEST_BEATS)));
	/* A burst needs a moment to show that it drains, and a backlog on cold nodes needs longer. */
	d->surging =
		seen_s >= fmax(d->beat_s * (seen_s < d->age_s ? (double)POLICY_COLD_BEATS : 0.6),
	                       fmin(d->service_s, beats(d, POLICY_YOUNG_BEATS))) &&
		(double)d->waiting > (double)POLICY_SURGE * slots &&
		queued_s(d) + (d->growth * beats(d, POLICY_AHEAD_BEATS)) > l->wait_target_s * slots;
}

/* A node counts only if the queued work outlasts its start, or has outlasted it already. */
static bool outlasts_a_start(const struct source_snapshot *snap, const struct demand *d)
{
	if (snap->slots == 0 || d->service_s <= 0)
		return true; /* it never drains, or nobody knows when */
	if (queued_s(d) / (double)snap->slots >= d->start_s)
		return true;
	return !d->catching_up && !d->draining &&
	       fmax(snap->oldest_wait_s, d->age_s) >=
	               fmin(d->start_s, beats(d, POLICY_LASTING_BEATS));
}

static bool is_on_target(const struct source_limits *l, const struct source_snapshot *snap,
                         const struct demand *d)
{
	const bool late = snap->oldest_wait_s > l->wait_target_s && !d->catching_up;
	return !late && d->service_s > 0 &&
	       queued_s(d) + (d->growth * d->start_s) < l->wait_target_s * (double)snap->slots;
}

/* ---- the order -------------------------------------------------------------------------------- */

/* Without a service time, queries are assumed to take as long as they have held the slots, and at least a second. */
static double unmeasured_slots(const struct source_limits *l, const struct demand *d)
{
	double waiting = (double)d->waiting, service_s = fmax(1, d->stuck_s);
	return fmax(fmin(waiting, POLICY_UNMEASURED_SLOTS),
	            waiting * service_s / (l->wait_target_s + service_s));
}

/* Open loop: slots for the arrivals that outpace the pool, and to clear the backlog within a few starts. Fast starts hurry a few
 * queries. */
static double backlog_slots(const struct source_limits *l, const struct demand *d)
{
	const double waiting = (double)d->waiting, few = fmin(waiting, POLICY_FEW_SLOTS);
	const double span_s = fmax(l->wait_target_s, (double)POLICY_STARTS * d->start_s);
	if (d->service_s <= 0)
		return unmeasured_slots(l, d);
	const double hurried = d->panic && d->start_s <= l->wait_target_s
	                               ? few
	                               : few * fmin(1, d->service_s / span_s);
	const double cleared = queued_s(d) / fmax(span_s, beats(d, POLICY_MEAN_BEATS));
	return fmin(waiting, fmax(hurried, cleared) + d->growth);
}

/* A young crowd is assumed to keep arriving, because each later order is a later start. A short queue is little evidence of that. */
static double coming_slots(const struct demand *d)
{
	const double waiting = (double)d->waiting, few = POLICY_FEW_SLOTS;
	const double left_s = beats(d, POLICY_MEAN_BEATS) - d->age_s;
	return fmax(0,
	            fmin(2 * left_s * d->growth / d->service_s, waiting * (waiting - few) / few));
}

/* Closed loop: N sessions with service time S and think time Z wait W on N S / (W + S + Z) slots (Denning and Buzen, 1978). Z is
 * unknown, and assumed to be short. A connection pool hides N as well, so each waiting query gets a slot, up to twice the pool or a
 * few nodes. StarRocks cannot drain a busy node, so its pools are not raised on a guess that a young queue gives. */
static double crowd_slots(const struct source_limits *l, const struct source_snapshot *snap,
                          const struct demand *d)
{
	if (!d->surging && !d->lasting)
		return 0;
	const bool standing = d->lasting && d->level;
	const bool arriving = d->surging && !snap->overcommits;
	const double sessions = (double)d->waiting + (arriving ? coming_slots(d) : 0);
	const double cycle_s = (POLICY_AIM * l->wait_target_s) +
	                       ((1.0 + (double)POLICY_THINK_SERVICES) * d->service_s);
	const double hidden =
		fmin(sessions,
	             fmax((double)d->running, (double)POLICY_FEW_NODES * (double)d->node_slots));
	return fmax(sessions * d->service_s / cycle_s, standing || arriving ? hidden : 0);
}

static int64_t order_nodes(const struct source_limits *l, const struct source_snapshot *snap,
                           const struct demand *d)
{
	if (d->waiting <= 0 ||
	    (!d->surging && !d->lasting && (d->on_target || !outlasts_a_start(snap, d))))
		return 0;
	const double more = fmax(backlog_slots(l, d), crowd_slots(l, snap, d));
	return clamp(nodes_for((double)d->running + more, d) + snap->blacklisted, l);
}

/* ---- the measurement -------------------------------------------------------------------------- */

/* After new nodes have cleared a backlog, the average restarts, and weighs its few samples equally. A pool of mostly new nodes
 * gets faster for several periods of that average. */
static double measure_busy(struct policy_state *s, int64_t now, struct demand *d)
{
	double over_s = beats(d, POLICY_MEAN_BEATS);
	if (s->cleared_ms) {
		const double seen_s = seconds(now - s->cleared_ms) - beats(d, POLICY_YOUNG_BEATS);
		const int64_t period = (int64_t)(seen_s / over_s);
		d->distorted = period < (2 * s->ordered > 3 * s->kept ? POLICY_WARM_UP_PERIODS : 1);
		d->period_ended =
			period > (int64_t)(fmax(0, seen_s - d->passed_s) / over_s) ? period : 0;
		over_s = fmax(0.001, fmin(over_s, seen_s));
	}
	d->average_s = over_s;
	return smooth(&s->busy_milli, (double)d->running, d->passed_s, over_s);
}

static double at_target(const struct demand *d, double slots)
{
	return fmax(slots / d->slot_target, slots + fmin(slots, POLICY_FREE_SLOTS));
}

/* Short queries can take turns, so their peaks count only up to the target. A recent backlog shows that they cannot. */
static double used_slots(const struct source_limits *l, const struct source_snapshot *snap,
                         const struct policy_state *s, int64_t now, const struct demand *d,
                         double busy)
{
	const bool take_turns = !snap->overcommits && !snap->unqueued &&
	                        d->running <= snap->slots &&
	                        snap->slots <= snap->nodes * d->node_slots && d->service_s > 0 &&
	                        d->service_s < l->wait_target_s &&
	                        !within_windows(l, s->late_ms, now, POLICY_LATE_WINDOWS);
	double slots = (double)d->running;
	if (take_turns)
		slots = fmin(slots, at_target(d, busy));
	if (d->order) { /* the work that arrived was either served or queued */
		const double queued = fmax(0, (double)d->waiting - seconds(s->waiting_milli)) *
		                      d->service_s / beats(d, POLICY_MEAN_BEATS);
		slots = fmax(slots,
		             fmin((double)(d->running + d->waiting), at_target(d, busy + queued)));
	}
	/* Neither the target nor the queries of a node that leaves are a reason to order one. */
	if (d->order || snap->draining)
		slots = fmin(slots, (double)at_least(at_least(d->order, s->desired), snap->nodes) *
		                            (double)d->node_slots);
	return slots;
}

/* Square-root staffing (Halfin and Whitt, 1981): a load of n slots varies by about its root, so a large pool needs a smaller share free. */
static double with_headroom(const struct source_limits *l, double busy)
{
	if (l->headroom <= 0 || busy <= 1) /* so that an idle pool reaches zero */
		return 0;
	return busy + ((double)l->headroom * sqrt(busy));
}

static int64_t with_floors(const struct source_limits *l, const struct source_snapshot *snap,
                           int64_t n)
{
	/* Without a queue nobody would wait for the first node: queries fail. */
	if (snap->slots_asked > 0 || (source_is_busy(snap) && snap->nodes > 0) || snap->unqueued)
		n = at_least(n, 1);
	n += n ? snap->blacklisted : 0;
	return clamp(at_least(n, snap->needs_node), l);
}

/* A burst is over before a node starts, so only a second one counts: with the nodes that would have served it in time. */
static int64_t for_bursts(const struct source_limits *l, const struct source_snapshot *snap,
                          const struct demand *d)
{
	const double left = d->draining ? queued_s(d) / fmax(l->wait_target_s, d->stuck_s) : 0;
	const double slots =
		fmax(fmin(left, (double)d->waiting), fmin(d->recent, POLICY_BURST_SLOTS));
	return d->late_again ? snap->nodes + at_least(nodes_for(slots, d), 1) : 0;
}

static void measure_load(const struct source_limits *l, const struct source_snapshot *snap,
                         struct policy_state *s, int64_t now, struct demand *d)
{
	const double busy = measure_busy(s, now, d), headroom = with_headroom(l, busy);
	const int64_t mean_work = policy_measure_work(l, snap, s, now, d);
	const int64_t used = nodes_for(fmax(used_slots(l, snap, s, now, d, busy), headroom), d);
	d->measured =
		with_floors(l, snap, at_least(at_least(used, d->for_work), for_bursts(l, snap, d)));
	d->average = with_floors(
		l, snap, at_least(mean_work, nodes_for(fmax(at_target(d, busy), headroom), d)));
}

static int64_t node_slots(const struct source_limits *l, const struct policy_state *s)
{
	const int64_t known[] = { l->slots_per_node, s->slots_of_a_node, l->expected_slots };
	for (size_t i = 0; i < ARRAY_LEN(known); i++)
		if (known[i] > 0)
			return known[i];
	return SOURCE_ASSUMED_SLOTS;
}

/* slots_asked counts running queries too; while some wait, those that run fill the nodes. StarRocks makes queries wait long before
 * they have a core each, because each runs on up to all nodes. A waiting one counts as the same share of the pool as a running one. */
static void split_slots(const struct source_snapshot *snap, struct demand *d)
{
	d->running =
		snap->pending && snap->slots_asked > snap->slots ? snap->slots : snap->slots_asked;
	d->waiting = snap->slots_asked - d->running;
	if (!snap->overcommits || snap->pending <= 0 || snap->running <= 0 || snap->slots <= 0)
		return;
	const double each = (double)snap->slots_asked / (double)(snap->pending + snap->running);
	const double share =
		fmin((double)snap->slots / (double)snap->running, each * (double)snap->nodes);
	d->running = snap->slots;
	d->waiting = at_least(d->waiting, (int64_t)fmin(ceil(share * (double)snap->pending), 1e15));
}

struct demand policy_demand(const struct source_limits *l, const struct source_snapshot *snap,
                            struct policy_state *s, int64_t now)
{
	struct demand d = { .service_s = mean_service_s(snap) };
	/* A log may say that the last step came later: no time passed then. */
	d.passed_s = fmax(0, seconds(now - s->last_ms));
	d.beat_s =
		fmin(l->wait_target_s, seconds(l->scale_in_window_ms) / (double)POLICY_MEAN_BEATS);
	d.beat_s = fmax(seconds(POLICY_BEAT_MIN_MS), fmin(d.beat_s, seconds(POLICY_BEAT_MAX_MS)));
	if (snap->slots_of_a_node > 0)
		s->slots_of_a_node = snap->slots_of_a_node;
	d.node_slots = node_slots(l, s);
	split_slots(snap, &d);
	d.start_s = seconds(s->start_ms + s->warm_ms);
	measure_queue(l, snap, s, now, &d);
	measure_trend(s, &d);
	note_backlog(l, s, now, &d);
	find_crowd(l, snap, s, now, &d);
	d.on_target = is_on_target(l, snap, &d);
	d.order = order_nodes(l, snap, &d);
	if (d.order || (d.waiting > 0 && s->queue_since_ms <= s->called_ms)) {
		s->called_ms = now;
		s->cleared_ms = d.relieved ? now : s->cleared_ms;
	}
	measure_load(l, snap, s, now, &d);
	d.order = at_least(d.order, d.for_contention);
	if (d.for_contention || s->pileup.order_ms)
		s->called_ms = now;
	return d;
}
