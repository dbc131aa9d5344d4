/* Factors that leave a sum although the product of a single row may overflow, or be infinite or NaN.
 *
 * A product is monotonic, so the products of the least and the greatest value show whether that of any row does. */
#pragma once

#include "engine/planner/star/star.h"

/* The name of a call that becomes the step "summand". */
#define PLAN_STAR_SUMMAND "roost_summand"

/* The aggregates of a value over the rows that form one row of the scan's result. */
struct plan_star_totals {
	const struct rel_expr *sum, *min, *max;
};

/* Returns the part of a DOUBLE expression that the rest only multiplies or divides by factors, or NULL if no factor should leave the sum. */
const struct rel_expr *plan_star_scaled_value(struct plan_star *x, const struct rel_expr *e);
/* These two functions build sum(e) and count(e) from the measures of plan_star_scaled_value(). */
const struct rel_expr *plan_star_scaled_sum(struct plan_star *x, const struct rel_expr *e,
                                            struct plan_star_totals of);
const struct rel_expr *plan_star_scaled_count(struct plan_star *x, const struct rel_expr *e,
                                              const struct rel_expr *count);

/* Returns true if e reads a decimal of the fact table whose type or statistics suggest values beyond 64 bits. */
bool plan_star_expects_wide(const struct plan_star *x, const struct rel_expr *e);
/* Returns the sum of an exact product, given its lifted factor. If `of` has extremes, the sum overflows whenever a row's product would. */
const struct rel_expr *plan_star_exact_product(struct rel_query *q, const struct rel_expr *product,
                                               const struct rel_expr *factor,
                                               struct plan_star_totals of);
/* Multiplies `value` by `factor` as `product` does, with 38 digits. */
const struct rel_expr *plan_star_times(struct rel_query *q, const struct rel_expr *product,
                                       const struct rel_expr *value, const struct rel_expr *factor);

/* Returns true if e is a cast that preserves all values. */
bool plan_star_is_widening(const struct rel_expr *e);
/* Returns e without its widening casts that preserve the scale. */
const struct rel_expr *plan_star_unwidened(const struct rel_expr *e);
/* Returns the position of a factor that can leave the sum of an exact product, or -1. */
int plan_star_factor_of(const struct plan_star *x, const struct rel_expr *e);
/* Like plan_star_factor_of(), but for a value that is multiplied again, as amount * sign is by a rate. As an operand, the sign would
 * rule out summaries. */
int plan_star_further_factor_of(struct plan_star *x, const struct rel_expr *e);
/* Returns true if the argument types of an exact product rule out more than 38 digits. */
bool plan_star_product_fits(const struct rel_expr *e);
