/* The nodes that the CPU work needs. A large query takes one slot but all cores of every CN, so slots do not show it. */
#include "scaler/policy/demand.h"

/* Thousandths of a node would lose too much in each step. */
static double average(int64_t *micro, double nodes, const struct demand *d)
{
	return smooth(micro, 1000 * nodes, d->passed_s, d->average_s) / 1000;
}

/* Returns 0 up to `from` and 1 from `to` on, and is linear between them. */
static double ramp(double x, double from, double to)
{
	return fmin(1, fmax(0, (x - from) / (to - from)));
}

/* Returns 0 if queries use no more than their slots' share of the CPUs. They then do not slow each other, and an overload shows as a
 * queue. */
static double largeness(const struct policy_state *s, const struct demand *d, double work)
{
	const double slots = (double)s->busy_milli / 1000 / (double)d->node_slots;
	return ramp(work / fmax(slots, 1e-3), 1.1, 1.5);
}

static bool queries_spread(const struct source_snapshot *snap)
{
	return snap->slots_asked > snap->pending + snap->running;
}

/* A task fills at most one node. Each slot of StarRocks can be a task on every node. */
static bool is_mostly_background(const struct source_snapshot *snap, const struct policy_state *s,
                                 const struct demand *d)
{
	const double tasks =
		(double)s->busy_milli / 1000 * (snap->overcommits ? (double)snap->nodes : 1);
	return d->work > 2 * fmax(tasks, (double)snap->tasks);
}

static double between(double from, double to, double share)
{
	return from + (share * (to - from));
}

/* Contention multiplies waits and response times. Short queries can afford that within the wait target, so their pool is tighter.
 * Each node has background work, so no number of them would bring that down to a low target. `bound` counts the nodes without a
 * figure as saturated, so that a missing one never raises the target. */
static void set_targets(const struct source_limits *l, const struct source_snapshot *snap,
                        const struct policy_state *s, double bound, struct demand *d)
{
	const double p95_s = fmax(snap->service_p50_s, snap->service_p95_s);
	const double length =
		p95_s > 0 ? ramp(p95_s / fmax(l->wait_target_s, 0.001), 1, POLICY_LONG_TARGETS) : 1;
	d->slot_target = between(POLICY_SLOTS_SHORT, POLICY_SLOTS_LONG, length);
	const double large = largeness(s, d, bound);
	d->target = large > 0 || queries_spread(snap)
	                    ? between(POLICY_TARGET_SHORT, POLICY_TARGET_LONG, length * large)
	                    : POLICY_SLOTS_SHORT;
	if (l->target_pct > 0)
		d->slot_target = d->target = (double)l->target_pct / 100;
	if (is_mostly_background(snap, s, d))
		d->target = fmax(d->target, POLICY_TARGET_LONG);
}

/* Returns the nodes that the reported work fills now. StarRocks divides its value by the host's CPUs. */
static double filled(const struct source_limits *l, const struct source_snapshot *snap)
{
	if (snap->measured <= 0 || snap->capacity_milli <= 0)
		return 0;
	const double node_milli = (double)snap->capacity_milli / (double)snap->measured;
	const double factor =
		snap->overcommits ? fmax(1, 1000 * (double)l->host_cores / node_milli) : 1;
	return fmin(factor * (double)snap->work_milli / node_milli,
	            (double)(snap->measured + snap->draining));
}

/* A busy node without a figure may be saturated. An FE before 0.4.4 has none at all: there, a query on one CN counts as its slot. */
static double doubtful(const struct source_snapshot *snap, const struct policy_state *s)
{
	return s->sees_work || queries_spread(snap) ? (double)snap->unmeasured : 0;
}

/* Only the queue decides between no node and one, because an idle node has some work too. */
static int64_t nodes_at_target(const struct demand *d, double work)
{
	const double nodes = ceil(fmin(work / d->target, POLICY_NEED_MAX) - 1e-3);
	return nodes > 1 ? (int64_t)nodes : 0;
}

static int64_t within_ceiling(const struct source_limits *l, int64_t nodes)
{
	return l->caps_work ? at_most(nodes, l->work_max) : nodes;
}

static bool is_above_for(const struct policy_state *s, int64_t now, double seconds)
{
	return s->above_ms && (double)(now - s->above_ms) >= 1000 * seconds;
}

/* Returns true if the FE has counted no new query since the work exceeded its target. */
static bool none_arrived(const struct source_snapshot *snap, const struct policy_state *s)
{
	return snap->arrivals && snap->arrivals == s->arrivals;
}

