/* Snapshots of tables in a repository: data/NAME/ID/N are rowsets and objects as they lie, and snapshots/NAME@TIME, which is written
 * last, is {v, db, data:ID, tables:[as catalog/state/stored.h has them; each piece with its `file` N and its crc]}.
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
};

/* *ret: [{name, time, key}…], the oldest of a name first; name NULL: all. */
int backup_snapshots(const struct backup_place *repository, const char *name, json_t **ret,
                     struct err *err);
int backup_write(const struct backup_job *job, const char *db, json_t *tables, struct err *err);
/* time NULL: the newest. */
int backup_read(const struct backup_job *job, const char *time, json_t **ret_snapshot,
                struct err *err);
/* The pieces of tables of that snapshot to where their ids and replicas say; objects get their new keys. */
int backup_bring(const struct backup_job *job, const json_t *snapshot, json_t *tables,
                 struct err *err);

#endif
