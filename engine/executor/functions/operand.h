/* An argument of a scalar function of DuckDB's second API, which may be constant or have a selection vector.
 * Thread: that of the call. */
#ifndef ROOST_ENGINE_EXECUTOR_FUNCTIONS_OPERAND_H
#define ROOST_ENGINE_EXECUTOR_FUNCTIONS_OPERAND_H

#include <stdbool.h>

#include "engine/executor/types/api.h"

struct duck_operand {
	duckdb_v2_vector_view view;
	bool is_constant;
};

bool duck_operand_open(duckdb_v2_vector_handle v, struct duck_operand *o,
                       duckdb_v2_error_info_handle *error);
/* Makes the result NULL in those of the n rows in which the operand is. */
void duck_operand_copy_nulls(const struct duck_operand *o, idx_t n, duckdb_vector result);
uint64_t *duck_writable_validity(duckdb_vector v);

static inline idx_t duck_operand_position(const struct duck_operand *o, idx_t row)
{
	return o->is_constant ? 0 : o->view.sel ? o->view.sel[row] : row;
}

#endif
