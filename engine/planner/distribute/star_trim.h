/* The scan is fastest in 64 bits, which amount * (percent / 100) exceeds only because its last places are always zero. */
#pragma once

#include "engine/planner/distribute/star.h"

/* The measure sum(e), of that type. has_factor: it will be multiplied, which limits its values to 64 bits. */
const struct rel_expr *plan_star_sum(struct plan_star *x, const struct rel_expr *e,
                                     const char *type, bool has_factor);
/* sum(e), of that type, computed without such places; NULL if it has none. plain: the result must be a measure itself, so each row
 * gets them back. */
const struct rel_expr *plan_star_trimmed_sum(struct plan_star *x, const struct rel_expr *e,
                                             const char *type, bool has_factor, bool plain);
