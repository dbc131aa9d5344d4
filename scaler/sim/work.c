/* The CPU work of queries that use several pods. Each pod shares its cores equally among its tasks (processor sharing), so one
 * counter of the service for each task suffices. A query waits for its slowest task, and then takes its fixed time. */
#include <math.h>
#include <string.h>

#include "scaler/sim/world_priv.h"

double sim_world_cores(const struct sim_world *w)
{
	return w->cfg.work.cores > 0 ? w->cfg.work.cores : (double)w->pool.slots;
}

double sim_work_threads(const struct sim_work *work, double cores)
{
	return fmin(cores, work->threads > 0 ? work->threads : fmax(1, cores / 2));
}

double sim_work_slowness(const struct sim_world *w, const struct sim_pod *p)
{
	const double left_s = w->cfg.warm_s - ((double)p->work_ms / 1000);
	return left_s > 0 ? 1 + ((w->cfg.cold - 1) * left_s / w->cfg.warm_s) : 1;
}

/* Returns the cores that each task gets. */
static double task_rate(const struct sim_world *w, const struct sim_pod *p)
{
	const double cores = sim_world_cores(w);
	return fmin(sim_work_threads(&w->cfg.work, cores) / (1 + w->cfg.work.storage),
	            cores / (double)((int64_t)p->tasks.n + p->single));
}

double sim_world_cpu_ms(struct sim_world *w, struct sim_pod *p)
{
	const double passed_ms = (double)(w->now - p->cpu_at_ms), cores = sim_world_cores(w);
	const double rate = p->tasks.n ? task_rate(w, p) : 0, shared = rate * (double)p->tasks.n;
	p->served_ms += rate * passed_ms;
	p->cpu_ms += fmin(cores, (double)p->single + shared) * passed_ms;
	p->load_ms +=
		fmin(cores, (double)p->single + (shared * (1 + w->cfg.work.storage))) * passed_ms;
	p->work_ms += llround(shared * passed_ms);
	p->cpu_at_ms = w->now;
	return p->cpu_ms;
}

static void set_timer(struct sim_world *w, uint32_t pod)
{
	struct sim_pod *p = &w->pods[pod];
	p->timer = ++w->timers;
	if (!p->tasks.n)
		return;
	const double left_ms = (p->tasks.v[p->tasks.n - 1].end_ms - p->served_ms) / task_rate(w, p);
	sim_heap_push(w, w->now + (int64_t)ceil(left_ms), SIM_EV_TASK, pod, p->timer);
}

void sim_work_start(struct sim_world *w, struct sim_run *r)
{
	const struct sim_work *work = &w->cfg.work;
	const double share_ms = (w->trace->v[r->query].cpu_ms * (1 - work->serial) / r->places) +
	                        (1000 * work->repeated_s);
	r->tasks = r->places;
	for (int32_t i = 0; i < r->places; i++) {
		struct sim_pod *p = &w->pods[r->pod[i]];
		(void)sim_world_cpu_ms(w, p);
		const struct sim_task task = { p->served_ms + (share_ms * sim_work_slowness(w, p)),
			                       r->query };
		size_t at = p->tasks.n;
		vec_push(&p->tasks, task);
		for (; at && p->tasks.v[at - 1].end_ms < task.end_ms; at--)
			p->tasks.v[at] = p->tasks.v[at - 1];
		p->tasks.v[at] = task;
		set_timer(w, r->pod[i]);
	}
}

void sim_work_cancel(struct sim_world *w, const struct sim_run *r)
{
	for (int32_t i = 0; r->tasks && i < r->places; i++) {
		struct sim_pod *p = &w->pods[r->pod[i]];
		size_t kept = 0;
		(void)sim_world_cpu_ms(w, p);
		for (size_t k = 0; k < p->tasks.n; k++)
			if (p->tasks.v[k].query != r->query)
				p->tasks.v[kept++] = p->tasks.v[k];
		p->tasks.n = kept;
		set_timer(w, r->pod[i]);
	}
}

void sim_work_due(struct sim_world *w, uint32_t pod, uint32_t timer)
{
	struct sim_pod *p = &w->pods[pod];
	if (p->timer != timer)
		return;
	(void)sim_world_cpu_ms(w, p);
	while (p->tasks.n && p->tasks.v[p->tasks.n - 1].end_ms <= p->served_ms + 0.001) {
		const uint32_t q = p->tasks.v[--p->tasks.n].query;
		const struct sim_arrival *a = &w->trace->v[q];
		if (--w->runs[w->queries[q].run].tasks == 0)
			sim_heap_push(
				w, w->now + a->service_ms + llround(a->cpu_ms * w->cfg.work.serial),
				SIM_EV_FINISH, q, w->queries[q].attempt);
	}
	set_timer(w, pod);
}
