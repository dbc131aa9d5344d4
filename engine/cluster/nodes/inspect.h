/* Collects the state of all live workers (worker/server/inspect.h). Thread: safe; blocks for 20 s at most. */
#ifndef ROOST_ENGINE_CLUSTER_NODES_INSPECT_H
#define ROOST_ENGINE_CLUSTER_NODES_INSPECT_H

#include "engine/cluster/nodes/cluster.h"

/* Their answers, each with `node`; {node, error} for one that failed. */
json_t *cluster_inspect(struct cluster *c, const char *what);

#endif