/* Work retains the nodes that there are. Running queries cannot use a new one, so only work that goes on orders it. Small queries
 * have the cores that they can use, unless they saturate the pool and more of them come. */
static int64_t most_for_work(const struct source_limits *l, const struct source_snapshot *snap,
                             struct policy_state *s, int64_t now, const struct demand *d)
{
	const int64_t wanted = nodes_at_target(d, d->work),
		      there = at_most(snap->nodes, s->desired);
	const double large = l->target_pct > 0 ? 1 : largeness(s, d, d->work);
	if (wanted <= there || d->work < (1 - large) * POLICY_SATURATED * (double)there) {
		s->above_ms = s->arrivals = 0;
	} else if (!s->above_ms) {
		s->above_ms = now;
		s->arrivals = snap->arrivals;
	}
	if (!is_above_for(s, now, beats(d, POLICY_LASTING_BEATS)) ||
	    (large <= 0 && none_arrived(snap, s)))
		return there;
	return at_least(there, within_ceiling(l, wanted));
}

/* Processor sharing at a utilization u has u / (1 - u) tasks on a node, so a user who sets a high target accepts more of them. */
static double accepted_tasks(const struct source_limits *l)
{
	return fmax(POLICY_SHARING_TASKS,
	            (double)l->target_pct / fmax(100 - (double)l->target_pct, 1));
}

/* Random arrivals saturate a pool at its target for some seconds. That shows neither in the average nor in many more tasks. */
static bool is_contended(const struct source_limits *l, const struct source_snapshot *snap,
                         const struct demand *d)
{
	const double nodes = (double)snap->nodes;
	return filled(l, snap) >= POLICY_CONTENDED * nodes &&
	       (d->work >= POLICY_CONTENDED * nodes ||
	        (double)snap->tasks >= (double)POLICY_CROWDED * accepted_tasks(l) * nodes);
}

/* Saturation hides the demand, so the target alone would add only a third with each start. Tasks that contend for the CPUs are a
 * queue in effect, and get an order like one. Only new queries can use those nodes. */
static int64_t order_for_contention(const struct source_limits *l,
                                    const struct source_snapshot *snap,
                                    const struct policy_state *s, int64_t now,
                                    const struct demand *d)
{
	if (!is_above_for(s, now, beats(d, POLICY_YOUNG_BEATS)) || none_arrived(snap, s) ||
	    !is_contended(l, snap, d) || largeness(s, d, d->work) <= 0 ||
	    (d->service_s > 0 && d->service_s <= l->wait_target_s))
		return 0;
	const int64_t most = snap->nodes + at_least(snap->nodes, POLICY_CONTENDED_NODES);
	const int64_t wanted = (int64_t)((double)snap->tasks / accepted_tasks(l));
	const int64_t nodes = clamp(within_ceiling(l, at_most(wanted, most)), l);
	return nodes > snap->nodes ? nodes : 0;
}

int64_t policy_measure_work(const struct source_limits *l, const struct source_snapshot *snap,
                            struct policy_state *s, int64_t now, struct demand *d)
{
	s->sees_work |= snap->reports_work;
	/* A BE stays for good, so its work adds none. */
	const double work = snap->holds_data ? 0 : filled(l, snap);
	const double doubt = snap->holds_data ? 0 : doubtful(snap, s);
	d->work = average(&s->work_micro, work, d);
	const double bound = d->work + average(&s->doubt_micro, doubt, d);
	set_targets(l, snap, s, bound, d);
	const int64_t most = most_for_work(l, snap, s, now, d);
	d->for_contention = order_for_contention(l, snap, s, now, d);
	/* The window, not the average, decides how long nodes outlast their work. */
	d->for_work = at_most(nodes_at_target(d, fmin(bound, work + doubt)), most);
	return at_most(nodes_at_target(d, bound), most);
}

/* StarRocks fails the queries that outlast a CN's graceful exit. A warehouse's CN gives up its tasks after 110 s, and they start over. */
bool policy_keeps_busy_nodes(const struct source_limits *l, const struct source_snapshot *snap)
{
	const double sigterm_s = 110, p95_s = snap->service_p95_s;
	if (!snap->overcommits)
		return snap->drains_briefly && (p95_s <= 0 || 2 * p95_s >= sigterm_s);
	const bool exact =
		snap->measured > 0 && 1000 * (double)l->host_cores * (double)snap->measured >=
					      (double)snap->capacity_milli;
	return !exact || p95_s <= 0 || 2 * p95_s >= (double)l->graceful_exit_s;
}
