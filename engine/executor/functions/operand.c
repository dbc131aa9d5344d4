#include "engine/executor/functions/operand.h"

enum { WORD_ROWS = 64 };

bool duck_operand_open(duckdb_v2_vector_handle v, struct duck_operand *o,
                       duckdb_v2_error_info_handle *error)
{
	DUCKDB_V2_VECTOR_TYPE kind = DUCKDB_V2_VECTOR_TYPE_OTHER;
	(void)duckdb_v2_vector_get_vector_type(v, &kind, NULL);
	o->is_constant = kind == DUCKDB_V2_VECTOR_TYPE_CONSTANT;
	return (kind != DUCKDB_V2_VECTOR_TYPE_OTHER || !duckdb_v2_vector_flatten(v, error)) &&
	       !duckdb_v2_vector_get_view(v, &o->view, error);
}

uint64_t *duck_writable_validity(duckdb_vector v)
{
	duckdb_vector_ensure_validity_writable(v);
	return duckdb_vector_get_validity(v);
}

void duck_operand_copy_nulls(const struct duck_operand *o, idx_t n, duckdb_vector result)
{
	const uint64_t *from = o->view.validity;
	if (!from || (o->is_constant && *from & 1))
		return;
	uint64_t *to = duck_writable_validity(result);
	idx_t row = 0;
	for (; !o->is_constant && !o->view.sel && row + WORD_ROWS <= n; row += WORD_ROWS)
		to[row / WORD_ROWS] &= from[row / WORD_ROWS];
	for (; row < n; row++) {
		const idx_t at = duck_operand_position(o, row);
		to[row / WORD_ROWS] &=
			~((~from[at / WORD_ROWS] >> at % WORD_ROWS & 1) << row % WORD_ROWS);
	}
}
