/* Distributed writes: which nodes write the rows of a large INSERT, and how the rows reach them (docs/design/engine.md).
 *
 * Thread: that of the planner. */
#ifndef ROOST_ENGINE_PLAN_WRITERS_H
#define ROOST_ENGINE_PLAN_WRITERS_H

#include "engine/planner/distribute/distribution.h"

/* Whether the statement is worth several writers. */
bool plan_write_is_distributed(struct distributor *s);
/* For such a statement, in place of plan_distribute_tree() and plan_cut(); outcomes as the latter's. */
int plan_write(struct distributor *s, char *why, size_t why_size);
/* Of a smaller statement, after plan_distribute_node(): whether its tasks write their rows, which is cheaper than gathering them. */
bool plan_writes_in_place(const struct distributor *s, const struct rel *root);

#endif
