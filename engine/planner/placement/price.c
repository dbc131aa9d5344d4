#include "engine/planner/placement/price.h"

#include <math.h>
#include <stdio.h>
#include <sys/param.h>

#include "engine/common/rpc.h"
#include "lib/data/json.h"

static const double TASK_MS = 10, PUT_MS = 50, GET_MS = S3_LINK_LATENCY_MS,
		    BYTES_A_MS = S3_LINK_BYTES_A_MS, ROW_BYTES = 24, CHANGE_MARGIN = 1.2;

bool plan_is_stored(const struct coord_settings *settings, const struct coord_node *node)
{
	return settings &&
	       (settings->medium == COORD_BUCKET || (settings->medium == COORD_AUTO && node->spot));
}

static double write_price(const struct coord_settings *settings)
{
	return settings->prices.put * (settings->double_write ? 2 : 1);
}

struct plan_shuffle plan_shuffle(size_t s, size_t r, double bytes,
                                 const struct coord_settings *settings)
{
	const struct coord_prices *price = &settings->prices;
	struct plan_shuffle best = { .reads = 2 * s * r,
		                     .money = (double)(2 * s * r) * price->get };
	double of_task = write_price(settings) + (GET_MS + PUT_MS) * price->node_ms;
	double of_bytes = 2 * bytes * (price->byte + price->node_ms / BYTES_A_MS);
	for (size_t runs = 1; runs <= r; runs++) {
		size_t groups = (r + 2 * runs - 1) / (2 * runs),
		       reads = 2 * (s * runs + r * groups);
		double money =
			(double)reads * price->get + (double)(runs * groups) * of_task + of_bytes;
		if (groups <= s && money < best.money)
			best = (struct plan_shuffle){ runs, groups, reads, money };
	}
	return best;
}

size_t plan_combine(struct coord_dag *d, size_t stage, const size_t *nodes, size_t n,
                    const struct coord_settings *settings)
{
	const struct coord_stage from = d->stages[stage];
	size_t s = from.n_tasks, r = (size_t)data_get_int(from.output, "partitions", 1);
	if (!plan_is_stored(settings, &d->nodes[from.tasks[0].node]) ||
	    d->n_stages >= RPC_STAGES_MAX / 2)
		return stage;
	struct plan_shuffle way = plan_shuffle(s, r, (double)from.est_rows * ROW_BYTES, settings);
	if (!way.runs)
		return stage;
	struct coord_stage *to = coord_dag_stage(d, d->nodes[nodes[0]].role);
	to->output = json_incref(from.output);
	to->est_rows = from.est_rows;
	(void)snprintf(to->name, sizeof(to->name), "combine");
	(void)snprintf(to->reason, sizeof(to->reason),
	               "1/%zu of the partitions in 1/%zu of the objects each: %zu reads, not %zu",
	               way.runs, way.groups, way.reads, 2 * s * r);
	coord_stage_link(to, stage, "i0", COORD_COMBINED);
	for (size_t i = 0; i < way.runs * way.groups; i++) {
		size_t run = i % way.runs, group = i / way.runs;
		struct coord_task *t = coord_stage_task(to, nodes[i % n]);
		t->combines.from = (int)(r * run / way.runs);
		t->combines.to = (int)(r * (run + 1) / way.runs);
		t->combines.first = s * group / way.groups;
		t->combines.end = s * (group + 1) / way.groups;
		t->others = xcalloc(n, sizeof(*t->others));
		for (size_t k = 1; k < n; k++)
			t->others[t->n_others++] = nodes[(i + k) % n];
	}
	return d->n_stages - 1;
}

/* Stages follow each other, and their work is shared evenly. One node hands nothing over. */
static struct plan_width estimate(const struct coord_dag *d, size_t n, const struct plan_work *work,
                                  const struct coord_settings *settings)
{
	double ms = TASK_MS + work->cpu_ms / work->node_cores / (double)n, money = 0;
	for (const struct coord_stage *s = d->stages; n > 1 && s + 1 < d->stages + d->n_stages;
	     s++) {
		size_t tasks = s->n_tasks < n ? s->n_tasks : n;
		double bytes = (double)s->est_rows * ROW_BYTES,
		       way_ms = bytes / (double)tasks / BYTES_A_MS;
		bool split = data_get_int(s->output, "partitions", 1) > 1;
		if (coord_stage_combines(s))
			continue;
		ms += TASK_MS;
		if (!plan_is_stored(settings, &d->nodes[s->tasks[0].node]) ||
		    (!split && bytes < (double)(COORD_INLINE_BYTES * tasks)))
			continue;
		ms += GET_MS + PUT_MS + 2 * way_ms;
		money += (double)tasks * write_price(settings) + 2 * bytes * settings->prices.byte +
		         plan_shuffle(tasks, split ? n : 1, bytes, settings).money;
	}
	return (struct plan_width){ n, ms / 1000, money + ms * (double)n * settings->prices.node_ms,
		                    false };
}

/* Within the limit the other of time and money decides; beyond it, what is limited. */
static bool is_better(const struct plan_width *a, const struct plan_width *b, enum coord_goal goal)
{
	if (a->missed != b->missed)
		return b->missed;
	return (goal == COORD_MONEY) != a->missed ? a->seconds < b->seconds : a->money < b->money;
}

static bool misses(struct plan_width w, double margin, const struct coord_settings *settings)
{
	return (settings->goal == COORD_SECONDS && w.seconds * margin > settings->limit) ||
	       (settings->goal == COORD_MONEY && w.money * margin > settings->limit);
}

struct plan_width plan_width(const struct coord_dag *d, const struct plan_work *work,
                             const struct coord_settings *settings)
{
	size_t most = (size_t)(d->slots_cn ? d->slots_cn : d->slots_be);
	size_t least = (size_t)fmax(1, fmin(ceil(work->bytes / work->node_bytes), (double)most));
	const size_t last = MIN(work->last_cns, most);
	const bool met = last >= least && !misses(estimate(d, last, work, settings), 1, settings);
	/* The measured work includes the overhead of those CNs, and overstates that of far fewer. */
	least = MAX(least, work->resized ? last : (last + 1) / 2);
	struct plan_width best = { 0 };
	for (size_t n = settings->goal == COORD_FAST || !d->slots_cn ? most : least; n <= most;
	     n++) {
		struct plan_width w = estimate(d, n, work, settings);
		w.missed = misses(w, met && n != last ? CHANGE_MARGIN : 1, settings);
		if (!best.tasks || is_better(&w, &best, settings->goal))
			best = w;
	}
	return best;
}
