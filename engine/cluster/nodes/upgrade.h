/* The rise of the feature level. Thread: safe, without the catalog's lock. */
#ifndef ROOST_ENGINE_CLUSTER_NODES_UPGRADE_H
#define ROOST_ENGINE_CLUSTER_NODES_UPGRADE_H

#include "engine/cluster/nodes/cluster.h"
#include "lib/base/buf.h"

/* The highest feature level that all workers allow. Those that do not support this release's are listed in `waiting_for`, which may
 * be NULL. */
int cluster_workers_level(struct cluster *c, struct buf *waiting_for);

/* Before an FE serves or writes: returns when the catalog is at FEATURE_LEVEL_MIN or above. A rise is irreversible, so this fails
 * instead if a hold forbids it, or if older nodes are running. `config` is for the heartbeats that find them. */
int cluster_reach_min_level(const struct cluster_config *config, bool (*stop)(void *arg),
                            struct err *err);

#endif
