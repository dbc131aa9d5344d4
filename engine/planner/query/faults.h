/* Avoids the plans for which DuckDB 2.0.0 returns wrong results. Only the workers of 0.4.7 run it, so this file goes with level 20.
 *
 * Each rule changes only statements with the shape of its bug, mostly by hiding an expression from the optimizer. The expression stays hidden in
 * DuckDB's logical plan, and therefore in the stages that are generated from it. The functions take lowered trees (kernels.h), and do not modify
 * them. Thread: any. */
#pragma once

#include <jansson.h>

/* Returns a replacement for a FUNCTION that keeps DuckDB from treating its months as 30 days each, or NULL. */
json_t *plan_distinguish_months(json_t *call);
/* Returns a new reference to the replacement of a whole tree, or NULL if it needs none. */
json_t *plan_avoid_faults(json_t *tree);
