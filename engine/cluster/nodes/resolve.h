/* The address at which writers reach a BE. Thread: safe. */
#ifndef ROOST_ENGINE_CLUSTER_RESOLVE_H
#define ROOST_ENGINE_CLUSTER_RESOLVE_H

#include "engine/cluster/nodes/cluster.h"

/* A meta_txn_resolve_fn (catalog/meta/txn.h). */
bool cluster_resolve(void *cluster, int64_t node, char *out, size_t size);

#endif
