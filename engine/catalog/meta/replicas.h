/* Write quorums, lagging replicas, and changes of a tablet's replica set (docs/design/replication.md).
 *
 * Which replicas lag is known only in the leader's memory; a new leader asks the backends. Reads do not depend on it.
 * Thread: safe; never under meta_rdlock() unless stated. */
#ifndef ROOST_ENGINE_META_REPLICAS_H
#define ROOST_ENGINE_META_REPLICAS_H

#include "engine/catalog/state/meta.h"

/* Pure. How many of n replicas must store a write; 0: the value of write_quorum is invalid. NULL: the default. */
size_t meta_quorum_of(const char *write_quorum, size_t n);
size_t meta_write_quorum(const struct meta_table *t, const struct meta_tablet *tablet);
bool meta_is_replica(const struct meta_tablet *t, int64_t node);

/* These four may be called under the read lock. A mark is 0 for a replica that does not lag; take it before reading the tablet's
 * rowsets, since meta_lag_clear() has no effect once the replica has missed another write. */
void meta_lag_set(struct meta *m, int64_t node, int64_t tablet);
int64_t meta_lag_mark(struct meta *m, int64_t node, int64_t tablet);
void meta_lag_clear(struct meta *m, int64_t node, int64_t tablet, int64_t mark);
json_t *meta_lag_list(struct meta *m); /* [{node, tablet}…] */

/* Under the read lock: copies of the "rowsets" or "objects" of prepared transactions and of partitions in the recycle bin.
 * table 0: of all tables. */
json_t *meta_invisible_files(struct meta *m, int64_t table, const char *kind);

/* A barrier is passed once each transaction that was open at its creation has ended or is prepared. Returns the id of one that
 * has not, or 0. table 0: of any table. */
int64_t meta_barrier(struct meta *m);
int64_t meta_barrier_blocker(struct meta *m, int64_t barrier, int64_t table);
/* Whether an open transaction would be lost with this worker. */
bool meta_coordinates(struct meta *m, int64_t worker);

/* Only while this FE leads in that term. A new replica starts as lagging. Removal returns META_REPLICA_LAGS, and changes nothing,
 * if one of the n `complete` nodes lags or is no replica. */
enum { META_REPLICA_LAGS = 1 };
int meta_replica_add(struct meta *m, uint64_t term, int64_t tablet, int64_t node, struct err *err);
int meta_replica_remove(struct meta *m, uint64_t term, int64_t tablet, int64_t node,
                        const int64_t *complete, size_t n, struct err *err);

/* For txn_end.c, with txns.lock. Moves `stored_on` out of the rowsets, and appends to `missed` the replicas that are not in it.
 * 1213 if that is all of a tablet's. */
int meta_replicas_missed(struct meta *m, int64_t table, json_t *rowsets, json_t *missed,
                         struct err *err);
void meta_lag_set_all(struct meta *m, const json_t *missed);

#endif
