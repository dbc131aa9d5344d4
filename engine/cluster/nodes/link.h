/* Gives a tablet the rowsets of another, as hard links where a backend has both. Thread: safe; blocks. */
#ifndef ROOST_ENGINE_CLUSTER_NODES_LINK_H
#define ROOST_ENGINE_CLUSTER_NODES_LINK_H

#include "engine/cluster/nodes/cluster.h"

/* rowsets: [{id, source_id, rows, bytes, crc}…]. After 0, a write quorum of `tablet` has them under `id`. */
int cluster_link_rowsets(struct cluster *c, int64_t tablet, int64_t source, json_t *rowsets,
                         struct err *err);

#endif
