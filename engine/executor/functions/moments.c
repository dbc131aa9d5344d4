#include "engine/executor/functions/moments.h"

#include "engine/executor/functions/values.h"

void duck_moments_center(struct duck_moments *m)
{
	const struct duck_moments was = *m;
	m->first_x = duck_moments_mean(&was, false);
	m->first_y = duck_moments_mean(&was, true);
	/* The new origin is rounded, so small sums remain. */
	m->x -= m->n * (m->first_x - was.first_x);
	m->y -= m->n * (m->first_y - was.first_y);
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
	const double dx = small.first_x - m->first_x, dy = small.first_y - m->first_y;
	m->products += small.products + dx * small.y + dy * small.x + small.n * dx * dy;
	m->x += small.x + small.n * dx;
	m->y += small.y + small.n * dy;
	m->n += small.n;
}

double duck_moments_mean(const struct duck_moments *m, bool of_y)
{
	return of_y ? m->first_y + m->y / m->n : m->first_x + m->x / m->n;
}

double duck_comoment(const struct duck_moments *m)
{
	return m->products - m->x / m->n * m->y;
}

/* Keeps the means as the first pair: a small set that comes first would be a poor origin for a large one. */
static void merge(void *state, const void *other)
{
	struct duck_moments *m = state;
	const struct duck_moments *o = other;
	if (m->n == 0 || o->n == 0) {
		duck_moments_merge(m, o);
		return;
	}
	const double dx = o->first_x - m->first_x, dy = o->first_y - m->first_y,
		     share = o->n / (m->n + o->n);
	m->products += o->products + dx * dy * m->n * share;
	m->first_x += dx * share;
	m->first_y += dy * share;
	m->n += o->n;
}

static void add(void *state, const struct duck_vector *args, idx_t at)
{
	merge(state, &(struct duck_moments){ .n = (double)DUCK_AT(int64_t, &args[0], at),
	                                     .first_x = DUCK_AT(double, &args[1], at),
	                                     .first_y = DUCK_AT(double, &args[2], at),
	                                     .products = DUCK_AT(double, &args[3], at) });
}

static bool finish(const void *state, const struct duck_vector *out, idx_t at)
{
	const struct duck_moments *m = state;
	DUCK_AT(double, out, at) = m->products;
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
