#include "engine/executor/functions/moments.h"

#include "engine/executor/functions/values.h"

void duck_moments_center(struct duck_moments *m)
{
	const struct duck_moments was = *m;
	m->origin_x = duck_moments_mean(&was, false);
	m->origin_y = duck_moments_mean(&was, true);
	/* The new origin is rounded, so small sums remain. */
	m->x -= m->n * (m->origin_x - was.origin_x);
	m->y -= m->n * (m->origin_y - was.origin_y);
	m->products = duck_comoment(&was) + m->x / m->n * m->y;
}

/* The larger set keeps its origin. */
void duck_moments_merge(struct duck_moments *m, const struct duck_moments *other)
{
	const struct duck_moments small = m->n < other->n ? *m : *other;
	if (m->n < other->n)
		*m = *other;
	if (small.n == 0)
		return;
	const double dx = small.origin_x - m->origin_x, dy = small.origin_y - m->origin_y;
	m->products += small.products + dx * small.y + dy * small.x + small.n * dx * dy;
	m->x += small.x + small.n * dx;
	m->y += small.y + small.n * dy;
	m->n += small.n;
}

double duck_moments_mean(const struct duck_moments *m, bool of_y)
{
	return of_y ? m->origin_y + m->y / m->n : m->origin_x + m->x / m->n;
}

double duck_comoment(const struct duck_moments *m)
{
	return m->products - m->x / m->n * m->y;
}

static void merge(void *state, const void *other)
{
	struct duck_moments *m = state;
	duck_moments_merge(m, other);
	if (m->n > 0)
		duck_moments_center(m);
}

static void add(void *state, const struct duck_vector *args, idx_t at)
{
	merge(state, &(struct duck_moments){ .n = (double)DUCK_AT(int64_t, &args[0], at),
	                                     .origin_x = DUCK_AT(double, &args[1], at),
	                                     .origin_y = DUCK_AT(double, &args[2], at),
	                                     .products = DUCK_AT(double, &args[3], at) });
}

static bool finish(const void *state, const struct duck_vector *out, idx_t at)
{
	const struct duck_moments *m = state;
	DUCK_AT(double, out, at) = m->n > 0 ? duck_comoment(m) : 0;
	return m->n > 0;
}

duckdb_state duck_moments_register(duckdb_connection con)
{
	static const struct duck_aggregate comoment = {
		.name = "roost_comoment",
		.size = sizeof(struct duck_moments),
		.add = add,
		.merge = merge,
		.finish = finish,
		.result = DUCKDB_TYPE_DOUBLE,
		.args = { DUCKDB_TYPE_BIGINT, DUCKDB_TYPE_DOUBLE, DUCKDB_TYPE_DOUBLE,
		          DUCKDB_TYPE_DOUBLE },
	};
	return duck_aggregates_add(con, &comoment, 1);
}
