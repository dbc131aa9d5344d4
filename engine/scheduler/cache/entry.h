/* An entry of the query cache as bytes, and the rows of several as one input.
 *
 * Layout, in this machine's order: u32 crc32c of the rest, u32 ranges, u32 length of the columns, u64 each range, the columns
 * (rpc.h's, as JSON), the rows (exchange/format.h). It has no version: only the build that wrote an entry reads it.
 * Thread: plain values. */
#ifndef ROOST_ENGINE_CACHE_ENTRY_H
#define ROOST_ENGINE_CACHE_ENTRY_H

#include "engine/common/exchange/format.h"
#include "lib/base/str.h"

enum { CACHE_ROWS_BYTES = 16 * 1024 * 1024 /* of one query */ };

struct cache_entry {
	struct str ranges, columns, rows;
};
int cache_entry_encode(const struct cache_entry *e, struct buf *out);
/* ret points into bytes; false: they are damaged. */
bool cache_entry_decode(struct str bytes, struct cache_entry *ret);
/* The same rows in any order. Floating-point columns are left out: their sums depend on the order of adding. */
bool cache_entry_same(const struct cache_entry *a, const struct cache_entry *b);

/* Divides partial rows by their last column, an INTEGER label below n. ret[label] gets the rows of each in the exchange format, with the
 * label set to 0, so that an entry does not depend on the run that computed it. */
int cache_entry_divide(struct xchg_reader *rows, uint32_t n, struct buf *ret, struct err *err);

struct cache_rows { /* begins as { 0 } */
	char *columns;
	uint64_t rows;
	size_t bytes;
	struct xchg_writer *writer;
	struct xchg_column *types;
	size_t n_types;
	bool broken; /* a part of an entry was added */
};
/* False: it has other columns or there is no room. */
bool cache_rows_add(struct cache_rows *r, const struct cache_entry *e);
/* All in the exchange format, borrowed; p NULL: there are none, or they are broken. */
struct str cache_rows_finish(struct cache_rows *r);
void cache_rows_free(struct cache_rows *r);

#endif
