#include "scaler/evaluate/shadow.h"

#include <errno.h>
#include <math.h>
#include <sys/param.h>

enum { INTERVAL_MS = 5000, FRESH_MS = 15000, QUERIES_MAX = 10000 /* of an interval */ };
#define MEAN_MS 60000.0
#define COLD 0.3      /* A warm-up takes about this share of the work. */
#define SATURATED 0.9 /* At this CPU utilization, the pool counts as saturated. */
#define IDLE 0.02     /* Nodes use up to this share without any query. */

/* The watched CNs can be resized, while the simulated ones keep the first size. */
static double cores_of_a_cn(const struct evaluate_settings *s, const struct source_snapshot *snap)
{
	return snap->measured > 0 ? (double)snap->capacity_milli / 1000 / (double)snap->measured
	                          : s->cores;
}

/* StarRocks reports CPU use relative to the host. */
static double busy_cores(const struct evaluate_settings *s, const struct source_snapshot *snap)
{
	const double cores = cores_of_a_cn(s, snap);
	const double factor = fmax(1, (double)s->limits.host_cores / cores);
	return fmin(factor * (double)snap->work_milli / 1000,
	            cores * (double)(snap->nodes + snap->draining));
}

int evaluate_shadow_begin(struct evaluate_shadow *s, const struct source_snapshot *snap,
                          const char *forecast, int64_t now_ms, struct err *err)
{
	struct evaluate_comparison *c = s->c;
	if (snap->measured <= 0)
		return err_set(
			err, -EINVAL, "%s",
			snap->nodes
				? "the CNs report no CPU use, which Roost's engine does from 0.4.4 "
				  "on; evaluate the audit logs instead"
				: "the cluster has no running CN, so the size of one is unknown");
	c->live = true;
	c->from_ms = c->until_ms = s->read_ms = now_ms;
	c->settings.cores = cores_of_a_cn(&c->settings, snap);
	c->settings.nodes = c->settings.nodes ? c->settings.nodes : snap->nodes;
	if (!c->settings.limits.slots_per_node)
		c->settings.limits.slots_per_node = snap->slots_of_a_node;
	s->last = *snap;
	return evaluate_start(c, forecast, true, err);
}

/* Returns how many of the `nodes` CNs the next query uses. */
static int64_t next_width(struct evaluate_shadow *s, double nodes)
{
	s->width += fmax(1, nodes * s->mean.tasks / s->mean.running);
	const double whole = floor(s->width);
	s->width -= whole;
	return (int64_t)whole;
}

/* Spreads the whole queries that are due over the interval. */
static int send_queries(struct evaluate_shadow *s, int64_t ms, int64_t duration_ms, struct err *err)
{
	struct evaluate_comparison *c = s->c;
	const int64_t n = (int64_t)fmin(s->queries, QUERIES_MAX);
	const double nodes =
		(double)s->last.nodes * cores_of_a_cn(&c->settings, &s->last) / c->settings.cores;
	s->queries -= floor(s->queries);
	c->queries += (size_t)n;
	for (int64_t i = 0; i < n; i++) {
		const int64_t width = next_width(s, nodes);
		for (int estimate = 0; estimate < EVALUATE_ESTIMATES; estimate++) {
			const struct sim_logged q = { .start_ms = c->until_ms + (ms * i / n),
				                      .duration_ms = duration_ms,
				                      .cpu_ms = (int64_t)(s->cpu_ms[estimate] /
				                                          (double)(n - i)) };
			s->cpu_ms[estimate] -= (double)q.cpu_ms;
			for (int pool = 0; pool < EVALUATE_POOLS; pool++) {
				struct evaluate_run *run = &c->runs[pool][estimate];
				if (run->replay)
					sim_replay_set_logged_nodes(run->replay, llround(nodes),
					                            width);
				const int rc = evaluate_run_add(c, run, q, err);
				if (rc < 0)
					return rc;
			}
		}
	}
	return 0;
}

