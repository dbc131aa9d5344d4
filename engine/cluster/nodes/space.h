/* Whether a BE is short of disk space, once the workers that share its disks are taken into account. Thread: safe. */
#ifndef ROOST_ENGINE_CLUSTER_NODES_SPACE_H
#define ROOST_ENGINE_CLUSTER_NODES_SPACE_H

#include "engine/cluster/nodes/cluster.h"

enum { CLUSTER_SHARING_MAX = 64 };

struct cluster_space { /* as in worker/node/disk.h */
	int64_t limit; /* INT64_MAX: none */
	int64_t demand_bytes, demand_limit, demand_room;
	/* The limits are for the rowsets of these BEs together. */
	int64_t nodes[CLUSTER_SHARING_MAX];
	size_t n_nodes;
};
/* False also while a worker that may share the disks has only just fallen silent. Each demand is returned once. */
bool cluster_take_shortage(struct cluster *c, int64_t node, struct cluster_space *ret);

#endif
