/* The queue, admission, running and ended queries. */
#include <math.h>
#include <string.h>
#include <sys/param.h>

#include "scaler/sim/world_priv.h"

static int64_t slots_of(const struct sim_world *w, uint32_t q)
{
	return w->queries[q].slots;
}

static bool spreads(const struct sim_world *w, uint32_t q)
{
	return w->trace->v[q].cpu_ms > 0;
}

/* A query with CPU work is planned for the pods that are there. Any other that is wider than the pool will ever be takes what
 * there can be. */
static void plan(struct sim_world *w, uint32_t q)
{
	const int64_t most =
		spreads(w, q) ? MAX(sim_world_ready(w), 1) : w->pool.slots * w->pool.max;
	w->queries[q].slots = (uint8_t)MIN(w->trace->v[q].slots, most);
}

/* Returns the query's work in core milliseconds. */
static int64_t work_of(const struct sim_arrival *a)
{
	return a->cpu_ms ? a->cpu_ms : a->service_ms * a->slots;
}

/* ---- the queue -------------------------------------------------------------------------------- */

/* As in engine/scheduler/admit/fair.c: twice the work is due 10 s later. */
static int64_t due_ms(const struct sim_arrival *a)
{
	enum { TINY_MS = 6, DOUBLINGS_MAX = 15, DOUBLING_MS = 10000 };
	int64_t doublings = 0;
	while (doublings < DOUBLINGS_MAX && work_of(a) >= (int64_t)TINY_MS << doublings)
		doublings++;
	return a->at_ms + doublings * DOUBLING_MS;
}

static void insert(struct sim_world *w, uint32_t q)
{
	size_t at = w->queue_tail;
	while (at != w->queue_head) {
		size_t before = (at ? at : w->queue_cap) - 1;
		if (w->queries[w->queue[before]].due_ms <= w->queries[q].due_ms)
			break;
		w->queue[at] = w->queue[before];
		at = before;
	}
	w->queue[at] = q;
	w->queue_tail = (w->queue_tail + 1) % w->queue_cap;
}

static void push(struct sim_world *w, uint32_t q, bool front)
{
	const struct sim_arrival *a = &w->trace->v[q];
	plan(w, q);
	w->queries[q].due_ms = w->pool.engine == SIM_ROOST ? due_ms(a) : a->at_ms;
	if (front)
		w->queries[q].due_ms = 0;
	w->oldest = q < w->oldest ? q : w->oldest;
	if (front) {
		w->queue_head = (w->queue_head + w->queue_cap - 1) % w->queue_cap;
		w->queue[w->queue_head] = q;
	} else {
		insert(w, q);
	}
	w->waiting++;
	w->waiting_slots += slots_of(w, q);
	w->queries[q].state = SIM_WAITS;
}

void sim_queries_arrive(struct sim_world *w)
{
	uint32_t q = (uint32_t)w->arrived++;
	w->queries[q].start_ms = -1;
	push(w, q, false);
	if (w->arrived < w->trace->n)
		sim_heap_push(w, w->trace->v[w->arrived].at_ms, SIM_EV_ARRIVE, 0, 0);
	sim_queries_admit(w);
}

int64_t sim_world_oldest_ms(const struct sim_world *w)
{
	return w->waiting ? w->now - w->trace->v[w->oldest].at_ms : 0;
}

/* ---- running ---------------------------------------------------------------------------------- */

static void take(struct sim_world *w, uint32_t q, struct sim_pod *p, int64_t slots)
{
	(void)sim_world_cpu_ms(w, p);
	p->busy += slots;
	p->single += spreads(w, q) ? 0 : slots;
}

/* Amdahl's law, over the pods that the running queries would fill. */
static double contention(const struct sim_world *w)
{
	return 1 +
	       w->cfg.contention * fmax(0, (double)w->running_slots / (double)w->pool.slots - 1);
}

static bool runs_on(const struct sim_run *r, uint32_t pod)
{
	for (int32_t i = 0; i < r->places; i++)
		if (r->pod[i] == pod)
			return true;
	return false;
}

