/* The scan operator: the table function roost_scan('token') over a source.
 *
 * Thread: a scan runs on as many of DuckDB's threads as its size is worth. */
#ifndef ROOST_ENGINE_SCAN_FUNCTION_H
#define ROOST_ENGINE_SCAN_FUNCTION_H

#include "engine/executor/types/api.h"
#include "lib/base/err.h"

#define SCAN_FUNCTION "roost_scan"

int scan_register(duckdb_v2_connection_handle con, struct err *err);

#endif
