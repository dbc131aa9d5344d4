/* Materializes selected rows of a page into a DuckDB vector.
 *
 * Thread: the cursor's. Strings are copied, because DuckDB may keep a vector after its page is evicted. */
#ifndef ROOST_ENGINE_SCAN_OUTPUT_H
#define ROOST_ENGINE_SCAN_OUTPUT_H

#include "engine/executor/scan/nested.h"
#include "engine/executor/scan/source.h"

struct scan_output { /* one result column of one cursor */
	const struct scan_column *column;
	struct scan_shape *shape;
	bool mapped; /* codes is for the current page; the caller clears it at each new one */
	uint8_t codes[SEGMENT_VALUES_MAX + 1]; /* by the page's dictionary entry */
};

/* Writes n >= 1 ascending rows from position `at` on. Errors: -EIO (the page is damaged), -ENOMEM. */
int scan_output_rows(struct scan_output *o, const struct segment_page *p, const uint16_t *rows,
                     size_t n, duckdb_vector v, size_t at);
/* The same into an array, for a type of fixed width. */
void scan_output_numbers(const struct scan_type *type, const struct segment_page *p,
                         const uint16_t *rows, size_t n, void *out);

#endif
