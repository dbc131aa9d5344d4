/* The columns of a result of DuckDB's second C API. */
#pragma once

#include "engine/executor/types/api.h"
#include "engine/executor/types/types.h"

/* As duck_columns_of_result(). */
bool duck_columns_of_schema(duckdb_connection con, duckdb_v2_schema_handle schema,
                            struct duck_columns *ret);
