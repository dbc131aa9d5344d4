/* The rows of a CSV unload. Each becomes one string, because DuckDB's dialect differs from StarRocks'.
 *
 * Thread: the function holds no state. */
#ifndef ROOST_ENGINE_EXECUTOR_LOAD_FILES_CSV_H
#define ROOST_ENGINE_EXECUTOR_LOAD_FILES_CSV_H

#include "engine/executor/types/types.h"

duckdb_state duck_csv_register(duckdb_connection con);
/* Appends the expression of the header, or of a row of the columns c0, c1 and so on. `csv` has the options of output.unload. */
void duck_csv_row(const json_t *csv, const struct duck_columns *columns, bool header,
                  struct buf *sql);

#endif
