/* Parquet files as page sources of the scan.
 *
 * A Parquet file presents itself as a segment. file->segment has the columns and members of common/parquet/file.h, and its
 * row groups cut into groups of at most SEGMENT_GROUP_ROWS rows, but no `pages`. A *span* is up to 64 groups of one
 * Parquet row group. The decoded pages of adjacent spans become a cached column (object.h), which later reads prefer.
 * Thread: a file is safe, and a reader belongs to one thread. */
#ifndef ROOST_ENGINE_SCAN_PARQUET_H
#define ROOST_ENGINE_SCAN_PARQUET_H

#include <stdatomic.h>

#include "engine/executor/scan/cache.h"

/* For cache.c, which empties the slots before it frees the file. -E2BIG: only DuckDB can read the file. */
bool scan_is_parquet(int fd);
int scan_parquet_open(const char *path, int fd, struct scan_parquet **ret,
                      struct segment **ret_segment, struct err *err);
struct scan_block **scan_parquet_slots(const struct scan_parquet *p, size_t *ret_n);
bool scan_parquet_has_long_values(const struct scan_parquet *p);
void scan_parquet_free(struct scan_parquet *p);

struct scan_address { /* of a page */
	struct scan_file *file;
	uint32_t column, group;
	const struct scan_path *path; /* in the column; NULL: its values */
};

/* The group that follows this one's span. */
uint32_t scan_parquet_span_end(const struct scan_file *f, uint32_t group);
/* The footer of the page's cached column, which lives as long as the file, and the page's group in it. NULL: none was read yet. */
const struct segment *scan_parquet_cached(struct scan_address a, uint32_t *ret_group);
/* Of a column's values: the best that is known, from the cached column, the page index or the statistics. */
struct segment_page_info scan_parquet_zone(struct scan_address a);
/* Starts the download of the page's span, unless it is cached. */
void scan_parquet_announce(struct scan_address a, bool with_indexes);
/* Whether the span is yet to be announced for the scan with this ID, which the caller then does. */
bool scan_parquet_claim(struct scan_address a, uint64_t scan);

/* Reads pages of one file, which it pins. fills: it may write cached columns. */
struct scan_parquet_reader *scan_parquet_reader_new(struct scan_file *f, bool fills,
                                                    const atomic_bool *cancelled /* may be NULL */);
/* Completes the cached columns of which enough was decoded. */
void scan_parquet_reader_free(struct scan_parquet_reader *r);
/* Prepares a read. True: the reader has moved to another span, which must be decoded. */
bool scan_parquet_seek(struct scan_parquet_reader *r, struct scan_address a);
int scan_parquet_read(struct scan_parquet_reader *r, struct scan_address a,
                      struct segment_page **ret, struct err *err);
/* Works like segment_read_rows(), on the cached column if there is one. */
struct segment_page *scan_parquet_read_rows(struct scan_parquet_reader *r, struct scan_address a,
                                            const uint16_t *rows, size_t n);

/* Improves the zone maps of the page's span. */
int scan_parquet_refine(struct scan_address a, struct err *err);
struct scan_predicate;
/* Of an equality or a list: 0 if the chunk's Bloom filter rules out every value, 1 if not. */
int scan_parquet_may_have(struct scan_address a, const struct scan_predicate *p, struct err *err);

#endif
