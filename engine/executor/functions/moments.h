/* The sum of the products of two variables' deviations from their means, from which variance and covariance follow.
 *
 * The sums are of differences from an origin that follows the means, so neither large values nor an outlier cancel. It starts zeroed. */
#ifndef ROOST_ENGINE_EXECUTOR_FUNCTIONS_MOMENTS_H
#define ROOST_ENGINE_EXECUTOR_FUNCTIONS_MOMENTS_H

#include <duckdb.h>
#include <stdbool.h>

struct __attribute__((may_alias)) duck_moments {
	double origin_x, origin_y, x, y, n, products;
};

void duck_moments_center(struct duck_moments *m); /* moves the origin to the means */

static inline void duck_moments_add(struct duck_moments *m, double x, double y)
{
	if (m->n == 0) {
		m->origin_x = x;
		m->origin_y = y;
	}
	x -= m->origin_x;
	y -= m->origin_y;
	m->n++;
	m->x += x;
	m->y += y;
	m->products += x * y;
	const int64_t n = (int64_t)m->n;
	if (!(n & (n - 1)))
		duck_moments_center(m);
}

void duck_moments_merge(struct duck_moments *m, const struct duck_moments *other);
/* Both need a pair. */
double duck_moments_mean(const struct duck_moments *m, bool of_y);
double duck_comoment(const struct duck_moments *m);

/* roost_comoment(n, mean of x, mean of y, comoment): that of the union of several sets of pairs. */
duckdb_state duck_moments_register(duckdb_connection con);

#endif
