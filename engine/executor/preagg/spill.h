/* Memory that is backed by unlinked files in the spill directory, so that the kernel may write it out. It suits data that is
 * written once, in order.
 *
 * Thread: one at a time for each spill. Limits: all spills of the process share one. */
#ifndef ROOST_ENGINE_PREAGG_SPILL_H
#define ROOST_ENGINE_PREAGG_SPILL_H

#include <stdint.h>

#include "lib/base/str.h"
#include "lib/base/vec.h"

struct preagg_spill { /* starts zeroed */
	VEC(struct str) mappings;
	size_t bytes, room; /* mapped; unused in the last mapping */
};

/* Before any task runs. dir NULL: nothing spills. spill_limit: the executor's, of which aggregation may take a further quarter. */
void preagg_spill_configure(const char *dir, int64_t spill_limit);
/* When space runs out, `reclaim` releases a spill that only a cache holds, or returns false. */
void preagg_spill_set_reclaim(bool (*reclaim)(void));
/* Zeroed, and valid until the release. NULL: there is no space. */
void *preagg_spill_alloc(struct preagg_spill *s, size_t bytes);
void preagg_spill_release(struct preagg_spill *s);

#endif
