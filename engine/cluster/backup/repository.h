/* Snapshots of tables in a repository: data/NAME/ID/N are rowsets and objects as they lie, and snapshots/NAME@TIME, which is written
 * last, is {v, db, data:ID, tables:[as catalog/state/snapshot/stored.h has them; each piece with its `file` N and its crc]}.
 * A cluster snapshot has catalog/state/snapshot/transfer.h's `catalog` in place of db, and data:CLUSTER_ID. Its files are shared with the other
 * snapshots of that cluster: files/CLUSTER_ID/FILE, where FILE identifies the content.
 *
 * Thread: one owner; copy is called by several at once. Limits: JSON_TEXT_MAX bytes of a snapshot's description. */
#ifndef ROOST_ENGINE_BACKUP_REPOSITORY_H
#define ROOST_ENGINE_BACKUP_REPOSITORY_H

#include "engine/cluster/backup/backup.h"

struct backup_job {
	struct meta *meta;
	struct backup_place repository, volume; /* the second: where tables in a bucket lie */
	const char *name;
	/* rpc.h's copy, by that backend; 0: by any worker. */
	int (*copy)(void *arg, int64_t node, const json_t *message, json_t **ret, struct err *err);
	void *arg;
	int (*go_on)(void *arg,
	             struct err *err); /* renews the lease; fails once the job is cancelled */
};

/* *ret: [{name, time, key}…], the oldest of a name first; name NULL: all. */
int backup_snapshots(const struct backup_place *repository, const char *name, json_t **ret,
                     struct err *err);
/* The same with `ts`, the newest first. */
int backup_snapshots_by_age(const struct backup_place *repository, json_t **ret, struct err *err);
int backup_read_listed(const struct backup_job *job, const json_t *listed, json_t **ret,
                       struct err *err);
int backup_write(const struct backup_job *job, const char *db, json_t *tables, struct err *err);
/* time NULL: the newest. */
int backup_read(const struct backup_job *job, const char *time, json_t **ret_snapshot,
                struct err *err);
/* The pieces of tables of that snapshot to where their ids and replicas say; objects get their new keys.
 * Rowsets get new ids, unless tables is the snapshot's own array, as when a whole cluster is restored. */
int backup_bring(const struct backup_job *job, const json_t *snapshot, json_t *tables,
                 struct err *err);

struct backup_verified {
	size_t files;
	int64_t bytes;
};
/* Workers read every file and compare its checksum. */
int backup_verify(const struct backup_job *job, const json_t *snapshot, struct backup_verified *ret,
                  struct err *err);
/* The same for some pieces. Returns an array with null, or the reason of the failure, for each. */
json_t *backup_check_files(const struct backup_job *job, const json_t *snapshot,
                           const json_t *pieces);

/* The files of a snapshot's tables: a new array that shares its elements. */
json_t *backup_data_files(const json_t *tables);
/* The prefix of the keys of a snapshot's files, malloc'd. */
char *backup_directory(const struct backup_job *job, const json_t *snapshot);
int backup_check_name_free(const struct backup_job *job, struct err *err);
/* Uploads the pieces whose `file` is not a key of `present`, which may be NULL. */
int backup_upload(const struct backup_job *job, const json_t *snapshot, const json_t *present,
                  struct err *err);
/* The stored text of a snapshot or record, with its version and checksum; and back. */
int backup_encode(const struct backup_job *job, json_t *snapshot, char **ret, struct err *err);
int backup_decode(struct str text, json_t **ret, struct err *err);
/* The lineage of the cluster that wrote a cluster snapshot or recovery point. */
const char *backup_source_of(const json_t *snapshot);
/* Adds the checksum to the snapshot, and writes it. */
int backup_publish(const struct backup_job *job, json_t *snapshot, int64_t ts, struct err *err);

/* incremental.c. A string that identifies the content of a piece. */
json_t *backup_file_name(const json_t *piece);
/* The caller keeps the following from running at the same time. */
struct backup_sizes {
	int64_t bytes, uploaded_bytes;
};
/* retention: {series, keep, seconds}, which the snapshot records; or NULL. */
int backup_write_cluster(const struct backup_job *job, json_t *retention, struct backup_sizes *ret,
                         struct err *err);
/* Deletes the snapshots of the series, by this cluster or its ancestors, that are past both the count and the age. */
int backup_expire_series(const struct backup_job *job, const json_t *retention, struct err *err);
/* Deletes the snapshot, if it exists, and the files that no other snapshot needs. */
int backup_drop(const struct backup_job *job, struct err *err);

#endif