static void add_to_mean(const struct evaluate_comparison *c, double *mean, double value, int64_t ms)
{
	const double before_ms =
		fmin((double)(c->until_ms - c->from_ms), MEAN_MS / (double)c->settings.speed);
	*mean += (value - *mean) * (double)ms / (before_ms + (double)ms);
}

/* The FE's percentiles remember an overload long after its end, which would pack the work into a few huge queries. Little's law
 * gives the present duration. Arrivals include queries that use only BEs, so the CNs' median limits that correction. */
static double duration_ms_of(const struct evaluate_shadow *s)
{
	const double p50_ms = 1000 * s->last.service_p50_s;
	double ms = p50_ms > 0 ? sqrt(p50_ms * fmax(p50_ms, 1000 * s->last.service_p95_s)) : 1000;
	if (s->mean.arrivals_per_ms > 0)
		ms = fmax(s->mean.running / s->mean.arrivals_per_ms, p50_ms / 2);
	return fmin(fmax(ms, 100), 30000 / (double)s->c->settings.speed);
}

/* The simulated pools add the warm-up of their own CNs, so that of the watched pool must not count too. */
static double without_warm_up(struct evaluate_shadow *s, double cpu_ms)
{
	const double cold_ms = fmin(s->warm_up_ms, COLD * cpu_ms);
	s->warm_up_ms -= cold_ms;
	return cpu_ms - cold_ms;
}

/* Roost's FE also counts the queries that wait for BEs. */
static bool waits_for_cns(const struct source_snapshot *snap)
{
	return snap->pending && snap->oldest_wait_s >= 1 &&
	       (snap->overcommits || snap->slots_asked > snap->slots);
}

/* A query keeps its slot on a CN whose task has ended. */
static double tasks_of_a_cn(const struct source_snapshot *snap)
{
	const int64_t slots = snap->overcommits ? 0 : MIN(snap->slots_asked, snap->slots);
	return (double)MAX(snap->tasks, slots) / (double)MAX(snap->nodes, 1);
}

/* Simulated queries arrive whatever the backlog, so assumed work beyond the largest pool would pile up without end. */
static double with_hidden_work(const struct evaluate_settings *s, double cpu_ms, double hidden_ms,
                               int64_t ms)
{
	const double most_ms = SATURATED * s->cores * (double)(s->limits.max * ms);
	return fmax(cpu_ms, fmin(cpu_ms + hidden_ms, most_ms));
}

static int pass(struct evaluate_shadow *s, int64_t ms, struct err *err)
{
	struct evaluate_comparison *c = s->c;
	const struct source_snapshot *snap = &s->last;
	const double cores = cores_of_a_cn(&c->settings, snap),
		     capacity = cores * (double)snap->nodes;
	const double reported = busy_cores(&c->settings, snap);
	const double busy = snap->tasks || reported > IDLE * capacity ? reported : 0;
	/* Work without a running query was that of short ones between two readings. A query without a task uses only BEs. */
	const double running = snap->tasks && snap->running
	                               ? (double)MIN(snap->running, snap->tasks)
	                               : busy / fmin(cores, 1);
	add_to_mean(c, &s->mean.tasks, tasks_of_a_cn(snap), ms);
	add_to_mean(c, &s->mean.running, running, ms);
	add_to_mean(c, &s->mean.arrivals_per_ms, s->arrivals_per_ms, ms);
	add_to_mean(c, &s->mean.utilization, fmin(1, busy / fmax(capacity, cores)), ms);
	/* One large query fills any pool for a moment. That only delays work, which the next readings show. */
	const bool saturated = waits_for_cns(snap) || s->mean.utilization >= SATURATED;
	const double duration_ms = duration_ms_of(s);
	const double cpu_ms = without_warm_up(s, busy * (double)ms);
	const double hidden_ms =
		(saturated ? cpu_ms : 0) + (cores * (double)(snap->unmeasured * ms));
	s->queries += running * (double)ms / duration_ms;
	s->cpu_ms[EVALUATE_LOW] += cpu_ms;
	s->cpu_ms[EVALUATE_HIGH] += with_hidden_work(&c->settings, cpu_ms, hidden_ms, ms);
	s->saturated_ms += saturated || snap->unmeasured ? ms : 0;
	c->measured.node_hours +=
		cores / c->settings.cores * (double)((snap->nodes + snap->draining) * ms) / 3600000;
	evaluate_add_work(c, (struct sim_logged){ c->until_ms, ms, llround(busy * (double)ms) });
	const int rc = send_queries(s, ms, llround(duration_ms), err);
	c->until_ms += ms;
	return rc;
}

