/* Point lookups: the few rows of a source that pass its filters, read without DuckDB.
 *
 * Thread: one, which must be the source's only reader. */
#ifndef ROOST_ENGINE_SCAN_LOOKUP_H
#define ROOST_ENGINE_SCAN_LOOKUP_H

#include "engine/executor/scan/source.h"

enum {
	SCAN_LOOKUP_ROWS = 256,
	SCAN_LOOKUP_BYTES = 64 * 1024,                 /* of the result */
	SCAN_LOOKUP_SEARCHED = 8 * SEGMENT_GROUP_ROWS, /* rows that zone maps and indexes leave */
	SCAN_LOOKUP_DECLINED = 1, /* over a limit: a parallel scan does better */
};

struct scan_lookup {
	struct scan_source *source;
	struct xchg_column *columns; /* of the result; none is nested */
	size_t *from;                /* the source column of each */
	size_t n_columns;
	uint64_t limit;
};

/* Appends the result to out, in the exchange format. */
int scan_lookup(const struct scan_lookup *l, struct buf *out, struct err *err);

#endif
