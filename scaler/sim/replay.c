#include "scaler/sim/replay.h"

#include <errno.h>
#include <math.h>
#include <string.h>
#include <sys/param.h>

#include "scaler/sim/experiment.h"
#include "scaler/sim/world_priv.h"

enum {
	DAY_MS = 86400000,
	HOUR_MS = 3600000,
	POLL_MS = 2000,   /* Even at this interval, a year has 16 million decisions. */
	CN_WORK_MS = 500, /* A query uses one CN for each such share of its CPU time. */
	FORGET_AT = 4096, /* queries */
	BINS = 2600,      /* Each bin is 1% wider than the previous one, so the bins cover years. */
	BINS_PER_LOG = 100,
	COUNTED = SIM_KILLED + 1, /* a query's state once it is in the figures */
};

struct sim_replay {
	struct sim_world w;
	struct sim_scaling *scaling;
	struct sim_decider decider;
	int64_t logged_nodes, logged_width;
	VEC(int64_t) logged_ends; /* The logged end times of the queries that were running. */
	size_t forget_at;
	size_t responses[BINS], counted;
	double response_ms, waited_ms;
};

struct sim_replay_config sim_replay_defaults(void)
{
	const struct sim_experiment x = sim_experiment_defaults();
	struct sim_replay_config c = {
		.kind = SIM_OURS, .scaler = x.scaler, .machines = x.machines, .logged_nodes = 1
	};
	c.scaler.min = 1;
	c.scaler.max = 20;
	c.scaler.slots = 16;
	c.scaler.drained = true;
	c.scaler.poll_ms = POLL_MS;
	c.machines.spot_mean_h = 0;
	return c;
}

int sim_replay_new(const struct sim_replay_config *c, struct sim_replay **ret, struct err *err)
{
	const struct sim_scaler_config *s = &c->scaler;
	if (c->kind >= SIM_ORACLE || s->min < 0 || s->max < MAX(s->min, 1) ||
	    s->max > SIM_REPLAY_NODES_MAX || s->slots < 1 || c->logged_nodes < 1)
		return err_set(err, -EINVAL,
		               "cannot simulate this pool: it needs 1 to %d CNs, each of at least "
		               "one core",
		               SIM_REPLAY_NODES_MAX);
	struct sim_replay *r = xcalloc(1, sizeof(*r));
	struct sim_world *w = &r->w;
	const struct sim_pool pool = sim_scaler_pool(c->kind, s);
	const struct sim_trace none = { 0 };
	sim_world_init(w, &pool, &c->machines, &none, 1);
	w->trace = &w->asked;
	w->queue_cap = SIM_REPLAY_WAITING_MAX + 1;
	w->queue = xreallocarray(w->queue, w->queue_cap, sizeof(*w->queue));
	r->scaling = sim_scaling_new(c->kind, s, w);
	r->decider = sim_scaling_decider(r->scaling);
	r->logged_nodes = c->logged_nodes;
	r->forget_at = FORGET_AT;
	*ret = r;
	return 0;
}

void sim_replay_free(struct sim_replay *r)
{
	if (!r)
		return;
	sim_scaling_free(r->scaling);
	sim_world_release(&r->w);
	vec_free(&r->logged_ends);
	free(r);
}

void sim_replay_set_logged_nodes(struct sim_replay *r, int64_t nodes, int64_t width)
{
	r->logged_nodes = MAX(nodes, 1);
	r->logged_width = width;
}

static void count_ended(struct sim_replay *r)
{
	for (size_t i = 0; i < r->w.arrived; i++) {
		struct sim_query *q = &r->w.queries[i];
		if (q->state != SIM_DONE && q->state != SIM_KILLED)
			continue;
		const int64_t at_ms = r->w.asked.v[i].at_ms, took_ms = q->end_ms - at_ms;
		r->responses[MIN(lround((double)BINS_PER_LOG * log((double)MAX(took_ms, 1))),
		                 BINS - 1)]++;
		r->response_ms += (double)took_ms;
		r->waited_ms += (double)(q->start_ms - at_ms);
		r->counted++;
		q->state = COUNTED;
	}
}

