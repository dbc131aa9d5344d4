/* Avoids the plans for which DuckDB 2.0.0 returns wrong results. DuckDB 2.0.1 corrects all of them, and then this file can go.
 *
 * Each rule changes only statements with the shape of its fault, mostly by hiding an expression from the optimizer. What is hidden
 * stays so in DuckDB's logical plan, and therefore in the stages that are written from it. The functions take lowered trees (kernels.h),
 * which do not change. Thread: any. */
#pragma once

#include <jansson.h>

/* For a FUNCTION: what replaces it so that DuckDB cannot take its months for 30 days each, or NULL. */
json_t *plan_distinguish_months(json_t *call);
/* For a whole tree: a new reference to its replacement, or NULL. */
json_t *plan_avoid_faults(json_t *tree);
