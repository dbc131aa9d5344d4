/* Factors that leave a sum although the product of a single row may overflow, or be infinite or NaN.
 *
 * A product is monotonic, so the products of the least and the greatest value show whether that of any row does. */
#pragma once

#include "engine/planner/star/star.h"

/* The name of a call that becomes the step "summand". */
#define PLAN_STAR_SUMMAND "roost_summand"

struct plan_star_totals { /* of a value, over the rows behind one row of the scan's result */
	const struct rel_expr *sum, *min, *max;
};

/* The part of a DOUBLE expression that the rest only multiplies or divides by factors; NULL if no factor should leave the sum. */
const struct rel_expr *plan_star_scaled_value(struct plan_star *x, const struct rel_expr *e);
/* sum(e) and count(e), from the measures of that part. */
const struct rel_expr *plan_star_scaled_sum(struct plan_star *x, const struct rel_expr *e,
                                            struct plan_star_totals of);
const struct rel_expr *plan_star_scaled_count(struct plan_star *x, const struct rel_expr *e,
                                              const struct rel_expr *count);

/* Whether e reads a decimal of the facts whose type or statistics suggest values beyond 64 bits. */
bool plan_star_expects_wide(const struct plan_star *x, const struct rel_expr *e);
/* The sum of an exact product, given its lifted factor. If `of` has extremes, it overflows whenever the product of a row would. */
const struct rel_expr *plan_star_exact_product(struct rel_query *q, const struct rel_expr *product,
                                               const struct rel_expr *factor,
                                               struct plan_star_totals of);
/* Multiplies as `product` does, with 38 digits. */
const struct rel_expr *plan_star_times(struct rel_query *q, const struct rel_expr *product,
                                       const struct rel_expr *value, const struct rel_expr *factor);

bool plan_star_is_widening(const struct rel_expr *e); /* a cast that keeps all values */
/* Removes such casts, if they keep the scale. */
const struct rel_expr *plan_star_unwidened(const struct rel_expr *e);
/* Returns the position of a factor that can leave the sum of an exact product, or -1. */
int plan_star_factor_of(const struct plan_star *x, const struct rel_expr *e);
/* The same of a value that is multiplied again, as amount * sign is by a rate. As an operand, the sign would rule out summaries. */
int plan_star_further_factor_of(struct plan_star *x, const struct rel_expr *e);
/* Whether the types of an exact product's arguments rule out more than 38 digits. */
bool plan_star_product_fits(const struct rel_expr *e);