/* Drops the queries that have ended, and renumbers the others. */
static void forget(struct sim_replay *r)
{
	struct sim_world *w = &r->w;
	autofree uint32_t *number = xcalloc(w->arrived + 1, sizeof(*number));
	size_t kept = 0;
	count_ended(r);
	for (size_t i = 0; i < w->arrived; i++) {
		number[i] = w->queries[i].state == COUNTED ? UINT32_MAX : (uint32_t)kept;
		if (number[i] == UINT32_MAX)
			continue;
		w->queries[kept] = w->queries[i];
		w->asked.v[kept++] = w->asked.v[i];
	}
	w->oldest = w->waiting ? number[w->oldest] : kept;
	w->arrived = w->asked.n = kept;
	for (size_t at = w->queue_head; at != w->queue_tail; at = (at + 1) % w->queue_cap)
		w->queue[at] = number[w->queue[at]];
	for (size_t i = 0; i < w->n_runs; i++)
		w->runs[i].query = number[w->runs[i].query];
	for (struct sim_pod *p = w->pods; p && p < w->pods + w->n_pods; p++)
		for (size_t i = 0; i < p->tasks.n; i++)
			p->tasks.v[i].query = number[p->tasks.v[i].query];
	for (struct sim_event *e = w->heap; e && e < w->heap + w->n_heap; e++) {
		if (e->kind != SIM_EV_FINISH)
			continue;
		e->a = number[e->a];
		if (e->a == UINT32_MAX) /* of a lost attempt */
			e->kind = SIM_EV_NONE;
	}
	r->forget_at = (2 * kept) + FORGET_AT;
}

/* Returns the CNs that a query can use. Its CPU time suggests a count, but the logged pool may have run more queries than its slots
 * would then allow. One that also left its share of the cores unused gets only the CNs that its speed requires. */
static int64_t width_of(const struct sim_replay *r, int64_t cpu_ms, int64_t duration_ms)
{
	const int64_t nodes = r->logged_nodes, running = (int64_t)r->logged_ends.n;
	const int64_t width = MIN(1 + (cpu_ms / CN_WORK_MS), SIM_SLOTS_MAX);
	const double cores = sim_world_cores(&r->w);
	const double used = (double)cpu_ms / (double)MAX(duration_ms, 1);
	if (r->logged_width > 0 && r->logged_width < nodes)
		return MIN(width, r->logged_width);
	if (running * MIN(width, nodes) <= r->w.pool.slots * nodes ||
	    used * (double)running >= cores * (double)nodes)
		return width;
	return MIN(width, (int64_t)ceil(used / sim_work_threads(&r->w.cfg.work, cores)));
}

/* The arrival's service time is the logged duration, less the time that the query computed on its own threads or on its share of a
 * contended pool. */
static struct sim_arrival arrival_of(struct sim_replay *r, struct sim_logged q)
{
	const int64_t cpu_ms = MIN(MAX(q.cpu_ms, 1), INT32_MAX);
	const int64_t duration_ms = MIN(MAX(q.duration_ms, 0), DAY_MS);
	const double cores = sim_world_cores(&r->w);
	size_t running = 0;
	vec_push(&r->logged_ends, r->w.now + duration_ms + 1);
	for (size_t i = 0; i < r->logged_ends.n; i++)
		if (r->logged_ends.v[i] > r->w.now)
			r->logged_ends.v[running++] = r->logged_ends.v[i];
	r->logged_ends.n = running;
	const int64_t width = width_of(r, cpu_ms, duration_ms);
	const double rate =
		fmin(sim_work_threads(&r->w.cfg.work, cores) * (double)MIN(width, r->logged_nodes),
	             cores * (double)r->logged_nodes / (double)running);
	return (struct sim_arrival){ .at_ms = r->w.now,
		                     .service_ms =
		                             MAX(duration_ms - llround((double)cpu_ms / rate), 0),
		                     .slots = (int32_t)width,
		                     .cpu_ms = (int32_t)cpu_ms };
}

