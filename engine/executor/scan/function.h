/* The scan operator: the table function roost_scan('token') over a source.
 *
 * Thread: a scan runs on as many of DuckDB's threads as its size is worth. */
#ifndef ROOST_ENGINE_SCAN_FUNCTION_H
#define ROOST_ENGINE_SCAN_FUNCTION_H

#include "engine/executor/types/api.h"
#include "lib/base/err.h"

/* A larger scan keeps no order, which would hold it to one thread. */
enum { SCAN_ORDERED_ROWS = 1 << 20 };

#define SCAN_FUNCTION "roost_scan"

int scan_register(duckdb_v2_connection_handle con, struct err *err);

#endif
