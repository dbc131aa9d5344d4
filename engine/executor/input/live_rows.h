/* Parquet objects that are read by row number: for their stored delete vectors, for those of segments that hold only their keys, or for
 * row ids.
 *
 * Thread: the task's; the filter runs on DuckDB's threads. */
#ifndef ROOST_ENGINE_EXECUTOR_INPUT_LIVE_ROWS_H
#define ROOST_ENGINE_EXECUTOR_INPUT_LIVE_ROWS_H

#include "engine/executor/scan/source.h"
#include "engine/executor/types/types.h"

int duck_live_rows_register(duckdb_connection con, struct err *err);
/* Whether duck_live_rows_select() must read this Parquet file. */
bool duck_is_read_by_row(const json_t *input, const json_t *file);
/* Appends a SELECT of the first `seen` columns. Each part of `objects` stands for the input's files[version]: it is a segment with
 * the same rows in the same order, or has no file. The parts are reordered. */
int duck_live_rows_select(struct scan_source *objects, const json_t *input,
                          const struct duck_columns *columns, size_t seen, struct buf *sql,
                          struct err *err);

#endif
