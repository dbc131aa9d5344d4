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

/* Reads 12 bytes whatever the length, which the page's padding allows. copy: where a longer string has been put. */
SEGMENT_INLINE void scan_put_string(duckdb_string_t *to, struct str s, uintptr_t copy)
{
	enum { INLINE_BYTES = 12 };
	static const char keep[2 * INLINE_BYTES + 1] =
		"\xff\xff\xff\xff\xff\xff\xff\xff\xff\xff\xff\xff";
	const char *mask = keep + (s.len < INLINE_BYTES ? INLINE_BYTES - s.len : 0);
	uint32_t head, head_mask;
	uint64_t tail, tail_mask;
	memcpy(&head, s.p, 4);
	memcpy(&head_mask, mask, 4);
	memcpy(&tail, s.p + 4, 8);
	memcpy(&tail_mask, mask + 4, 8);
	const uint64_t words[2] = { s.len | (uint64_t)(head & head_mask) << 32,
		                    s.len > INLINE_BYTES ? copy : tail & tail_mask };
	memcpy(to, words, sizeof(words));
}

/* Fills v with n adjacent strings; false without memory. */
bool scan_output_strings(const char *bytes, const uint32_t *offsets, size_t n, duckdb_vector v);

#endif
