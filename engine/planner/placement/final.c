/* Chooses the node for the final stage. */
#include "engine/planner/placement/final_priv.h"

static bool has_role(const struct planner *p, size_t node)
{
	const int role = wanted_role(p);
	return role < 0 || (int)p->in->nodes[node].role == role;
}

static bool has_writable_node(const struct planner *p)
{
	for (size_t node = 0; node < p->in->n_nodes; node++)
		if (has_role(p, node) && !p->in->nodes[node].unwritable)
			return true;
	return false;
}

/* Where a single last task runs: the node that can read most itself; among equals a CN when the query reads a bucket
 * (its data flows there anyway), else a BE. A write stages its files on that node's disk, so it needs room there. */
int plan_final_node(const struct planner *p)
{
	bool bucket = false;
	for (size_t i = 0; i < p->q->n_scans; i++)
		bucket |= p->q->scans[i].table->storage == META_BUCKET;
	enum meta_role liked = bucket ? META_CN : META_BE;
	const bool needs_room = p->in->output && has_writable_node(p);
	int best = -1;
	struct direct best_direct = { 0 };
	autofree int64_t *near = xcalloc(p->in->n_nodes + 1, sizeof(*near));
	for (size_t i = 0; i < p->q->n_scans; i++)
		plan_near_bytes(p, p->q->scans[i].table, near);
	for (size_t k = 0; k < p->in->n_nodes; k++) {
		size_t node = (k + (size_t)p->in->spread) % p->in->n_nodes;
		if (!has_role(p, node) || (needs_room && p->in->nodes[node].unwritable))
			continue;
		struct direct d = direct_at(p, node, near[node]);
		bool better = best < 0 || d.bytes > best_direct.bytes ||
		              (d.bytes == best_direct.bytes && d.scans > best_direct.scans);
		bool equal =
			best >= 0 && d.bytes == best_direct.bytes && d.scans == best_direct.scans;
		if (better || (equal && p->in->nodes[node].role == liked &&
		               p->in->nodes[best].role != liked)) {
			best = (int)node;
			best_direct = d;
		}
	}
	return best;
}
