/* Shared dictionaries: the strings of many pages of a column, such as a Parquet column chunk or about a million rows of a segment.
 *
 * Predicates and aggregation examine each entry once and remember the result by the dictionary's ID. Pages of integers have none.
 * Thread: read-only once finished; references are safe. Ownership: counted references, one for each page. */
#ifndef ROOST_ENGINE_SEGMENT_DICTIONARY_H
#define ROOST_ENGINE_SEGMENT_DICTIONARY_H

#include "engine/common/segment/value.h"
#include "lib/base/vec.h"

enum { SEGMENT_ENTRIES_MAX = 1 << 24 };

struct segment_digest {
	uint64_t low, high;
};

struct segment_dictionary {
	struct segment_digest id; /* of the contents: the same whenever they are read again */
	uint32_t entries;         /* they may repeat, and some may be unused */
	uint32_t *offsets;        /* entries + 1, into bytes, from 0 */
	char *bytes;
	/* The module's own. */
	size_t memory;
	_Atomic size_t refs;
	struct segment_dictionary **home;
};

/* For 1 to SEGMENT_ENTRIES_MAX entries of at most SEGMENT_PAGE_MAX bytes in all. The caller fills both arrays, each of which is
 * followed by SEGMENT_PADDING writable bytes, and then finishes it. */
struct segment_dictionary *segment_dictionary_new(uint32_t entries, size_t bytes);
void segment_dictionary_finish(struct segment_dictionary *d);
struct segment_dictionary *segment_dictionary_ref(struct segment_dictionary *d);
void segment_dictionary_release(struct segment_dictionary *d); /* NULL is allowed */
DEFINE_CLEANUP(struct segment_dictionary, segment_dictionary_release)
/* Of all dictionaries of the process. The memory of a page does not include its dictionary's. */
size_t segment_dictionary_memory(void);

SEGMENT_INLINE bool segment_digest_equal(struct segment_digest a, struct segment_digest b)
{
	return a.low == b.low && a.high == b.high;
}

/* A weak reference, of which a dictionary has at most one. It becomes NULL with the last release; set it to NULL before freeing it. */
void segment_home_set(struct segment_dictionary **home, struct segment_dictionary *d);
struct segment_dictionary *
segment_home_get(struct segment_dictionary **home); /* a new reference, or NULL */

/* The least width of codes up to max. */
SEGMENT_INLINE unsigned segment_width_of(uint64_t max)
{
	return max <= UINT8_MAX ? 1 : max <= UINT16_MAX ? 2 : max <= UINT32_MAX ? 4 : 8;
}

/* Makes the page's codes refer to d, with a new reference. Their width is segment_width_of(d->entries - 1), and all are less than
 * d->entries, also those of NULL rows. */
void segment_page_share(struct segment_page *p, struct segment_dictionary *d);
/* For a page of strings with codes: a bitmap, for free(), of the entries that its rows have. */
uint64_t *segment_page_used(const struct segment_page *p);

/* A dictionary is freed with its last page, so a reader holds each column's latest one for the pages that follow. Starts zeroed. */
struct segment_holder {
	VEC(struct segment_dictionary *) columns;
};
void segment_hold(struct segment_holder *h, size_t column, const struct segment_page *p);
void segment_holder_release(struct segment_holder *h);

#endif
