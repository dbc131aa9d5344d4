/* A tree for EXPLAIN and profiles, in the names of the user's tables and columns.
 *
 * Thread: one. */
#ifndef ROOST_ENGINE_PLAN_DESCRIBE_H
#define ROOST_ENGINE_PLAN_DESCRIBE_H

#include "engine/planner/query/query.h"
#include "engine/planner/rel/rel.h"

/* {operators:[{depth, name, detail, est_rows?}…], parents first; names:{name in the SQL that w wrote: meaning}}.
 * Of w, only q is required. */
json_t *plan_describe_tree(const struct rel_writer *w, const struct rel *top,
                           const struct rel_cols *result, const struct plan_query *bound);
json_t *plan_clipped(struct str text, size_t max); /* ends in ... if it is longer */

#endif
