/* This FE's standing in a partitioned network: docs/high-availability.md#network-partitions.
 *
 * A thread looks for proof that no leader exists while this FE knows none, and compares this FE's workers with those of the others: a
 * leader hands over to an FE that reaches more. Thread: safe, without the catalog's lock. */
#ifndef ROOST_ENGINE_CLUSTER_NODES_STANDING_H
#define ROOST_ENGINE_CLUSTER_NODES_STANDING_H

#include "engine/cluster/nodes/cluster.h"
#include "lib/base/clock.h"

#define CLUSTER_REACHED "workers_reached" /* as FEs ask each other (catalog/meta/forward.h) */
json_t *cluster_reached(struct cluster *c, const json_t *question);

/* meta_catch_up(), which also records that this FE has been current. */
int cluster_catch_up(struct cluster *c, struct deadline by);
/* Whether this FE may answer from its catalog. SQL_ERR(1105): it has waited for a leader in vain, and either the others may have one
 * or meta_delay_toleration_second has passed; or neither a leader nor a witness has confirmed its catalog since it started.
 * A witness is a node that has heard a leader since its own start. */
int cluster_check_current(struct cluster *c, struct err *err);
/* Why clients are better served by other FEs: "MINORITY" or "NO_WORKERS"; else NULL. */
const char *cluster_unfit(struct cluster *c);

#endif
