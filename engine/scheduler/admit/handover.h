/* Hands files over to the CNs that have joined a working warehouse.
 *
 * A new owner reads its files many times slower than their previous owners. If every query waited for it, the whole warehouse would run at
 * its speed. It therefore gets only as many queries as it keeps up with. The others run on the CNs that were there before it, where each
 * file has its previous owner. If long queries fill those CNs, waiting for them is no faster, and the new CN gets as many queries as it has
 * room for. Thread: safe. */
#ifndef ROOST_ENGINE_ADMIT_HANDOVER_H
#define ROOST_ENGINE_ADMIT_HANDOVER_H

#include "engine/scheduler/admit/admit.h"

/* Call it while the tasks of an admitted query (may be NULL) run. If the query has waited too long for new CNs alone, it gives up its
 * slots on the others. Returns the time after which to call it again, at most most_ms. */
int64_t admit_handover_poll(struct admit_ticket *t, int64_t most_ms);

#endif
