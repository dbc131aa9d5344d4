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

static bool is_saturated(const struct source_limits *l, const struct source_snapshot *snap)
{
	return filled(l, snap) >= POLICY_CONTENDED * (double)snap->nodes;
}

static bool is_crowded(const struct source_limits *l, const struct source_snapshot *snap,
                       int64_t tasks)
{
	return (double)tasks >= (double)POLICY_CROWDED * accepted_tasks(l) * (double)snap->nodes;
}

/* Returns the node count that gives each node the accepted number of tasks, or 0 if the pool has that many. It adds at most `few`
 * nodes or the size of the pool, whichever is more. */
static int64_t nodes_for_tasks(const struct source_limits *l, const struct source_snapshot *snap,
                               int64_t tasks, int64_t few)
{
	const int64_t most = snap->nodes + at_least(snap->nodes, few);
	const int64_t wanted = (int64_t)((double)tasks / accepted_tasks(l));
	const int64_t nodes = clamp(within_ceiling(l, at_most(wanted, most)), l);
	return nodes > snap->nodes ? nodes : 0;
}

/* Random arrivals saturate a pool at its target for some seconds. That does not show in the average, and brings many more tasks
 * only for a moment. If the FE counts its queries, order_for_pileup() tells such a moment from a backlog. */
static bool is_contended(const struct source_limits *l, const struct source_snapshot *snap,
                         const struct demand *d)
{
	return is_saturated(l, snap) && (d->work >= POLICY_CONTENDED * (double)snap->nodes ||
	                                 (!snap->arrivals && is_crowded(l, snap, snap->tasks)));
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
	return nodes_for_tasks(l, snap, snap->tasks, POLICY_CONTENDED_NODES);
}

static int64_t finished_queries(const struct source_snapshot *snap)
{
	return snap->arrivals - snap->running - snap->pending;
}

/* Once large queries fill all slots, they look like small ones. So their size is judged only when the contention begins. */
static void note_contention(const struct source_limits *l, const struct source_snapshot *snap,
                            int64_t now, const struct demand *d, struct policy_pileup *pileup)
{
	const double nodes = (double)snap->nodes, tasks = (double)snap->tasks;
	const double work = filled(l, snap);
	if (!snap->nodes || tasks <= accepted_tasks(l) * nodes || work < POLICY_RELAXED * nodes) {
		pileup->since_ms = 0;
	} else if (!pileup->since_ms && work >= POLICY_LARGE * tasks / (double)d->node_slots) {
		pileup->since_ms = now;
		pileup->finished = finished_queries(snap);
	}
	/* The queries of one dashboard arrive over a moment, and no others may follow. */
	if (!pileup->since_ms ||
	    (double)(now - pileup->since_ms) < 1000 * beats(d, POLICY_YOUNG_BEATS))
		pileup->arrivals = snap->arrivals;
}

/* Little's law gives the response time from the rate at which queries finish. The FE's service time is that of earlier queries. */
static bool is_stalled(const struct source_snapshot *snap, const struct policy_pileup *pileup,
                       int64_t now, const struct demand *d)
{
	const double seen_s = (double)(now - pileup->since_ms) / 1000;
	const int64_t finished = at_least(finished_queries(snap) - pileup->finished, 0);
	const double queries = (double)(snap->running + snap->pending);
	return queries * seen_s / (double)(finished + 1) >= beats(d, POLICY_LONGEST_BEATS);
}

/* The averages take over a minute to show a pile-up, so it is ordered from the snapshot. Its queries stay on the old nodes, and
 * their users send nothing meanwhile. The new nodes therefore look idle, and the order stands until as many queries have finished. */
static int64_t order_for_pileup(const struct source_limits *l, const struct source_snapshot *snap,
                                struct policy_pileup *pileup, int64_t now, const struct demand *d)
{
	const int64_t tasks = snap->tasks + d->waiting;
	if (finished_queries(snap) >= pileup->backlog ||
	    !within_windows(l, pileup->order_ms, now, 1))
		pileup->order_ms = 0;
	note_contention(l, snap, now, d, pileup);
	if (snap->holds_data || snap->arrivals == pileup->arrivals || !is_saturated(l, snap) ||
	    !is_crowded(l, snap, tasks) || !is_stalled(snap, pileup, now, d))
		return 0;
	const int64_t nodes = nodes_for_tasks(l, snap, tasks, POLICY_FEW_NODES);
	if (nodes) {
		pileup->order_ms = now;
		pileup->backlog = snap->arrivals;
	}
	return nodes;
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
	d->for_contention = at_least(order_for_contention(l, snap, s, now, d),
	                             order_for_pileup(l, snap, &s->pileup, now, d));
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
