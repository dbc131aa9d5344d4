#include "scaler/policy/demand.h"

#include <math.h>

static int64_t nodes_for(double slots, int64_t node_slots)
{
	return (int64_t)ceil(slots / (double)node_slots - 1e-9);
}

static double queued_s(const struct demand *d)
{
	return (double)d->waiting * d->service_s;
}

/* A node counts only if the queued work outlasts its start, or has outlasted it already. */
static bool worth_a_node(const struct demand *d, const struct source_snapshot *snap)
{
	if (snap->slots == 0 || d->service_s <= 0)
		return true; /* it never drains, or nobody knows when */
	if (queued_s(d) / (double)snap->slots >= d->start_s)
		return true;
	return fmax(snap->oldest_wait_s, d->age_s) >=
	       fmin(d->start_s, (double)POLICY_LASTING_MS / 1000);
}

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

/* How many slots more would take in what arrives faster than it is done: the growth of the work in the queue. */
static double growth(const struct demand *d, struct policy_state *s, int64_t now)
{
	double work_ms = fmin(queued_s(d) * 1000, 1e15);
	/* A log may say that the last step came later: no time passed then. */
	double passed = fmax(0, (double)(now - s->last_ms) / (double)POLICY_GROWTH_MS);
	if (s->queued_ms < 0) /* the first look */
		s->queued_ms = (int64_t)work_ms;
	s->queued_ms += (int64_t)((work_ms - (double)s->queued_ms) * (1 - exp(-passed)));
	/* A queue that is younger than the smoothing has shown only this much of its growth. */
	double age_ms = fmax((double)POLICY_YOUNG_MS, (double)(now - s->queue_since_ms));
	double span_ms = (double)POLICY_GROWTH_MS * (1 - exp(-age_ms / (double)POLICY_GROWTH_MS));
	return fmax(0, (work_ms - (double)s->queued_ms) / span_ms);
}

/* Without a service time, queries are assumed to take as long as they have held the slots, and at least a second. */
static double unmeasured_slots(const struct source_limits *l, const struct demand *d)
{
	double waiting = (double)d->waiting, service_s = fmax(1, d->stuck_s);
	return fmax(fmin(waiting, POLICY_UNMEASURED_SLOTS),
	            waiting * service_s / (l->wait_target_s + service_s));
}

/* Open loop: slots for the arrivals that outpace the pool, and to clear the backlog within a few starts. Fast starts hurry only a few
 * queries: more may be a crowd, which would keep any number of nodes busy. */
static double backlog_slots(const struct source_limits *l, const struct source_snapshot *snap,
                            const struct demand *d)
{
	double waiting = (double)d->waiting,
	       few = snap->think_ms > 0 ? 0 : fmin(waiting, POLICY_FEW_SLOTS);
	double span_s = fmax(l->wait_target_s, (double)POLICY_STARTS * d->start_s);
	if (d->service_s <= 0)
		return unmeasured_slots(l, d);
	double hurried = d->panic && d->start_s <= l->wait_target_s
	                         ? few
	                         : few * fmin(1, d->service_s / span_s);
	return fmin(waiting,
	            fmax(hurried, queued_s(d) / fmax(span_s, POLICY_BACKLOG_S)) + d->growth);
}

/* In a young crowd only the short pauses have ended. The FE also counts the unfinished ones, but clients that connect for each query
 * never finish theirs. So a correction that is fitted to exponential think times, and fades as the queue ages, is the limit. */
static double think_s(const struct source_snapshot *snap, const struct demand *d)
{
	if (snap->think_ms <= 0)
		return (double)POLICY_THINK_SERVICES * d->service_s;
	const double measured_s = (double)snap->think_ms / 1000,
		     seen_s = fmax(d->age_s - d->service_s, 0.001),
		     fitted_s = measured_s / fmax(0.25, 1 - pow(2.7 * measured_s / seen_s, 4));
	if (snap->think_samples <= 0)
		return fitted_s;
	return fmin((double)snap->expected_think_ms / 1000,
	            (d->standing ? 1 : (double)POLICY_FIT_ERROR) * fitted_s);
}

/* The first sessions to ask again are scripts and the quickest people, who must not size a large crowd. */
static bool knows_think_time(const struct source_snapshot *snap, const struct demand *d)
{
	if (snap->think_samples <= 0)
		return snap->think_ms > 0;
	return snap->think_samples >= POLICY_SAMPLES ||
	       snap->think_samples * POLICY_SLOTS_PER_SAMPLE >= d->waiting;
}

