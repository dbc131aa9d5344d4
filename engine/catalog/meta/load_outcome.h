/* Reports how each load ends, for the audit log.
 *
 * The leader reports when it applies the command that closes the transaction. That also covers loads that time out, lose their worker or
 * outlive the FE that began them. */
#ifndef ROOST_ENGINE_CATALOG_META_LOAD_OUTCOME_H
#define ROOST_ENGINE_CATALOG_META_LOAD_OUTCOME_H

#include "engine/catalog/state/meta.h"

/* fn gets each transaction (state/open_txn.h) that has a `client`, with `rows` if it committed. It must not use the catalog.
 * NULL ends the calls. */
void meta_watch_loads(struct meta *m, void (*fn)(void *arg, const json_t *txn), void *arg);

/* By the thread that applies a command. Before it, under the lock: the loads that it may end, or NULL. */
json_t *meta_loads_ending(struct meta *m, const json_t *command);
/* After it, without the lock. */
void meta_loads_report(struct meta *m, json_t *ending);

#endif
