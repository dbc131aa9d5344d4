/* Which cluster may delete under a prefix of object storage, when a clone or a restored copy shares it
 * (docs/design/replication.md). Private to this module; one thread.
 *
 * A lineage is a cluster id, or "ID-BRANCH" for a cluster that forked from another.
 *   owners/LINEAGE/SEQUENCE   a random token, created conditionally. The catalog that has the last one owns the lineage.
 *   forks/ID/LINEAGE          lines: the parent, its sequence at the fork, then each object of other lineages that it uses. */
#ifndef ROOST_ENGINE_BACKUP_OWNER_H
#define ROOST_ENGINE_BACKUP_OWNER_H

#include "engine/cluster/backup/bucket.h"

struct backup_owner {
	bool inspected;     /* for writes that the original made after its last record */
	uint64_t published; /* the hash of forks/ID/LINEAGE */
};
/* Forks if this catalog has lost its lineage, and publishes the objects that a fork uses. With `renew` it also writes the next
 * record, and 0 means that this cluster is the owner. */
int backup_owner_check(const struct backup_bucket *b, struct meta *m, bool renew,
                       struct backup_owner *o, struct err *err);
/* Removes the objects that other lineages use from a set of keys. */
int backup_spare_shared(const struct backup_bucket *b, struct meta *m, json_t *keys,
                        struct err *err);
/* Follows *lineage (malloc'd) to the fork that replaced it: one since whose start its parent has not run. */
int backup_find_successor(const struct backup_bucket *b, char **lineage, struct err *err);

#endif
