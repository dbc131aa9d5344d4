/* Divides a worker's memory and CPUs among its executors.
 *
 * Weights are enforced by pausing groups that are ahead for some milliseconds, and only while the others can use every CPU. A pod
 * cannot create cgroups, or raise a priority that it has lowered. */
#include <math.h>

#include "engine/worker/node/executors_priv.h"

enum {
	PAUSE_MS = 400,  /* at a time, so that a cancel is heard */
	CREDIT_MS = 500, /* of all processors, for a group that could not use its share */
	RATE_MS = 1000,
};

int64_t node_share_measure(struct node_executors *x)
{
	int64_t rss = 0, now = clock_mono_ms();
	for (size_t i = 0; i < x->all.n; i++) {
		struct executor *e = x->all.v[i];
		struct exec_stats was = e->seen;
		exec_stats(e->exec, &e->seen);
		int64_t more = e->seen.cpu_ms - (was.pid == e->seen.pid ? was.cpu_ms : 0);
		if (more > 0) {
			e->group->cpu_ms += more;
			e->group->served += (double)more / (double)e->group->limits.weight;
		}
		rss += e->seen.rss;
	}
	for (size_t i = 0; i < x->groups.n; i++) {
		struct group *g = x->groups.v[i];
		if (now - g->rate_ms < RATE_MS)
			continue;
		g->rate = (double)(g->cpu_ms - g->rate_cpu_ms) / (double)(now - g->rate_ms);
		g->rate_ms = now;
		g->rate_cpu_ms = g->cpu_ms;
	}
	return rss;
}

/* ---- memory ---- */

/* The second attempt of a task may use what its group keeps free by spilling early. */
static double group_bytes(const struct node_executors *x, const struct executor *e)
{
	const struct node_limits *limits = &e->group->limits;
	return (double)x->config.memory_limit * limits->memory * (e->isolated ? 1 : limits->spill);
}

/* What an idle one has only keeps blocks of tables. */
static double wanted(const struct node_executors *x, const struct executor *e, int64_t now)
{
	bool busy = e->running || (e->used_ms > x->idle_ms && !e->mem_limit &&
	                           now - e->used_ms < EXECUTOR_BUSY_MS);
	double most = group_bytes(x, e);
	if (x->favoured && e != x->favoured)
		most = fmin(most, (double)x->config.memory_limit / 3 / (double)(x->all.n - 1));
	if (!busy && x->running)
		most = fmin(most, x->isolated == x->running
		                          ? 0
		                          : (double)x->config.memory_limit / 8 / (double)x->all.n);
	return e->mem_limit ? fmin(most, (double)e->mem_limit) : most;
}

/* The same within its group's. */
static double allowed(const struct node_executors *x, const struct executor *e, int64_t now)
{
	double all = 1;
	for (size_t i = 0; i < x->all.n; i++)
		all += x->all.v[i]->group == e->group ? wanted(x, x->all.v[i], now) : 0;
	return wanted(x, e, now) * fmin(1, (group_bytes(x, e) + 1) / all);
}

/* Max-min fairness: the most that any gets. */
static double water_level(const double *wants, size_t n, double pool)
{
	double level = pool / (double)n;
	for (size_t round = 0; round < n; round++) {
		double left = pool, above = 0;
		for (size_t i = 0; i < n; i++) {
			left -= wants[i] <= level ? wants[i] : 0;
			above += wants[i] > level;
		}
		level = above > 0 ? left / above : level;
	}
	return level;
}

/* Killing an isolated executor costs one task, so it comes first, unless it is small or a last attempt within its limit. */
static int64_t excess(const struct node_executors *x, const struct executor *e)
{
	bool first = e->isolated && e->seen.rss > e->seen.memory_limit / (e == x->favoured ? 1 : 2);
	return e->seen.rss - e->seen.memory_limit + (first ? 2 * x->config.rss_limit : 0);
}

