/* Replica health as the leader knows it:
 *   {dbs:[{id, name, COUNTS, ids?}…], total:{COUNTS}, jobs:[{tablet, reason, state, from, to, message}…], sole:[{node, table}…]}
 * COUNTS are tables, partitions, tablets, replicas, and the tablets that are
 *   unhealthy   with fewer than replication_num replicas that are alive and known to be complete
 *   unwritable  with fewer live replicas than the write quorum
 *   misplaced   with a replica outside the table's labels.location
 *   cloning, failed   being moved or repaired; and the last attempt at that failed
 * ids: {unhealthy, cloning, failed: [the first 1,000 of these tablets]}.
 * sole: the backends without which a tablet has no live, current replica. Thread: safe. */
#ifndef ROOST_ENGINE_CLUSTER_HEALTH_H
#define ROOST_ENGINE_CLUSTER_HEALTH_H

#include "engine/cluster/nodes/cluster.h"

#define CLUSTER_HEALTH "tablet_health" /* as a follower asks for it (catalog/meta/forward.h) */

int cluster_health(struct cluster *c, json_t **ret, struct err *err);
int cluster_health_here(struct cluster *c, json_t **ret,
                        struct err *err); /* -EAGAIN: this FE does not lead */

#endif
