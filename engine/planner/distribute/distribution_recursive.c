/* A recursive CTE iterates on one node. Whatever does not depend on the iteration is computed before it, on all nodes. */
#include "engine/planner/distribute/distribution.h"

/* iterated: by CTE, whether its rows change between iterations. Returns whether n's do. */
static bool pin(struct rel *n, bool *iterated, bool pinned)
{
	static const struct plan_distribution one = { .lie = PLAN_ONE };
	pinned |= n->op == REL_REF && iterated[n->number];
	for (size_t i = 0; i < n->n_kids; i++) {
		pinned |= pin(n->kids[i], iterated, false);
		if (n->op == REL_CTE && i == 0)
			iterated[n->number] = pinned;
	}
	if (pinned)
		n->spread = &one;
	return pinned;
}

static void gather_inputs(struct distributor *s, struct rel *n)
{
	for (size_t i = 0; i < n->n_kids; i++) {
		if (n->kids[i]->spread)
			gather_inputs(s, n->kids[i]);
		else
			n->kids[i] = plan_move_to(s, plan_distribute_node(s, n->kids[i]), PLAN_ONE,
			                          NULL);
	}
}

struct rel *plan_distribute_recursive(struct distributor *s, struct rel *n)
{
	bool *iterated = rel_alloc(s->q, s->q->n_ctes);
	iterated[n->number] = true;
	(void)pin(n->kids[0], iterated, true);
	gather_inputs(s, n->kids[0]);
	n->spread = n->kids[1]->spread = n->kids[0]->spread;
	return n;
}
