/* DuckDB's types by their names. Parsing a name costs more than a small scan, so the types are cached. Thread: any. */
#pragma once

#include <stdbool.h>

#include "engine/executor/types/api.h"

/* The caller destroys *ret. Returns false after a failure, which `error` describes. */
bool duck_type_named(duckdb_v2_factory_handle factory, const char *name,
                     duckdb_v2_logical_type_handle *ret, duckdb_v2_error_info_handle *error);
