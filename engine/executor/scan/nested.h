/* Arrays, maps and structs as the byte strings that segments store; docs/design/segments.md gives the layout.
 *
 * Thread: a shape is read-only. */
#ifndef ROOST_ENGINE_SCAN_NESTED_H
#define ROOST_ENGINE_SCAN_NESTED_H

#include "engine/executor/types/api.h"
#include "engine/executor/scan/column.h"

struct scan_shape;
/* Of a flat vector; NULL if it contains a type that cannot be stored. */
struct scan_shape *scan_shape_new(duckdb_vector v);
void scan_shape_free(struct scan_shape *s);
DEFINE_CLEANUP(struct scan_shape, scan_shape_free)

void scan_nested_write(const struct scan_shape *s, duckdb_vector v, size_t row, struct buf *out);
/* False if the bytes are no value of that shape. */
bool scan_nested_read(const struct scan_shape *s, struct str bytes, duckdb_vector v, size_t row);
/* The same for rows of a page, to the vector from `at` on. */
bool scan_nested_rows(const struct scan_shape *s, const struct segment_page *p,
                      const uint16_t *rows, size_t n, duckdb_vector v, size_t at);
void scan_nested_null(const struct scan_shape *s, duckdb_vector v, size_t row);

SEGMENT_INLINE struct str scan_vector_string(const duckdb_string_t *s)
{
	size_t len = s->value.inlined.length;
	return (struct str){ len <= sizeof(s->value.inlined.inlined) ? s->value.inlined.inlined
		                                                     : s->value.pointer.ptr,
		             len };
}

#endif
