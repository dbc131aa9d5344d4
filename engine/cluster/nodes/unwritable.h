/* Choosing workers for writes. Thread: safe. */
#ifndef ROOST_ENGINE_CLUSTER_NODES_UNWRITABLE_H
#define ROOST_ENGINE_CLUSTER_NODES_UNWRITABLE_H

#include "engine/cluster/nodes/cluster.h"

/* Keeps the serving nodes whose disks take writes, and returns their number. If there are none it keeps all, so that a write fails
 * with the disk's own error. */
size_t cluster_prefer_writable(struct cluster_node *nodes, size_t n);

struct cluster_space { /* `space` of a heartbeat (rpc.h) */
	int64_t limit; /* INT64_MAX: none */
	int64_t demand_ts, demand_bytes, demand_limit, demand_room;
};
/* Whether a BE is short of disk space. Each demand is returned once. */
bool cluster_take_shortage(struct cluster *c, int64_t node, struct cluster_space *ret);

#endif
