/* A table stores the digest of each partition expression as its release bound it, and before 0.4 that was without fold.h.
 * Thread: the binder's. */
#ifndef ROOST_ENGINE_PLAN_BIND_UNFOLDED_H
#define ROOST_ENGINE_PLAN_BIND_UNFOLDED_H

#include "engine/planner/query/query.h"

bool bind_has_partition_expression(const struct plan_query *q);
/* e becomes the literal, which is stolen, and may have a mark until bind_match_unfolded(). */
void bind_replace_folded(struct plan_query *q, json_t *e, json_t *literal);
/* Once q has its types and a checked depth: sets `folded_digests` of its tables for the expressions that it contains. */
void bind_match_unfolded(struct plan_query *q);

#endif