/* A query with CPU work has one task on a pod. */
static uint32_t roomiest(const struct sim_world *w, const struct sim_run *r)
{
	uint32_t best = 0;
	int64_t room = INT64_MIN;
	for (uint32_t i = 0; i < w->n_pods; i++) {
		const struct sim_pod *p = &w->pods[i];
		if (p->state == SIM_POD_READY && w->pool.slots - p->busy > room &&
		    !(spreads(w, r->query) && runs_on(r, i))) {
			room = w->pool.slots - p->busy;
			best = i;
		}
	}
	return best;
}

static void place_one(struct sim_run *r, uint32_t pod)
{
	int32_t k = 0;
	while (k < r->places && r->pod[k] != pod)
		k++;
	if (k == r->places) {
		r->pod[k] = (uint16_t)pod;
		r->slots[k] = 0;
		r->places++;
	}
	r->slots[k]++;
}

static void start(struct sim_world *w, uint32_t q, bool on_backend)
{
	struct sim_query *query = &w->queries[q];
	if (w->n_runs == w->cap_runs) {
		w->cap_runs = w->cap_runs ? w->cap_runs * 2 : 64;
		w->runs = xreallocarray(w->runs, w->cap_runs, sizeof(*w->runs));
	}
	struct sim_run *r = &w->runs[w->n_runs];
	double slow = 1;
	r->query = q;
	r->places = r->tasks = 0;
	r->begun_ms = w->now;
	w->borrowed += on_backend ? slots_of(w, q) : 0;
	for (int64_t left = on_backend ? 0 : slots_of(w, q); left > 0; left--) {
		uint32_t pod = roomiest(w, r);
		place_one(r, pod);
		take(w, q, &w->pods[pod], 1);
		w->pods[pod].used = true;
		slow = fmax(slow, sim_work_slowness(w, &w->pods[pod]));
	}
	query->run = (int32_t)w->n_runs++;
	query->state = SIM_RUNS;
	query->attempt++;
	if (query->start_ms < 0)
		query->start_ms = w->now;
	w->running_slots += slots_of(w, q);
	if (spreads(w, q))
		sim_work_start(w, r);
	else
		sim_heap_push(w,
		              w->now + (int64_t)((double)w->trace->v[q].service_ms * slow *
		                                 contention(w)),
		              SIM_EV_FINISH, q, query->attempt);
}

/* Takes the query at this place of the ring out of the queue. */
static void admit(struct sim_world *w, size_t at, bool on_backend)
{
	const uint32_t q = w->queue[at];
	while (at != w->queue_head) {
		const size_t before = (at ? at : w->queue_cap) - 1;
		w->queue[at] = w->queue[before];
		at = before;
	}
	w->queue_head = (w->queue_head + 1) % w->queue_cap;
	w->waiting--;
	w->waiting_slots -= slots_of(w, q);
	start(w, q, on_backend);
	while (w->oldest < w->arrived && w->queries[w->oldest].state != SIM_WAITS)
		w->oldest++;
}

/* As in the FE, a query goes to a BE when it has waited for as long as it would work. The BEs' cores are not modelled, so
 * queries with CPU work stay. */
static void borrow(struct sim_world *w)
{
	enum { WAIT_MS = 2000, WITHOUT_CN_MS = 10000 };
	if (w->borrowed == w->pool.lent)
		return;
	const int64_t least_ms = sim_world_ready(w) ? WAIT_MS : WITHOUT_CN_MS;
	for (size_t at = w->queue_head; at != w->queue_tail && w->borrowed < w->pool.lent;
	     at = (at + 1) % w->queue_cap) {
		const struct sim_arrival *a = &w->trace->v[w->queue[at]];
		const int64_t slots = slots_of(w, w->queue[at]), waited_ms = w->now - a->at_ms;
		if (!a->cpu_ms && waited_ms >= least_ms && waited_ms >= a->service_ms * slots &&
		    w->borrowed + slots <= w->pool.lent)
			admit(w, at, true);
	}
}

