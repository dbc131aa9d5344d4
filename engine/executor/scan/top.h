/* Top-N inside the scan: row groups are read best first, and the N-th best key so far skips the rest.
 *
 * Thread: all cursors of one scan share it. */
#ifndef ROOST_ENGINE_SCAN_TOP_H
#define ROOST_ENGINE_SCAN_TOP_H

#include "engine/executor/scan/cursor.h"

enum { SCAN_TOP_ROWS_MAX = 100000 };

struct scan_ranking;
struct scan_ranking *scan_ranking_new(struct scan_source *s);
void scan_ranking_free(struct scan_ranking *r); /* NULL is allowed */
/* Moves the cursor to the i-th row group in its order and filters it, as scan_cursor_filter() does. */
size_t scan_ranking_filter(struct scan_ranking *r, struct scan_cursor *c, size_t i);

#endif