/* The work that the waiting people have asked for. Short queries go first, so the queue holds the long ones of their dashboards. */
static double asked_s(const struct source_snapshot *snap, const struct demand *d)
{
	const double queued = queued_s(d);
	if (snap->think_samples <= 0) {
		double idle_s = fmax(0, (double)(snap->idle_ms - snap->think_ms) / 1000);
		return queued + fmin((double)d->running * idle_s, queued);
	}
	const double waiting_s =
		fmin(fmax(queued, (double)snap->queued_ms / 1000), POLICY_LONGER * queued);
	/* Beside a short queue, dashboards mostly wait for running queries, which no node would speed up. */
	return waiting_s + fmin((double)snap->answered_ms / 1000, waiting_s);
}

/* Closed loop: N sessions with service time S and think time Z wait W on N S / (W + S + Z) slots. This is the interactive response
 * time law (Denning and Buzen, 1978), which does not hold while a backlog drains. Little's law gives the sessions that are idle now. */
static double crowd_slots(const struct source_limits *l, const struct source_snapshot *snap,
                          const struct demand *d)
{
	if (d->waiting <= 0 || d->service_s <= 0 || d->catching_up)
		return 0;
	/* Hardly a session has asked again. Clients may still reconnect for each query, which only a standing queue shows. */
	if (snap->sees_sessions && !knows_think_time(snap, d) && snap->slots > 0 && !d->standing)
		return 0;
	const double running = (double)d->running, z = think_s(snap, d);
	/* The sessions that arrive until the HPA's next sync. */
	const double coming = snap->think_samples > 0 ? POLICY_COMING_COUNTED : POLICY_COMING;
	double coming_s = fmin(d->growth * (double)POLICY_SYNC_S, coming * queued_s(d));
	double wait_s = POLICY_AIM * l->wait_target_s;
	/* Long queries wait longer than the mean. An assumed think time is margin enough. */
	if (snap->think_ms > 0 && snap->service_p95_s > snap->service_p50_s)
		wait_s *= snap->service_p50_s / snap->service_p95_s;
	double work_s = asked_s(snap, d) + (running * (d->service_s + z)) + coming_s;
	return fmin(work_s / (wait_s + d->service_s + z), (double)snap->slots_asked);
}

/* The first seconds of a crowd overstate it: all its sessions arrive, and only the shortest pauses end. So the order grows with the
 * evidence, which costs at most one sync of the HPA. */
