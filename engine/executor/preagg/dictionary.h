/* One dictionary for all pages of a table's column, and those pages as codes into it. Code 0 is NULL.
 *
 * Both are derived on first use and live in the block cache, so writers agree on nothing. A dictionary only grows: it may have values
 * that no row has any more. Codes mean nothing outside this process.
 * Thread: safe. Limits: the values of a large dictionary spill. One that still outgrows max_bytes is dropped, and its column is
 * refused for some minutes. All open dictionaries together have twice as much; beyond that, opening and growing fail. */
#ifndef ROOST_ENGINE_PREAGG_DICTIONARY_H
#define ROOST_ENGINE_PREAGG_DICTIONARY_H

#include "engine/executor/preagg/values.h"
#include "engine/executor/scan/cursor.h"

enum { PREAGG_DICTIONARY_SHARE = 8 }; /* of the memory limit, for max_bytes */

struct preagg_codes { /* of one page */
	uint64_t dictionary;
	uint32_t width, max;
	uint8_t codes[]; /* padded to 64 rows, for the kernels */
};

SEGMENT_INLINE void preagg_clear_nulls(const struct segment_page *p, uint32_t *codes)
{
	for (size_t word = 0; p->valid && word < segment_words(p->rows); word++)
		for (uint64_t nulls = ~p->valid[word]; nulls; nulls &= nulls - 1)
			codes[64 * word + (size_t)__builtin_ctzll(nulls)] = 0;
}

struct preagg_dictionary;
/* NULL: the column is refused, or other dictionaries leave no room. */
struct preagg_dictionary *preagg_dictionary_open(int64_t table, const struct scan_column *column,
                                                 size_t max_bytes);
/* One that no other task shares, and that ends when it is closed. */
struct preagg_dictionary *preagg_dictionary_private(size_t max_bytes);
void preagg_dictionary_close(struct preagg_dictionary *d);        /* NULL is allowed */
uint64_t preagg_dictionary_id(const struct preagg_dictionary *d); /* never 0, never reused */
/* Numbers are members of 8 bytes, or of 16 in a SEGMENT_WIDE column. */
const struct preagg_values *preagg_dictionary_values(const struct preagg_dictionary *d);
uint32_t preagg_dictionary_size(struct preagg_dictionary *d); /* its greatest code */
/* The code of a member, which is added if it is new; 0: the dictionary is full. */
uint32_t preagg_dictionary_add(struct preagg_dictionary *d, struct str member);
/* A pinned preagg_codes for the cursor's row group; NULL after a failure, which is the cursor's. */
struct scan_block *preagg_dictionary_page(struct preagg_dictionary *d, struct scan_cursor *c,
                                          size_t column);
/* Only these rows of the page, without caching: sets their elements of `codes`. Returns the greatest code. A failure is the cursor's. */
uint32_t preagg_dictionary_rows(struct preagg_dictionary *d, struct scan_cursor *c, size_t column,
                                const uint16_t *rows, size_t n, uint32_t *codes);
/* The greatest code of a page that was encoded before, even if it has been evicted since; 0: not known. */
uint32_t preagg_dictionary_max(const struct preagg_dictionary *d, const struct scan_cursor *c,
                               size_t column);
/* The same of all row groups of a source, with one access to the cache for each large file; 0: some are not known. */
uint32_t preagg_dictionary_max_of_all(const struct preagg_dictionary *d, struct scan_source *s,
                                      size_t column);
/* As preagg_dictionary_page(), for a column of arrays whose elements have that width. Its codes have 32 bits: where each row's begin and the last row's
 * end, counted from the first of these, and then those of the elements. */
struct scan_block *preagg_dictionary_elements(struct preagg_dictionary *d, struct scan_cursor *c,
                                              size_t column, unsigned width);

#endif
