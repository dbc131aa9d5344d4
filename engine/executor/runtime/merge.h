/* Inside engine/executor: rows of tables where a key counts once. Rowsets stay as they were written, so the newest row of a key is
 * found when they are read: a rowset gives the rows whose keys no later one has.
 *
 * Thread: the task's. The messages call it "merge" (engine/common/exec/request.h). */
#ifndef ROOST_ENGINE_DUCK_MERGE_H
#define ROOST_ENGINE_DUCK_MERGE_H

#include "engine/executor/types/types.h"

#define DUCK_OP "\"__op\"" /* 0: the row is there, 1: its key is gone */

struct duck_piece {          /* a rowset or object */
	char *from;          /* it as a table */
	const json_t *forms; /* of its columns, or NULL */
	bool deletes;        /* it has DUCK_OP */
};

/* Appends one SELECT of the first columns that the merge says are seen; pieces: of the same keys, oldest first, at least one. */
void duck_merge_read(struct buf *sql, const struct duck_columns *columns, const json_t *merge,
                     const struct duck_piece *pieces, size_t n);
/* rows: a SELECT of the columns. Appends one where each key is once: the last row's values, or all of them in one. */
void duck_merge_write(struct buf *sql, const struct duck_columns *columns, const json_t *merge,
                      const char *rows);

#endif
