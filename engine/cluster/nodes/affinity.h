/* Cache affinity: assigns objects to CNs, consistently for the planner and for statistics, across restarts and scaling.
 *
 * An object's key hashes to one of AFFINITY_SLOTS slots, and each slot ranks the nodes by rendezvous hashing, so adding or
 * removing a node moves only its share. The cost per object is independent of the number of nodes. Thread: one. */
#ifndef ROOST_ENGINE_CLUSTER_AFFINITY_H
#define ROOST_ENGINE_CLUSTER_AFFINITY_H

#include <stddef.h>
#include <stdint.h>

enum { AFFINITY_SLOTS = 4096 };

struct cluster_affinity;
/* Of the nodes with these ids (copied, at least one); what comes out are places in that list. */
struct cluster_affinity *cluster_affinity_new(const int64_t *ids, size_t n);
void cluster_affinity_free(struct cluster_affinity *a);
size_t cluster_affinity_slot(const char *key);
/* The slot's first node, and the one that follows `node`; n when there is none. */
size_t cluster_affinity_first(struct cluster_affinity *a, size_t slot);
size_t cluster_affinity_next(const struct cluster_affinity *a, size_t slot, size_t node);
/* Fills the owner of each of `count` buckets, a position in ids, which are ascending. Shares differ by at most one bucket. A further node
 * with a greater id takes its share from the others, and no other bucket moves. */
void cluster_affinity_buckets(const int64_t *ids, size_t n, size_t count, size_t *owner);

#include "lib/base/mem.h"
DEFINE_CLEANUP(struct cluster_affinity, cluster_affinity_free)

#endif
