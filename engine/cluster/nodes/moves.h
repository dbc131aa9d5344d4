/* Chooses the next replica move: off decommissioned or lost BEs, up or down to replication_num, to better locations, then for
 * balance.
 *
 * Pure. Colocated tables move together. */
#ifndef ROOST_ENGINE_CLUSTER_MOVES_H
#define ROOST_ENGINE_CLUSTER_MOVES_H

#include "engine/cluster/nodes/location.h"

struct cluster_move {
	int64_t tablet;
	int64_t from, to; /* backends; 0: it gets one replica more, or one less */
	const char *why;
};

enum { CLUSTER_MOVES_MAX = 256 };

struct cluster_scene {
	struct cluster_node *nodes; /* the backends, by id; their tablets are recounted */
	const bool *lost;           /* of each: dead for so long that nobody waits for it */
	const struct cluster_label *labels;
	size_t n;
	bool relocate, balance;
	struct cluster_move moves[CLUSTER_MOVES_MAX]; /* at most one for a tablet */
	size_t n_moves;
};

/* Appends moves, and plans as if those that are there had ended. */
void cluster_plan_moves(struct cluster_scene *s, const struct meta_table *const *tables, size_t n);
/* The property with the number of replicas to which a table is rising. */
#define CLUSTER_REPLICA_GOAL "roost.replica_goal"
int cluster_replica_goal(const struct meta_table *t); /* 0: no rise is pending. */
uint64_t cluster_tablet_bytes(const struct meta_tablet *t);
/* Where a backend is in nodes; n: it is not. */
size_t cluster_place_of(const struct cluster_node *nodes, size_t n, int64_t id);

#endif
