/* Finds, verifies and decompresses the pages of a column chunk, once for all of its cursors.
 *
 * Thread: a cursor belongs to one. Limits: a chunk keeps each cursor's page, and as many that were read in part. */
#ifndef ROOST_ENGINE_PARQUET_CHUNK_H
#define ROOST_ENGINE_PARQUET_CHUNK_H

#include "engine/common/parquet/values.h"

/* Positions count a chunk's values, including NULLs and empty lists. */
struct parquet_cursor {
	const struct parquet_leaf *leaf;
	struct parquet_chunk_info *info;
	const atomic_bool *cancelled; /* the caller may set it */
	int64_t position,
		end; /* end: of the current page. The caller advances position with these: */
	struct parquet_runs repetitions, definitions;
	struct parquet_decoder values;
	int64_t skipped; /* values of the page that the caller passed over */
	/* The module's own. */
	struct parquet_file *file;
	struct parquet_chunk *chunk;
	struct parquet_page *page;
	struct buf window; /* of the file */
	int64_t window_at;
};

void parquet_cursor_init(struct parquet_cursor *c, struct parquet_place p, size_t leaf);
void parquet_cursor_release(struct parquet_cursor *c);
/* Moves to the start of the page that has this position. */
int parquet_cursor_enter(struct parquet_cursor *c, int fd, int64_t position, struct err *err);

#endif
