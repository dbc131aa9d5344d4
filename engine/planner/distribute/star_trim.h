/* The scan computes in 64 bits, which amount * (percent / 100) exceeds only because its last places are always zero. */
#pragma once

#include "engine/planner/distribute/star.h"

/* sum(e), of that type, computed without such places; NULL if it has none. plain: the result must be a measure itself, so each row
 * gets them back. */
const struct rel_expr *plan_star_trimmed_sum(struct plan_star *x, const struct rel_expr *e,
                                             const char *type, bool plain);
