/* The partition values of a vector's rows, from the typed arguments of a scalar function. Rows with equal values are found first,
 * so that a function formats and looks up each partition once.
 *
 * Thread: one. Ownership: strings are borrowed from the arguments. */
#ifndef ROOST_ENGINE_EXECUTOR_TYPES_KEYS_H
#define ROOST_ENGINE_EXECUTOR_TYPES_KEYS_H

#include "engine/common/formats/datum.h"
#include "engine/executor/types/types.h"

struct duck_keys {
	size_t rows, n_columns;
	struct xchg_column *types;
	/* The values are stored by column. A NULL is not `known`. */
	struct datum *values;
	uint16_t first[XCHG_BLOCK_ROWS]; /* For each row, the first row with the same values. */
};

/* Reads all arguments but the first. They are strings, booleans, signed integers, decimals, dates or timestamps. */
void duck_keys_read(struct duck_keys *k, duckdb_data_chunk args);
void duck_keys_release(struct duck_keys *k);
/* Fills `first`. The caller may have changed the values. */
void duck_keys_match(struct duck_keys *k);

static inline struct datum *duck_keys_at(const struct duck_keys *k, size_t column, size_t row)
{
	return &k->values[column * k->rows + row];
}

/* Registers name(VARCHAR, ANY…), which is also called for NULLs. It may fail, so it is volatile: only actual rows reach it.
 * bind may be NULL. */
duckdb_state duck_variadic_register(duckdb_connection con, const char *name, duckdb_type returns,
                                    duckdb_scalar_function_bind_t bind,
                                    duckdb_scalar_function_t run);
/* Returns the type of such a function's argument. */
void duck_vector_type(duckdb_vector v, struct xchg_column *ret);

#endif