static void take_reading(struct evaluate_shadow *s, const struct source_snapshot *snap,
                         int64_t now_ms)
{
	const int64_t arrived =
		snap->epoch == s->last.epoch ? snap->arrivals - s->last.arrivals : 0;
	const double joined = (double)(snap->nodes - s->last.nodes);
	s->arrivals_per_ms = (double)MAX(arrived, 0) / (double)MAX(now_ms - s->read_ms, 1);
	s->warm_up_ms = fmax(0, s->warm_up_ms + (joined * evaluate_warm_up_ms(s->c)));
	s->last = *snap;
	s->read_ms = now_ms;
}

int evaluate_shadow_see(struct evaluate_shadow *s, const struct source_snapshot *snap,
                        int64_t now_ms, struct err *err)
{
	struct evaluate_comparison *c = s->c;
	int rc = 0;
	if ((now_ms - c->from_ms) * c->settings.speed > SIM_REPLAY_DAYS_MAX * INT64_C(86400000))
		return err_set(err, -E2BIG, "cannot simulate over %d days", SIM_REPLAY_DAYS_MAX);
	while (rc == 0 && c->until_ms < now_ms) {
		const int64_t ms = MIN(now_ms - c->until_ms, INTERVAL_MS);
		s->unobserved_ms += c->until_ms + ms - s->read_ms > FRESH_MS ? ms : 0;
		rc = pass(s, ms, err);
	}
	if (snap)
		take_reading(s, snap, now_ms);
	return rc;
}

int evaluate_shadow_sum(struct evaluate_shadow *s, bool last, struct err *err)
{
	struct evaluate_comparison *c = s->c;
	const double minutes = (double)(c->until_ms - c->from_ms) / 60000,
		     unobserved = (double)s->unobserved_ms / 60000;
	if (10 * unobserved > minutes)
		return err_set(err, -ENODATA,
		               "the load was unknown for %.1f of %.1f minutes, which is too much "
		               "for an estimate",
		               unobserved, minutes);
	for (int pool = 0; pool < EVALUATE_POOLS; pool++) {
		for (int estimate = 0; estimate < EVALUATE_ESTIMATES; estimate++) {
			const int rc = evaluate_run_sum(c, &c->runs[pool][estimate], last, err);
			if (rc < 0)
				return rc;
		}
	}
	const struct evaluate_load load = evaluate_load_of(c);
	c->closes = evaluate_closes_find(&load, &c->settings.zone, c->settings.limits.min,
	                                 c->settings.limits.max);
	evaluate_notes_clear(c);
	evaluate_note(c, "The cluster does not report single queries. Response times are those of "
	                 "typical ones; the audit logs give better figures.");
	if (s->saturated_ms)
		evaluate_note(
			c,
			"The demand was unknown for %.1f of %.1f minutes, because the pool "
			"was saturated or a CN reported no CPU use. "
			"Each range goes up to twice the work in that time, within maxReplicas.",
			(double)s->saturated_ms / 60000, minutes);
	if (s->unobserved_ms)
		evaluate_note(c,
		              "The FE gave no reading for %.1f minutes, in which the last load was "
		              "taken to go on.",
		              unobserved);
	return 0;
}