void node_share_memory(struct node_executors *x)
{
	int64_t now = clock_mono_ms(), rss = 0;
	autofree double *wants = xcalloc(x->all.n, sizeof(*wants));
	const struct executor *largest = x->all.v[0];
	for (size_t i = 0; i < x->all.n; i++) {
		const struct executor *e = x->all.v[i];
		wants[i] = allowed(x, e, now);
		rss += e->seen.rss;
		if (excess(x, e) > excess(x, largest))
			largest = e;
	}
	double level = water_level(
		wants, x->all.n,
		(double)(x->config.memory_limit - ((int64_t)x->all.n - 1) * EXECUTOR_OWN_BYTES));
	/* When all together have too much, the one that is furthest beyond its own is killed. */
	for (size_t i = 0; i < x->all.n; i++) {
		const struct executor *e = x->all.v[i];
		exec_set_memory(e->exec, (int64_t)fmax(fmin(wants[i], level), EXECUTOR_LEAST_BYTES),
		                x->config.rss_limit - (e == largest ? rss - e->seen.rss : 0));
	}
}

/* ---- processors ---- */

static bool is_busy(const struct group *g, int64_t now)
{
	return g->running || now - g->used_ms < EXECUTOR_BUSY_MS;
}

/* Groups with cores of their own take the last ones while they have work; returns how many are left to the others. */
static int pin(struct node_executors *x, int64_t now)
{
	cpu_set_t shared = x->cpus;
	size_t cpu = CPU_SETSIZE;
	int left = x->cores;
	for (size_t i = 0; i < x->groups.n; i++) {
		struct group *g = x->groups.v[i];
		CPU_ZERO(&g->cpus);
		while (is_busy(g, now) && CPU_COUNT(&g->cpus) < g->limits.cores && left > 1 &&
		       CPU_COUNT(&shared) > 1) {
			cpu--;
			if (!CPU_ISSET(cpu, &shared))
				continue;
			CPU_CLR(cpu, &shared);
			CPU_SET(cpu, &g->cpus);
			left--;
		}
	}
	/* Under a quota the others must not use it up on processors that the worker only sees. */
	while (left < x->cores && CPU_COUNT(&shared) > left) {
		cpu--;
		CPU_CLR(cpu, &shared);
	}
	for (size_t i = 0; i < x->all.n; i++) {
		struct executor *e = x->all.v[i];
		const cpu_set_t *cpus = CPU_COUNT(&e->group->cpus) ? &e->group->cpus : &shared;
		if (CPU_EQUAL(cpus, e->pinned == e->seen.pid ? &e->cpus : &x->cpus))
			continue;
		exec_pin(e->exec, cpus);
		e->pinned = e->seen.pid;
		e->cpus = *cpus;
	}
	return left;
}

static bool competes(const struct group *g)
{
	return g->running && !g->limits.cores;
}

static void set_paused(struct node_executors *x, struct group *g, bool paused, int64_t now)
{
	if (paused == (g->paused_ms != 0))
		return;
	g->paused_ms = paused ? now : 0;
	for (size_t i = 0; i < x->all.n; i++)
		if (x->all.v[i]->group == g)
			exec_pause(x->all.v[i]->exec, paused);
}

static void measure_demand(struct node_executors *x, struct group *g)
{
	g->demand = 0;
	for (size_t i = 0; i < x->all.n; i++)
		if (x->all.v[i]->group == g && x->all.v[i]->running)
			g->demand += exec_runnable(x->all.v[i]->exec);
}

void node_share_processors(struct node_executors *x)
{
	int64_t now = clock_mono_ms();
	int cores = pin(x, now), rivals = 0;
	double foremost = 0;
	for (size_t i = 0; i < x->groups.n; i++) {
		const struct group *g = x->groups.v[i];
		rivals += competes(g);
		if (!g->limits.cores)
			foremost = fmax(foremost, g->served - (double)CREDIT_MS * cores /
			                                              (double)g->limits.weight);
	}
	for (size_t i = 0; i < x->groups.n; i++) {
		struct group *g = x->groups.v[i];
		g->served = fmax(g->served, foremost);
		if (rivals > 1 && competes(g) && !g->paused_ms)
			measure_demand(x, g);
	}
	for (size_t i = 0; i < x->groups.n; i++) {
		struct group *g = x->groups.v[i];
		int before = 0; /* threads of those that have had less */
		for (size_t k = 0; k < x->groups.n; k++)
			if (competes(x->groups.v[k]) && x->groups.v[k]->served < g->served)
				before += x->groups.v[k]->demand;
		bool rested = g->paused_ms && now - g->paused_ms >= PAUSE_MS;
		set_paused(x, g, competes(g) && before >= cores && !rested, now);
	}
}