int sim_replay_advance(struct sim_replay *r, int64_t until_ms, struct err *err)
{
	if (until_ms > (int64_t)SIM_REPLAY_DAYS_MAX * DAY_MS)
		return err_set(err, -E2BIG, "cannot simulate over %d days", SIM_REPLAY_DAYS_MAX);
	sim_world_advance(&r->w, &r->decider, until_ms);
	if (r->w.out_of_machines)
		return err_set(err, -E2BIG, "cannot simulate over %d machines", SIM_MACHINES_MAX);
	return 0;
}

int sim_replay_add(struct sim_replay *r, struct sim_logged query, struct err *err)
{
	struct sim_world *w = &r->w;
	const int rc = sim_replay_advance(r, query.start_ms, err);
	if (rc < 0)
		return rc;
	if (w->waiting + w->n_runs >= SIM_REPLAY_WAITING_MAX ||
	    r->logged_ends.n >= SIM_REPLAY_WAITING_MAX)
		return err_set(
			err, -E2BIG,
			"cannot simulate over %d queries at once: a pool of %lld CNs is too small",
			SIM_REPLAY_WAITING_MAX, (long long)w->pool.max);
	if (w->arrived >= r->forget_at)
		forget(r);
	const size_t cap = w->asked.cap;
	const struct sim_arrival a = arrival_of(r, query);
	vec_push(&w->asked, a);
	if (w->asked.cap != cap)
		w->queries = xreallocarray(w->queries, w->asked.cap, sizeof(*w->queries));
	w->queries[w->arrived] = (struct sim_query){ 0 };
	sim_queries_arrive(w);
	return 0;
}

int sim_replay_drain(struct sim_replay *r, struct err *err)
{
	const int64_t by_ms = r->w.now + SIM_DRAIN_LIMIT_MS;
	int rc = 0;
	while (rc == 0 && r->w.waiting + r->w.n_runs > 0) {
		if (r->w.waiting && r->w.now > by_ms)
			return err_set(err, -E2BIG,
			               "%zu queries still wait %d hours after the last one: a pool "
			               "of %lld CNs is too small",
			               r->w.waiting, SIM_DRAIN_LIMIT_MS / HOUR_MS,
			               (long long)r->w.pool.max);
		rc = sim_replay_advance(r, r->w.now + 1000, err);
	}
	return rc;
}

static double quantile_s(const struct sim_replay *r, double share)
{
	size_t below = 0;
	for (int bin = 0; r->counted && bin < BINS; bin++) {
		below += r->responses[bin];
		if ((double)below >= share * (double)r->counted)
			return exp((double)bin / (double)BINS_PER_LOG) / 1000;
	}
	return 0;
}

struct sim_replay_figures sim_replay_figures(struct sim_replay *r)
{
	const struct sim_world *w = &r->w;
	int64_t machine_ms = 0;
	count_ended(r);
	for (size_t i = 0; i < w->n_machines; i++)
		machine_ms += (w->machines[i].state == SIM_OFF ? w->machines[i].to_ms : w->now) -
		              w->machines[i].from_ms;
	return (struct sim_replay_figures){
		.node_hours = (double)machine_ms / (double)HOUR_MS,
		.pod_hours = sim_world_pod_hours(w),
		.most_nodes = w->most,
		.finished = w->finished,
		.killed = w->killed,
		.response_p50_s = quantile_s(r, 0.5),
		.response_p95_s = quantile_s(r, 0.95),
		.response_mean_s = r->response_ms / 1000 / (double)MAX(r->counted, 1),
		.waited_hours = r->waited_ms / (double)HOUR_MS,
		.samples = w->samples.v,
		.n_samples = w->samples.n,
	};
}
