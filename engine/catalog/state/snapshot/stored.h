/* Lists tables with their rowsets and objects, for backup and garbage collection. Thread: safe, except for the first function. */
#ifndef ROOST_ENGINE_META_STORED_H
#define ROOST_ENGINE_META_STORED_H

#include "engine/catalog/state/meta.h"

/* Under the read lock: {def: as create_table's payload, id, tablets:[{id, replicas, rowsets}…], objects, …}, as in a snapshot. */
json_t *meta_stored_encode(const struct meta_table *t);
json_t *meta_rowset_encode(const struct meta_rowset *r);
json_t *meta_object_encode(const struct meta_object *o);
int meta_stored_check(const json_t *table, struct err *err);

/* The definition (external.h) of this kind and name is this catalog's ownership record (cluster/backup/owner.h):
 * {sequence, token}; of a fork also {branch, parent, parent_sequence, generation, forked_ts}. */
#define META_OWNER "storage_owner"
json_t *meta_storage_owner(struct meta *m); /* a copy; NULL: none yet */
char *meta_lineage(struct meta *m);         /* "CLUSTER" or "CLUSTER-BRANCH", malloc'd */

/* Where this cluster, in this generation, puts objects of tables: "PATH/tables/LINEAGE-GENERATION/", malloc'd. path may be NULL. */
char *meta_objects_folder(struct meta *m, const char *path);

/* Definitions (external.h) of the last BACKUP and RESTORE of each database. While the `until` of one (ms) lies ahead, no rowset or
 * object is garbage. */
#define META_BACKUP "backup"
#define META_RESTORE "restore"
#define META_REPOSITORY "repository"
bool meta_job_runs(const json_t *definition);
bool meta_pieces_held(struct meta *m);

#define META_COMPACTION_USER "\tcompaction" /* of its transactions, which meta_next_load() skips */

#endif
