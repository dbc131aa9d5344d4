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

/* Creates a table function whose only argument is a token. The caller destroys *f, also after a failure. */
bool scan_function_create(duckdb_v2_connection_handle con, const char *name,
                          duckdb_v2_table_function_handle *f);
char *scan_function_token(duckdb_v2_function_bind_info_handle info); /* The caller frees it. */
bool scan_function_add_column(duckdb_v2_table_function_bind_info_handle result,
                              duckdb_v2_context_handle context, const char *name,
                              const char *type_name, duckdb_v2_error_info_handle *error);
void scan_function_fail(duckdb_v2_error_info_handle *error, int code, const char *message);

#endif