static double trusted_slots(const struct source_snapshot *snap, const struct demand *d,
                            double slots)
{
	const double sure = (double)(d->running + at_least(d->node_slots, POLICY_FEW_SLOTS));
	if (snap->think_ms <= 0 || d->service_s <= 0 || slots <= sure)
		return slots;
	return sure + ((slots - sure) * fmin(1, d->age_s / (double)POLICY_SYNC_S));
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

/* Dashboards that open together fill a pool of any size for a moment. Taking that for growth would add a node each time. */
static bool is_burst(const struct source_limits *l, const struct source_snapshot *snap,
                     const struct demand *d)
{
	return snap->think_ms > 0 && d->age_s < (double)POLICY_YOUNG_MS / 1000 &&
	       queued_s(d) < l->wait_target_s * (double)snap->slots;
}

/* A backlog keeps the new nodes of a crowd busy for a moment, which is no reason for more. */
static bool is_clearing(const struct source_snapshot *snap, const struct demand *d)
{
	return snap->think_ms > 0 && d->catching_up && d->service_s > 0 &&
	       queued_s(d) < (double)snap->slots * (double)POLICY_LASTING_MS / 1000;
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
	d->stuck_s = fmin(snap->oldest_wait_s,
	                  (double)(now - at_least(s->grown_ms, s->empty_ms)) / 1000);
	if (is_outdated(l, snap, d))
		d->service_s = 0;
	d->age_s = (double)(now - s->queue_since_ms) / 1000;
	d->growth = growth(d, s, now);
	if (is_burst(l, snap, d))
		d->growth = 0;
	if (fabs(queued_s(d) - ((double)s->queued_ms / 1000)) >= POLICY_STANDING * queued_s(d))
		s->moved_ms = now;
	d->standing = now - s->moved_ms >= POLICY_GROWTH_MS;
	d->panic = d->waiting > 0 && snap->oldest_wait_s > l->wait_target_s / 2;
	d->catching_up = s->grown_ms && (double)(now - s->grown_ms) <
	                                        fmin(snap->oldest_wait_s, POLICY_BACKLOG_S) * 1000;
	bool late = snap->oldest_wait_s > l->wait_target_s && !d->catching_up;
	d->late_again = late && s->late_ms && s->late_ms < s->queue_since_ms &&
	                now - s->late_ms < l->scale_in_window_ms;
	if (late && snap->slots > 0)
		s->late_ms = now;
	/* A crowd that waited for its nodes is no sign of long queries. */
	if (d->catching_up && snap->think_ms > 0 && d->age_s >= (double)POLICY_LASTING_MS / 1000)
		s->late_ms = 0;
	d->was_late = s->late_ms && now - s->late_ms < POLICY_LATE_WINDOWS * l->scale_in_window_ms;
	double work_s = queued_s(d) + (d->growth * d->start_s);
	d->on_target = !late && d->service_s > 0 && work_s < l->wait_target_s * (double)snap->slots;
	/* Sessions that ask again refill the queue, so it never drains. */
	d->worth = d->waiting == 0 || (!d->on_target && !is_clearing(snap, d) &&
	                               (snap->think_ms > 0 || worth_a_node(d, snap)));
}

static double smooth_busy(const struct demand *d, struct policy_state *s, int64_t now)
{
	double passed = fmax(0, (double)(now - s->last_ms) / (double)POLICY_BUSY_MS),
	       busy = (double)s->busy_milli / 1000;
	busy += (fmin(fmax((double)d->running, 0), 1e9) - busy) * (1 - exp(-passed));
	s->busy_milli = (int64_t)(busy * 1000);
	return busy;
}

/* A query that finds no slot waits about one service time. Short queries can therefore take turns, and need slots for their average
 * concurrency instead of its peaks. A queue that is worth a node, or nears the wait target, shows that the average lags.
 * A recent long wait shows that there are long queries too, which the quantiles may hide. */
static double used_slots(const struct source_limits *l, const struct source_snapshot *snap,
                         const struct demand *d, double busy)
{
	double running = (double)d->running;
	bool take_turns = !snap->overcommits && !snap->unqueued && d->running <= snap->slots &&
	                  snap->slots <= snap->nodes * d->node_slots;
	if (!take_turns || running <= busy || d->service_s <= 0 ||
	    d->service_s >= l->wait_target_s || (d->waiting > 0 && d->worth) || d->panic ||
	    d->was_late)
		return running;
	return busy + (running - busy) * d->service_s / l->wait_target_s;
}

/* Square-root staffing (Halfin and Whitt, 1981): a load of n slots varies by about its root, so a large pool needs a smaller share free. */
static int64_t with_headroom(const struct source_limits *l, const struct demand *d, double busy)
{
	if (l->headroom <= 0 || busy <= 1) /* so that an idle pool reaches zero */
		return 0;
	return nodes_for(fmin(busy + (double)l->headroom * sqrt(busy), 1e15), d->node_slots);
}

struct demand policy_demand(const struct source_limits *l, const struct source_snapshot *snap,
                            struct policy_state *s, int64_t now)
{
	struct demand d = { .service_s = mean_service_s(snap) };
	if (snap->slots_of_a_node > 0)
		s->slots_of_a_node = snap->slots_of_a_node;
	d.node_slots = at_least(l->slots_per_node ? l->slots_per_node : s->slots_of_a_node, 1);
	/* slots_asked counts running queries too; while some wait, those that run fill the nodes. */
	d.running =
		snap->pending && snap->slots_asked > snap->slots ? snap->slots : snap->slots_asked;
	d.waiting = snap->slots_asked - d.running;
	d.start_s = (double)(s->start_ms + s->warm_ms) / 1000;
	measure_queue(l, snap, s, now, &d);
	double busy = smooth_busy(&d, s, now);
	double open_loop = used_slots(l, snap, &d, busy) + backlog_slots(l, snap, &d);
	double slots = fmax(open_loop, crowd_slots(l, snap, &d));
	d.need = nodes_for(trusted_slots(snap, &d, slots), d.node_slots);
	if (d.need == 0 && source_is_busy(snap) && snap->nodes > 0)
		d.need = 1; /* not idle: the last node stays */
	if (snap->unqueued) /* nobody would wait for the first one: without a node queries fail */
		d.need = at_least(d.need, 1);
	if (!d.worth && d.need > snap->nodes)
		d.need = at_least(snap->nodes + d.late_again,
		                  nodes_for((double)d.running, d.node_slots));
	d.need = at_least(d.need, with_headroom(l, &d, busy));
	d.need += d.need ? snap->blacklisted : 0;
	d.need = clamp(at_least(d.need, snap->needs_node), l);
	return d;
}
