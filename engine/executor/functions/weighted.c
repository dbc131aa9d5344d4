/* The aggregate roost_weighted(value, weight, part): the value below which that part of all weight lies.
 *
 * A group holds its points; past POINTS_MAX neighbours become one, so that it stays below 1 MB. */
#include <duckdb.h>
#include <stdlib.h>

#include "engine/executor/functions/values.h"
#include "lib/base/mem.h"

enum { ARGS = 3, POINTS_MAX = 1 << 16, POINTS_FIRST = 16 };

struct point {
	double value, weight;
};

struct group {
	struct point *points;
	size_t n, size;
	double part;
};

static idx_t group_size(duckdb_function_info info)
{
	(void)info;
	return sizeof(struct group);
}

static void group_init(duckdb_function_info info, duckdb_aggregate_state state)
{
	(void)info;
	*(struct group *)(void *)state = (struct group){ 0 };
}

static void groups_free(duckdb_aggregate_state *states, idx_t count)
{
	for (idx_t i = 0; i < count; i++) {
		struct group *g = (void *)states[i];
		free(g->points);
		*g = (struct group){ 0 };
	}
}

static int by_value(const void *a, const void *b)
{
	double x = ((const struct point *)a)->value, y = ((const struct point *)b)->value;
	return (x > y) - (x < y);
}

static void halve(struct group *g)
{
	size_t n = 0;
	qsort(g->points, g->n, sizeof(*g->points), by_value);
	for (size_t i = 0; i + 1 < g->n; i += 2) {
		const struct point a = g->points[i], b = g->points[i + 1];
		double weight = a.weight + b.weight;
		g->points[n++] = (struct point){ (a.value * a.weight + b.value * b.weight) / weight,
			                         weight };
	}
	g->n = n;
}

static void add(struct group *g, struct point p)
{
	if (!(p.weight > 0))
		return;
	if (g->n == POINTS_MAX)
		halve(g);
	if (g->n == g->size) {
		g->size = g->size ? 2 * g->size : POINTS_FIRST;
		g->points = xrealloc(g->points, g->size * sizeof(*g->points));
	}
	g->points[g->n++] = p;
}

static void update(duckdb_function_info info, duckdb_data_chunk input,
                   duckdb_aggregate_state *states)
{
	const double *data[ARGS];
	uint64_t *valid[ARGS];
	for (size_t i = 0; i < ARGS; i++) {
		duckdb_vector v = duckdb_data_chunk_get_vector(input, i);
		data[i] = duckdb_vector_get_data(v);
		valid[i] = duckdb_vector_get_validity(v);
	}
	for (idx_t at = 0; at < duckdb_data_chunk_get_size(input); at++) {
		struct group *g = (void *)states[at];
		bool there = true;
		for (size_t i = 0; i < ARGS; i++)
			there = there && (!valid[i] || duckdb_validity_row_is_valid(valid[i], at));
		if (!there)
			continue;
		g->part = data[2][at];
		if (!(g->part >= 0 && g->part <= 1)) {
			duckdb_aggregate_function_set_error(
				info,
				"percentile_approx_weighted requires a percentile between 0 and 1");
			return;
		}
		add(g, (struct point){ data[0][at], data[1][at] });
	}
}

static void combine(duckdb_function_info info, duckdb_aggregate_state *source,
                    duckdb_aggregate_state *target, idx_t count)
{
	(void)info;
	for (idx_t i = 0; i < count; i++) {
		const struct group *from = (void *)source[i];
		struct group *to = (void *)target[i];
		to->part = from->n ? from->part : to->part;
		for (size_t j = 0; j < from->n; j++)
			add(to, from->points[j]);
	}
}

/* A point's weight lies around it; between two points the value grows evenly. */
static double value_at(const struct group *g)
{
	double all = 0, center = 0, before = 0;
	for (size_t i = 0; i < g->n; i++)
		all += g->points[i].weight;
	double wanted = g->part * all, sum = 0;
	for (size_t i = 0; i < g->n; i++) {
		const struct point *p = &g->points[i];
		center = sum + p->weight / 2;
		if (center >= wanted) {
			double low = i ? p[-1].value : p->value;
			double share = center > before ? (wanted - before) / (center - before) : 1;
			return low + (p->value - low) * share;
		}
		before = center;
		sum += p->weight;
	}
	return g->points[g->n - 1].value;
}

static void finalize(duckdb_function_info info, duckdb_aggregate_state *source,
                     duckdb_vector result, idx_t count, idx_t offset)
{
	(void)info;
	double *out = duckdb_vector_get_data(result);
	duckdb_vector_ensure_validity_writable(result);
	uint64_t *valid = duckdb_vector_get_validity(result);
	for (idx_t i = 0; i < count; i++) {
		struct group *g = (void *)source[i];
		if (!g->n) {
			duckdb_validity_set_row_invalid(valid, offset + i);
			continue;
		}
		qsort(g->points, g->n, sizeof(*g->points), by_value);
		out[offset + i] = value_at(g);
	}
}

duckdb_state duck_weighted_register(duckdb_connection con)
{
	duckdb_aggregate_function f = duckdb_create_aggregate_function();
	duckdb_logical_type number = duckdb_create_logical_type(DUCKDB_TYPE_DOUBLE);
	duckdb_aggregate_function_set_name(f, "roost_weighted");
	for (size_t i = 0; i < ARGS; i++)
		duckdb_aggregate_function_add_parameter(f, number);
	duckdb_aggregate_function_set_return_type(f, number);
	duckdb_aggregate_function_set_functions(f, group_size, group_init, update, combine,
	                                        finalize);
	duckdb_aggregate_function_set_destructor(f, groups_free);
	duckdb_state state = duckdb_register_aggregate_function(con, f);
	duckdb_destroy_logical_type(&number);
	duckdb_destroy_aggregate_function(&f);
	return state;
}
