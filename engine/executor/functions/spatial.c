/* Functions of shapes, which are WKT strings. */
#include "engine/common/types/geometry.h"
#include "engine/executor/functions/values.h"

enum { VERTEX_PAIRS_MAX = 100000000 };

static void release(void *shape)
{
	types_shape_release(shape);
	free(shape);
}

static void *decode(struct str text)
{
	struct types_shape *shape = xcalloc(1, sizeof(*shape));
	if (!types_shape_parse(text, shape))
		release(TAKE_PTR(shape));
	return shape;
}

static bool normalize(const struct duck_vector *v, idx_t at, const struct duck_vector *out)
{
	const struct types_shape *shape = duck_decode(v, at, decode, release);
	struct buf *text = duck_scratch(out);
	const struct str kind = duck_text_at(&v[1], at);
	if (!shape)
		return false;
	types_shape_print(shape, text);
	return text->len > kind.len && memcmp(text->p, kind.p, kind.len) == 0 &&
	       duck_put_buf(out, at, text);
}

static bool contains(const struct duck_vector *v, idx_t at, const struct duck_vector *out)
{
	const struct types_shape *outer = duck_decode(v, at, decode, release),
				 *inner = duck_decode(&v[1], at, decode, release);
	if (!outer || !inner)
		return false;
	if (outer->vertices.n * inner->vertices.n > VERTEX_PAIRS_MAX)
		return duck_refuse("st_contains compares at most %d pairs of vertices",
		                   VERTEX_PAIRS_MAX);
	DUCK_AT(bool, out, at) = types_shape_contains(outer, inner);
	return true;
}

duckdb_state duck_spatial_register(duckdb_connection con)
{
	enum { VARCHAR = DUCKDB_TYPE_VARCHAR };
	static const struct duck_function functions[] = {
		{ "roost_shape", normalize, VARCHAR, { VARCHAR, VARCHAR } },
		{ "roost_st_contains", contains, DUCKDB_TYPE_BOOLEAN, { VARCHAR, VARCHAR } },
	};
	return duck_functions_add(con, functions, ARRAY_LEN(functions));
}
