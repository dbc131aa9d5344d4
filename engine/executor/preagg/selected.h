/* The codes of the rows that pass a narrow filter, from the pass that encodes them to the pass that aggregates them. The second pass
 * then neither reads the pages again nor hashes their values.
 *
 * Thread: each row group is added by one thread, and read after all were added. Limits: row groups beyond max_bytes are not kept. */
#pragma once

#include "engine/executor/scan/cursor.h"

struct preagg_selected;
struct preagg_selected *preagg_selected_new(const struct scan_source *s, size_t max_bytes);
void preagg_selected_free(struct preagg_selected *x); /* NULL is allowed. */
/* Keeps the codes of these rows of the cursor's row group. `codes` is indexed by row. */
void preagg_selected_add(struct preagg_selected *x, const struct scan_cursor *c,
                         const uint16_t *rows, size_t n, const uint32_t *codes);
/* Sets those elements of `codes` again. Returns false if the row group was not kept. */
bool preagg_selected_get(const struct preagg_selected *x, const struct scan_cursor *c,
                         uint32_t *codes);
