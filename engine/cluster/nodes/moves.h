/* Which replica goes where next: away from backends that leave or are lost, up or down to replication_num, then for balance.
 *
 * Pure. Tables that lie alike move alike, so that equal buckets go on meeting. */
#ifndef ROOST_ENGINE_CLUSTER_MOVES_H
#define ROOST_ENGINE_CLUSTER_MOVES_H

#include "engine/cluster/nodes/cluster.h"

struct cluster_scene {
	const struct cluster_node *nodes; /* the backends, by id */
	const bool *lost;                 /* of each: dead for so long that nobody waits for it */
	size_t n;
	bool repair, balance; /* without both, only decommissions go on */
};

struct cluster_move {
	int64_t tablet;
	int64_t from, to; /* backends; 0: it gets one replica more, or one less */
	const char *why;
};

/* Of the table's first tablet above `after` that should move and can. */
bool cluster_next_move(const struct cluster_scene *s, const struct meta_table *t, int64_t after,
                       struct cluster_move *ret);

#endif
