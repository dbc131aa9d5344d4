/* The worker's stored column statistics. Thread: safe. */
#ifndef ROOST_ENGINE_NODE_STATS_H
#define ROOST_ENGINE_NODE_STATS_H

#include "engine/worker/node/node_priv.h"

/* Removes those of a deleted rowset. Those computed after a schema change wait for node_stats_sweep(). */
void node_stats_remove(struct node *n, const struct store_rowset *rowset);

#endif
