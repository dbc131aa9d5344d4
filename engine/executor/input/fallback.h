/* Files with a column that the scan cannot read. Another table function reads them, and SQL applies their delete vectors.
 *
 * Thread: the task's; the filter runs on DuckDB's threads. */
#ifndef ROOST_ENGINE_EXECUTOR_INPUT_FALLBACK_H
#define ROOST_ENGINE_EXECUTOR_INPUT_FALLBACK_H

#include "engine/executor/input/parts.h"

/* (token of a source, index of its part, position): whether the part's delete vector leaves that row. */
#define DUCK_IS_LIVE "roost_is_live"
int duck_fallback_register(duckdb_connection con, struct err *err);

/* Whether DuckDB's reader would return wrong values for this FIELD of a file, so that the scan has to decode them. */
bool duck_fallback_misreads(const json_t *stored);
/* Adds a file to the source that duck_fallback_value() reads. If the scan cannot decode it, that value fails the statement. */
void duck_fallback_hold(struct scan_source *holder, const char *path);
/* Whether the scan can decode this FIELD in all files of the holder. */
bool duck_fallback_decodes(const struct scan_source *holder, const json_t *stored);
struct duck_fallback_row { /* SQL for the index of a row's file in the holder, and for its position */
	const struct scan_source *holder;
	const char *index, *position;
};
/* Replaces `column`, which is DuckDB's reading of such a FIELD without members. It has the same type, or is the bytes of a `wide`
 * one; malloc'd. */
char *duck_fallback_value(const json_t *stored, const char *column, struct duck_fallback_row row);
/* Sets `bytes_sql` (lake.h) in each `wide` leaf of a nested FIELD that the scan can decode. Returns whether those are all. */
bool duck_fallback_supply(json_t *stored, struct duck_fallback_row row);

struct duck_row_names { /* the columns with the index of a row's file, and its position in that file */
	const char *index, *position;
};
struct duck_row_names duck_fallback_names(const struct exec_file *file);
/* Appends a table of Parquet files that have the columns of `first`. paths: a list in SQL. */
void duck_fallback_parquet(struct buf *sql, const struct exec_file *first, const char *paths);

/* Appends a SELECT of the first `seen` columns of one of Roost's tables. Each part of `objects` stands for table->files[version].
 * The parts are reordered. */
int duck_fallback_select(const struct duck_table *table, struct scan_source *objects, size_t seen,
                         struct buf *sql, struct err *err);

#endif
