/* DuckDB's two C APIs, used together: only the second offers filters to a table function.
 *
 * In the pinned DuckDB a connection, chunk, vector or value of the second API is a valid one of the first. That is not promised,
 * and every function in use from the second API is marked unstable: check both when DuckDB is upgraded.
 * Thread: as DuckDB's objects. */
#ifndef ROOST_ENGINE_EXECUTOR_TYPES_API_H
#define ROOST_ENGINE_EXECUTOR_TYPES_API_H

#define DUCKDB_V2_API_ALLOW_UNSTABLE 1
#include <duckdb.h>
#include <duckdb_v2.h>
#include <string.h>

_Static_assert(DUCKDB_V2_API_VERSION_MAJOR * 10000 + DUCKDB_V2_API_VERSION_MINOR * 100 +
                               DUCKDB_V2_API_VERSION_PATCH ==
                       20000,
               "check the casts between the two APIs");

#define DUCK_V2_STR(text) (&(duckdb_v2_str){ (text), strlen(text) })

#endif