/* Returns the slots that the query gets now, or 0 if it must wait. */
static int64_t grant(const struct sim_world *w, uint32_t q)
{
	int64_t ready = 0, open = 0, free_slots = 0;
	for (size_t i = 0; i < w->n_pods; i++) {
		if (w->pods[i].state != SIM_POD_READY)
			continue;
		ready++;
		open += w->pods[i].busy < w->pool.slots;
		free_slots += w->pool.slots - w->pods[i].busy;
	}
	if (!ready)
		return 0;
	if (!spreads(w, q))
		return w->pool.engine == SIM_STARROCKS_35 || slots_of(w, q) <= free_slots
		               ? slots_of(w, q)
		               : 0;
	if (w->pool.engine == SIM_ROOST)
		return 2 * open >= MIN(slots_of(w, q), ready) ? MIN(slots_of(w, q), open) : 0;
	const int64_t pods = MIN(slots_of(w, q), ready);
	return w->pool.engine == SIM_STARROCKS_35 || pods <= free_slots ? pods : 0;
}

void sim_queries_admit(struct sim_world *w)
{
	for (int64_t slots; w->waiting && (slots = grant(w, w->queue[w->queue_head])) > 0;) {
		const uint32_t q = w->queue[w->queue_head];
		w->waiting_slots -= slots_of(w, q) - slots;
		w->queries[q].slots = (uint8_t)slots;
		admit(w, w->queue_head, false);
	}
	borrow(w);
}

/* ---- ended ------------------------------------------------------------------------------------ */

static void release(struct sim_world *w, uint32_t q)
{
	size_t k = (size_t)w->queries[q].run;
	struct sim_run *r = &w->runs[k];
	sim_work_cancel(w, r);
	for (int32_t i = 0; i < r->places; i++) {
		struct sim_pod *p = &w->pods[r->pod[i]];
		take(w, q, p, -(int64_t)r->slots[i]);
		p->work_ms += spreads(w, q) ? 0 : r->slots[i] * (w->now - r->begun_ms);
	}
	w->running_slots -= slots_of(w, q);
	w->borrowed -= r->places ? 0 : slots_of(w, q);
	*r = w->runs[--w->n_runs];
	if (k < w->n_runs)
		w->queries[r->query].run = (int32_t)k;
}

void sim_queries_left(struct sim_world *w)
{
	for (uint32_t i = 0; i < w->n_pods; i++)
		if (w->pods[i].state == SIM_POD_LEAVING && w->pods[i].busy == 0)
			sim_pods_gone(w, i);
}

void sim_queries_finish(struct sim_world *w, uint32_t q, uint32_t attempt)
{
	struct sim_query *query = &w->queries[q];
	if (query->state != SIM_RUNS || query->attempt != attempt)
		return; /* it was lost meanwhile */
	/* StarRocks' latency metric includes the wait. */
	const int64_t begun =
		w->pool.engine == SIM_ROOST ? w->runs[query->run].begun_ms : w->trace->v[q].at_ms;
	release(w, q);
	query->state = SIM_DONE;
	query->end_ms = w->now;
	w->finished++;
	sim_users_answered(w, q);
	w->recent_s[w->n_recent++ % ARRAY_LEN(w->recent_s)] = (double)(w->now - begun) / 1000;
	w->p_stale = true;
	sim_queries_left(w);
	sim_queries_admit(w);
}

void sim_queries_lose(struct sim_world *w, uint32_t pod)
{
	for (size_t i = w->n_runs; i-- > 0;) {
		if (!runs_on(&w->runs[i], pod))
			continue;
		uint32_t q = w->runs[i].query;
		release(w, q);
		if (w->pool.retried) {
			push(w, q, true);
			w->retries++;
		} else {
			w->queries[q].state = SIM_KILLED;
			w->queries[q].end_ms = w->now;
			w->killed++;
			sim_users_answered(w, q);
		}
	}
	sim_queries_admit(w);
}
