/* Bloom filters that the block cache keeps for pages without a stored one, so that a lookup by document number or another unsorted
 * key reads only the pages that have it. A page gets one when searches have read it in vain twice.
 *
 * Thread: the cursor's. Both functions ignore predicates other than an equality or a short IN list. */
#ifndef ROOST_ENGINE_SCAN_BLOOM_H
#define ROOST_ENGINE_SCAN_BLOOM_H

#include "engine/executor/scan/cursor.h"

/* False: no row of the cursor's row group passes. */
bool scan_bloom_may_match(const struct scan_predicate *p, struct scan_cursor *c);
/* After the predicate has left no row of it. */
void scan_bloom_note_miss(const struct scan_predicate *p, struct scan_cursor *c);

#endif
