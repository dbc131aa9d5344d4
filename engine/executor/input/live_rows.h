/* Parquet objects of a key table, filtered by the delete vectors of segments that hold only their keys.
 *
 * Thread: the task's; the filter runs on DuckDB's threads. */
#ifndef ROOST_ENGINE_EXECUTOR_INPUT_LIVE_ROWS_H
#define ROOST_ENGINE_EXECUTOR_INPUT_LIVE_ROWS_H

#include "engine/executor/scan/source.h"
#include "engine/executor/types/types.h"

int duck_live_rows_register(duckdb_connection con, struct err *err);
/* Appends a SELECT of the first `seen` columns. Each part of `keys` has the rows of files[version], in the same order. */
void duck_live_rows_select(const struct scan_source *keys, const json_t *files,
                           const struct duck_columns *columns, size_t seen, struct buf *sql);

#endif
