/* Which entries of the latest shared dictionaries pass a predicate, so that all threads together test each entry once.
 *
 * Thread: safe, apart from freeing. */
#ifndef ROOST_ENGINE_SCAN_MATCHES_H
#define ROOST_ENGINE_SCAN_MATCHES_H

#include "engine/common/segment/dictionary.h"

struct scan_match {
	uint64_t *bits;     /* by entry, and a clear one after the last; for free() */
	size_t count, only; /* the entry, if the count is 1 */
};
typedef struct scan_match (*scan_match_fn)(const void *arg, const struct segment_page *page);

struct scan_matches;
struct scan_matches *scan_matches_new(void);
void scan_matches_free(struct scan_matches *m);

/* The result of `test` for the page's shared dictionary, until it is released. NULL: the caller is to test its selected rows,
 * because too few have been selected so far to pay for all entries. */
const struct scan_match *scan_matches_get(struct scan_matches *m, const struct segment_page *page,
                                          size_t selected, scan_match_fn test, const void *arg);
void scan_matches_release(const struct scan_match *match);

#endif
