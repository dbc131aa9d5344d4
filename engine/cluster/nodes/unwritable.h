/* Choosing workers for writes. Thread: safe. */
#ifndef ROOST_ENGINE_CLUSTER_NODES_UNWRITABLE_H
#define ROOST_ENGINE_CLUSTER_NODES_UNWRITABLE_H

#include "engine/cluster/nodes/cluster.h"

/* Keeps the serving nodes whose disks take writes, and returns their number. If there are none it keeps all, so that a write fails
 * with the disk's own error. */
size_t cluster_prefer_writable(struct cluster_node *nodes, size_t n);

#endif
