/* Column types in Parquet files. Parquet has no 128-bit integer and DuckDB would write a DOUBLE, so LARGEINT is stored as a
 * decimal string. Readers cast each column to its table type. */
#ifndef ROOST_ENGINE_EXECUTOR_TYPES_PARQUET_H
#define ROOST_ENGINE_EXECUTOR_TYPES_PARQUET_H

#include "engine/executor/types/types.h"

/* Appends "SELECT …", the columns in the types in which they are stored. */
void duck_parquet_select(struct buf *sql, const struct duck_columns *columns);

#endif
