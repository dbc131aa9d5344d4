/* The operators of a stage, for EXPLAIN and profiles.
 *
 * Thread: pure functions. */
#ifndef ROOST_ENGINE_PLAN_OPERATORS_H
#define ROOST_ENGINE_PLAN_OPERATORS_H

#include "engine/scheduler/coord/dag.h"

/* [{depth, name, detail, rows, time_us}…] as the tasks ran them, else with est_rows as planned, else NULL. took may be NULL. */
json_t *plan_operators(const struct coord_stage *s, const json_t *took);
void plan_operators_text(const json_t *operators, int indent, struct buf *out); /* a line each */

#endif
