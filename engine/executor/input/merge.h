/* Duplicate keys resolved in SQL: within one write, in Aggregate tables, and in files that have no delete vectors (Parquet objects,
 * rowsets of older formats, and those written before a key column changed).
 *
 * Thread: the task's. The messages call it "merge" (engine/common/exec/request.h). */
#ifndef ROOST_ENGINE_EXECUTOR_INPUT_MERGE_H
#define ROOST_ENGINE_EXECUTOR_INPUT_MERGE_H

#include "engine/executor/types/types.h"

#define DUCK_OP "\"__op\"" /* 0: the row is there, 1: its key is gone */

struct duck_data_file {      /* a rowset or object */
	char *from;          /* it as a table */
	const json_t *forms; /* of its columns, or NULL */
	bool deletes;        /* it has DUCK_OP */
	bool versioned;      /* it is several rowsets, ordered by its column __roost_at */
};

/* Appends one SELECT of the first columns that the merge says are seen; pieces: of the same keys, oldest first, at least one. */
void duck_merge_read(struct buf *sql, const struct duck_columns *columns, const json_t *merge,
                     const struct duck_data_file *pieces, size_t n);
/* rows: a SELECT of the columns. Appends one where each key is once: the last row's values, or all of them in one. */
void duck_merge_write(struct buf *sql, const struct duck_columns *columns, const json_t *merge,
                      const char *rows);

#endif
