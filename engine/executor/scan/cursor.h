/* A cursor reads one row group of a source at a time. It loads a column's page only when a filter or a surviving row needs it.
 *
 * Thread: one. Errors: the first stays in err, and the functions that return pointers return NULL. */
#ifndef ROOST_ENGINE_SCAN_CURSOR_H
#define ROOST_ENGINE_SCAN_CURSOR_H

#include "engine/common/segment/dictionary.h"
#include "engine/executor/scan/source.h"

/* Keeps one file open between cache misses. Starts zeroed. */
struct scan_reader {
	const struct scan_file *file;
	int fd;
	bool once;     /* as scan_source's */
	size_t groups; /* that the whole scan reads; 0: not known */
	struct segment_holder dictionaries;
	struct err err;
};
struct scan_block *scan_reader_page(struct scan_reader *r, struct scan_file *file, uint32_t column,
                                    uint32_t group);
void scan_reader_close(struct scan_reader *r);

struct scan_step {
	const struct scan_predicate *filter;
	uint64_t cost, in, out;
};

struct scan_cursor {
	struct scan_source *source;
	struct scan_reader reader;
	const struct scan_unit *unit;
	const struct scan_part *part;
	uint32_t rows;             /* of the row group */
	struct scan_block **pages; /* by source column */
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

void scan_cursor_move(struct scan_cursor *c, const struct scan_unit *unit);
/* Whether the zone maps rule out the row group for a filter from position `first` on. */
bool scan_cursor_prunes(struct scan_cursor *c, size_t first);
/* Fills mask with the rows that pass the delete vector and all filters, and returns their number; 0 after a failure. */
size_t scan_cursor_filter(struct scan_cursor *c);

const struct segment_page *scan_cursor_page(struct scan_cursor *c,
                                            size_t column); /* valid until the next move */
struct scan_block *scan_cursor_bloom(struct scan_cursor *c, size_t column); /* pinned */
struct segment_page_info scan_cursor_zone(const struct scan_cursor *c, size_t column);

void scan_mask_fill(uint64_t *mask, size_t rows);

#endif
