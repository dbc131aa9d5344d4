/* A recursive CTE iterates on one node. Whatever does not depend on the iteration is computed before it, on all nodes. */
#include "engine/planner/distribute/distribution.h"

/* iterated: by CTE, whether its rows change between iterations. Returns whether n's do. */
static bool pin(struct rel *n, bool *iterated, bool pinned)
{
	static const struct plan_distribution one = { .kind = PLAN_ONE };
	pinned |= n->op == REL_REF && iterated[n->number];
	for (size_t i = 0; i < n->n_kids; i++) {
		pinned |= pin(n->kids[i], iterated, false);
		if (n->op == REL_CTE && i == 0)
			iterated[n->number] = pinned;
	}
	if (pinned)
		n->distribution = &one;
	return pinned;
}

static void gather_inputs(struct distributor *s, struct rel *n)
{
	for (size_t i = 0; i < n->n_kids; i++) {
		if (n->kids[i]->distribution)
			gather_inputs(s, n->kids[i]);
		else
			n->kids[i] = plan_add_exchange(s, plan_distribute_node(s, n->kids[i]),
			                               PLAN_ONE, NULL);
	}
}

struct rel *plan_distribute_recursive(struct distributor *s, struct rel *n)
{
	bool *iterated = rel_alloc(s->q, s->q->n_ctes);
	iterated[n->number] = true;
	(void)pin(n->kids[0], iterated, true);
	gather_inputs(s, n->kids[0]);
	n->distribution = n->kids[1]->distribution = n->kids[0]->distribution;
	return n;
}
