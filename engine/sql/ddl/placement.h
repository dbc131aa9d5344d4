/* Places a new table's buckets on BEs.
 *
 * Tables with the same bucket count are colocated unless the BEs changed in between. Those with the same `colocate_with` always
 * are, so joins on their distribution columns need no shuffle. A table with fewer buckets than BEs uses the least loaded ones.
 * Thread: any. Errors: SQL_ERR(1064), with StarRocks' message, for a table that does not fit its group. */
#ifndef ROOST_ENGINE_SQL_PLACEMENT_H
#define ROOST_ENGINE_SQL_PLACEMENT_H

#include <jansson.h>

#include "engine/cluster/nodes/cluster.h"
#include "engine/catalog/state/meta.h"

struct sql_placement {
	const char *db, *group; /* colocate_with, or NULL */
	const char *location;   /* labels.location, or NULL */
	int64_t buckets, replicas;
	size_t n_distribution;
};

/* nodes: who may take tablets, by id; their tablets are counted up. *ret: the node ids of each bucket's replicas. */
int sql_place_tablets(struct meta *m, const struct sql_placement *p, struct cluster_node *nodes,
                      size_t n, json_t **ret, struct err *err);

/* Sets *replicas to the replication_num of the colocate group, unless the group is NULL or has no table. */
void sql_take_group_replicas(struct meta *m, const char *db, const char *group, int64_t *replicas);

/* Under the read lock: the node ids of an existing table. */
json_t *sql_places_of(const struct meta_table *t);

#endif
