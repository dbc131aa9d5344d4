/* The scan is fastest in 64 bits, which amount * (percent / 100) exceeds only because its last places are always zero. */
#pragma once

#include "engine/planner/star/star.h"

/* Returns the measure sum(e) with the given type. has_factor is true if the sum will be multiplied, which limits exact values to 64 bits. */
const struct rel_expr *plan_star_sum(struct plan_star *x, const struct rel_expr *e,
                                     const char *type, bool has_factor);
/* sum(e), of that type, computed without such places; NULL if it has none. plain: the result must be a measure itself, so each row
 * gets them back. */
const struct rel_expr *plan_star_trimmed_sum(struct plan_star *x, const struct rel_expr *e,
                                             const char *type, bool has_factor, bool plain);

/* Arithmetic above 38 digits in types that the scan computes, for steps only; else NULL. */
const struct rel_expr *plan_star_narrowed(struct plan_star *x, const struct rel_expr *e);
/* Whether an aggregate call sums such a value, and then its partial result, which the same aggregate merges. */
bool plan_star_is_wide_sum(struct plan_star *x, const struct rel_expr *call);
const struct rel_expr *plan_star_wide_sum(struct plan_star *x, const struct rel_expr *call);
