/* A cursor reads one row group of a source at a time. It loads a column's page only when a filter or a surviving row needs it.
 *
 * Thread: one. Errors: the first stays in err, and the functions that return pointers return NULL. */
#ifndef ROOST_ENGINE_SCAN_CURSOR_H
#define ROOST_ENGINE_SCAN_CURSOR_H

#include "engine/common/segment/dictionary.h"
#include "engine/executor/scan/parquet.h"
#include "engine/executor/scan/source.h"

/* Keeps one file open between cache misses. Starts zeroed. */
struct scan_reader {
	const struct scan_file *file;
	int fd;
	struct scan_parquet_reader *parquet; /* instead of fd */
	struct scan_cursor *cursor;          /* its owner, or NULL */
	bool once;                           /* as scan_source's */
	size_t groups;                       /* that the whole scan reads; 0: not known */
	struct segment_holder dictionaries;
	struct err err;
};
struct scan_block *scan_reader_page(struct scan_reader *r, struct scan_file *file, uint32_t column,
                                    uint32_t group);
void scan_reader_close(struct scan_reader *r);
void scan_reader_blame(struct scan_reader *r, const struct scan_file *file); /* for its error */

struct scan_step {
	const struct scan_predicate *filter;
	uint64_t cost, in, out;
};

struct scan_cursor {
	struct scan_source *source;
	struct scan_reader reader;
	const struct scan_unit *order; /* a copy of the units in the order of reading, or NULL */
	const struct scan_unit *unit;
	const struct scan_part *part;
	uint32_t rows;             /* of the row group */
	struct scan_block **pages; /* by source column */
	size_t wanted;             /* the column of the last page */
	bool passed;               /* the row group has rows that pass all filters */
	struct scan_ahead *ahead;  /* by source column, or NULL */
	size_t run, run_end;       /* the units that it has taken */
	struct segment_page constants[3];
	VEC(struct scan_step) steps;
	uint64_t counters[SCAN_N_COUNTERS];
	uint64_t mask[SEGMENT_GROUP_WORDS];
};

/* For the filters that the source has now. */
struct scan_cursor *scan_cursor_new(struct scan_source *s);
void scan_cursor_free(struct scan_cursor *c);
DEFINE_CLEANUP(struct scan_cursor, scan_cursor_free)
void scan_cursor_report(struct scan_cursor *c); /* moves its counters to the source */

/* The next unit for this thread; units.n or more at the end. A thread that reads Parquet gets adjacent ones, which share pages. */
size_t scan_cursor_take(struct scan_cursor *c, atomic_size_t *next);
/* Enough of a move for zone maps. */
SEGMENT_INLINE void scan_cursor_point(struct scan_cursor *c, const struct scan_unit *unit)
{
	c->unit = unit;
	c->part = &c->source->parts.v[unit->part];
	c->rows = unit->size;
}

void scan_cursor_move(struct scan_cursor *c, const struct scan_unit *unit);
/* Whether the zone maps rule out the row group for a filter from position `first` on. */
bool scan_cursor_prunes(struct scan_cursor *c, size_t first);
/* Fills mask with the rows that pass the delete vector and all filters, and returns their number; 0 after a failure. */
size_t scan_cursor_filter(struct scan_cursor *c);

const struct segment_page *scan_cursor_page(struct scan_cursor *c,
                                            size_t column); /* valid until the next move */
/* Returns a page with only these ascending rows, which the caller frees. After NULL, the caller must use scan_cursor_page(). */
struct segment_page *scan_cursor_rows(struct scan_cursor *c, size_t column, const uint16_t *rows,
                                      size_t n);
struct scan_block *scan_cursor_bloom(struct scan_cursor *c, size_t column); /* pinned */
struct segment_page_info scan_cursor_zone(const struct scan_cursor *c, size_t column);

void scan_mask_fill(uint64_t *mask, size_t rows);

/* cursor_parquet.c, for a row group of a Parquet file. Its zone maps may improve at any time. */
struct segment_page_info scan_parquet_part_zone(const struct scan_source *s,
                                                const struct scan_unit *u, size_t column);
void scan_cursor_refine(struct scan_cursor *c, const struct scan_predicate *p);
bool scan_cursor_may_have(struct scan_cursor *c, const struct scan_predicate *p);
/* Starts the downloads that the filter will need. */
void scan_cursor_expect(struct scan_cursor *c, const struct scan_predicate *p);
void scan_cursor_read_ahead(struct scan_cursor *c, size_t column);

/* Of a source column that is not virtual. */
SEGMENT_INLINE struct segment_page_info scan_unit_zone(const struct scan_source *s,
                                                       const struct scan_unit *u, size_t column)
{
	const struct scan_part *part = &s->parts.v[u->part];
	return part->is_parquet ? scan_parquet_part_zone(s, u, column)
	                        : scan_part_pages(part, column).zones[u->group];
}

#endif
