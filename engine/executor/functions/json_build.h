/* The kernel of the JSON constructors. Thread: it holds no state. */
#ifndef ROOST_ENGINE_EXECUTOR_FUNCTIONS_JSON_BUILD_H
#define ROOST_ENGINE_EXECUTOR_FUNCTIONS_JSON_BUILD_H

#include <duckdb.h>

duckdb_state duck_json_build_register(duckdb_connection con);

#endif
