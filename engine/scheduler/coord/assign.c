/* Where a task's next attempt runs. */
#include <string.h>

#include "engine/scheduler/admit/admit.h"
#include "engine/scheduler/coord/coord_priv.h"

enum { SPLITS_RUNNING = 2 }; /* on a node: one fetches while the other computes */

/* False: direct or indirect readers of a volatile stage would see the rows of different attempts. */
static bool may_run(const struct run *r, const struct run_task *t)
{
	if (!r->d->stages[t->stage].is_volatile || !t->attempts)
		return true;
	autofree bool *reads = xcalloc(r->d->n_stages, sizeof(*reads));
	for (const struct run_task *other = r->tasks; other < r->tasks + r->n_tasks; other++) {
		const struct coord_stage *s = &r->d->stages[other->stage];
		for (size_t k = 0; k < s->n_links; k++)
			reads[other->stage] |=
				s->links[k].stage == t->stage || reads[s->links[k].stage];
		if (reads[other->stage] && other->state != TASK_WAITING)
			return false;
	}
	return true;
}

bool coord_is_usable(const struct run *r, size_t node)
{
	return !r->gone[node] && !r->closed[node];
}

/* Asks for a slot of the node; one that left the cluster, or drains, gets nothing new. */
static enum coord_choice try_node(struct run *r, size_t node, size_t *ret)
{
	enum admit_task a = admit_task_begin(r->job->ticket, r->d->nodes[node].id);
	if (a == ADMIT_TASK_GONE)
		r->closed[node] = true;
	if (a != ADMIT_TASK_GO)
		return a == ADMIT_TASK_WAIT ? COORD_NO_SLOT : COORD_NOBODY;
	*ret = node;
	return COORD_CHOSEN;
}

/* Where the next attempt runs: where it was planned, else a stand-in, rather one with a free slot; after a failure rather
 * on another. */
static enum coord_choice choose_node(struct run *r, const struct run_task *t, size_t *ret)
{
	const struct coord_task *plan = &r->d->stages[t->stage].tasks[t->task];
	enum coord_choice best = COORD_NOBODY;
	for (size_t i = 0; i < plan->n_others + 1; i++) {
		size_t node = i == 0 ? plan->node : plan->others[i - 1];
		if (!coord_is_usable(r, node) || (t->avoid && node == t->node))
			continue;
		enum coord_choice now = try_node(r, node, ret);
		if (now == COORD_CHOSEN || (now == COORD_NO_SLOT && i == 0))
			return now;
		best = now == COORD_NO_SLOT ? now : best;
	}
	return best == COORD_NOBODY && coord_is_usable(r, t->node) ? try_node(r, t->node, ret)
	                                                           : best;
}

enum coord_choice coord_choose_node(struct run *r, struct run_task *t)
{
	if (r->d->stages[t->stage].splits && !t->attempts &&
	    r->busy[t->node].tasks >= SPLITS_RUNNING)
		return COORD_NO_SLOT;
	return may_run(r, t) ? choose_node(r, t, &t->node) : COORD_NOBODY;
}

static bool can_read(const struct run *r, const struct run_task *t, size_t node)
{
	const struct coord_stage *s = &r->d->stages[t->stage];
	bool can = s->place == META_CN && node >= r->d->n_nodes - r->joined;
	for (size_t i = 0; !can && i < s->tasks[t->task].n_others; i++)
		can = s->tasks[t->task].others[i] == node;
	return can;
}

/* From the end of the longest queue, so that most splits stay with the node that has cached them. */
struct run_task *coord_steal(struct run *r, size_t stage, size_t node)
{
	if (!r->d->stages[stage].splits || r->busy[node].tasks || !coord_is_usable(r, node))
		return NULL;
	autofree size_t *queued = xcalloc(r->d->n_nodes, sizeof(*queued));
	struct run_task *best = NULL;
	for (size_t i = 0; i < r->d->stages[stage].n_tasks; i++) {
		struct run_task *t = &r->tasks[r->first[stage] + i];
		if (t->attempts || !can_read(r, t, node))
			continue;
		queued[t->node]++;
		best = !best || queued[t->node] >= queued[best->node] ? t : best;
	}
	return best && try_node(r, node, &best->node) == COORD_CHOSEN ? best : NULL;
}

static void *extended(void *v, size_t n, size_t size)
{
	char *more = xreallocarray(v, n + 1, size);
	memset(more + n * size, 0, size);
	return more;
}

static void add_node(struct run *r, const struct coord_node *node)
{
	const struct coord_dag *d = r->d;
	size_t n = d->n_nodes;
	struct coord_node *nodes =
		memcpy(xcalloc(n + 1, sizeof(*nodes)), d->nodes, n * sizeof(*nodes));
	nodes[n] = *node;
	free(r->grown.nodes);
	r->grown = (struct coord_dag){ .nodes = nodes,
		                       .n_nodes = n + 1,
		                       .stages = d->stages,
		                       .n_stages = d->n_stages,
		                       .cached = d->cached };
	r->d = &r->grown;
	r->joined++;
	r->busy = extended(r->busy, n, sizeof(*r->busy));
	r->gone = extended(r->gone, n, sizeof(bool));
	r->closed = extended(r->closed, n, sizeof(bool));
	r->used = extended(r->used, n, sizeof(bool));
}

void coord_add_nodes(struct run *r)
{
	bool wanted = false;
	size_t n = 0;
	for (size_t i = 0; r->job->compute_nodes && i < r->d->n_stages; i++)
		wanted |= r->d->stages[i].splits && r->d->stages[i].place == META_CN;
	autofree struct coord_node *now =
		wanted ? r->job->compute_nodes(r->job->nodes_arg, &n) : NULL;
	for (size_t i = 0; i < n; i++) {
		size_t at = 0;
		while (at < r->d->n_nodes && r->d->nodes[at].id != now[i].id)
			at++;
		if (at == r->d->n_nodes)
			add_node(r, &now[i]);
	}
}
