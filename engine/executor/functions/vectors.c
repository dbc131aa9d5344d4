/* Distances of vectors, which StarRocks defines differently from DuckDB. */
#include <math.h>

#include "engine/executor/functions/values.h"
#include "lib/base/mem.h"

typedef const struct duck_vector *vectors;

struct sums {
	double product, first, second; /* the dot products a·b, a·a and b·b */
	double distance;               /* squared */
};

static inline bool sum_up(const char *name, vectors v, idx_t at, struct sums *ret)
{
	const duckdb_list_entry a = DUCK_AT(duckdb_list_entry, &v[0], at),
				b = DUCK_AT(duckdb_list_entry, &v[1], at);
	*ret = (struct sums){ 0 };
	if (a.length != b.length)
		return duck_refuse("%s requires equal length arrays in each row", name);
	if (!a.length)
		return duck_refuse("%s requires non-empty arrays in each row", name);
	for (idx_t i = 0; i < a.length; i++) {
		if (!duck_is_valid(v[0].items, a.offset + i) ||
		    !duck_is_valid(v[1].items, b.offset + i))
			return duck_refuse("%s does not support null values", name);
		const double x = DUCK_AT(double, v[0].items, a.offset + i),
			     y = DUCK_AT(double, v[1].items, b.offset + i);
		ret->product += x * y;
		ret->first += x * x;
		ret->second += y * y;
		ret->distance += (x - y) * (x - y);
	}
	return true;
}

static bool cosine_similarity(vectors v, idx_t at, vectors out)
{
	struct sums s;
	if (!sum_up("cosine_similarity", v, at, &s))
		return false;
	const double lengths = sqrt(s.first) * sqrt(s.second),
		     cosine = lengths == 0 ? 0 : s.product / lengths;
	DUCK_AT(double, out, at) = fmax(-1, fmin(cosine, 1));
	return isfinite(cosine);
}

static bool l2_distance(vectors v, idx_t at, vectors out)
{
	struct sums s;
	return sum_up("l2_distance", v, at, &s) && isfinite(DUCK_AT(double, out, at) = s.distance);
}

duckdb_state duck_vectors_register(duckdb_connection con)
{
	enum { DOUBLE = DUCKDB_TYPE_DOUBLE, ARRAY = DUCK_ARRAY | DOUBLE };
	static const struct duck_function functions[] = {
		{ "roost_cosine_similarity", cosine_similarity, DOUBLE, { ARRAY, ARRAY } },
		{ "roost_l2_distance", l2_distance, DOUBLE, { ARRAY, ARRAY } },
	};
	return duck_functions_add(con, functions, ARRAY_LEN(functions));
}
