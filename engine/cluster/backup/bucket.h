/* Internal: access to a prefix in object storage. Thread: one owner. */
#ifndef ROOST_ENGINE_BACKUP_BUCKET_H
#define ROOST_ENGINE_BACKUP_BUCKET_H

#include <stdatomic.h>

#include "engine/cluster/backup/backup.h"
#include "engine/common/s3/s3.h"

struct backup_bucket {
	struct s3_target target;
	struct s3_client *client;
	char *prefix; /* "" or "…/" */
	char *dir;
	atomic_bool *stop; /* may be NULL */
};
/* To be closed also after a failure. */
int backup_bucket_open(const struct backup_place *place, struct backup_bucket *ret,
                       struct err *err);
void backup_bucket_close(struct backup_bucket *b);
struct s3_wait backup_bucket_wait(const struct backup_bucket *b);

/* Keys are whole. *ret: those that begin so, in order. */
int backup_bucket_list(const struct backup_bucket *b, const char *prefix, json_t **ret,
                       struct err *err);
/* Adds {key: {bytes, etag}}. */
int backup_bucket_inventory(const struct backup_bucket *b, const char *prefix, json_t *objects,
                            struct err *err);
int backup_bucket_put(const struct backup_bucket *b, const char *key, struct str bytes,
                      struct err *err);
/* S3_EXISTS if the key is taken. */
int backup_bucket_create(const struct backup_bucket *b, const char *key, struct str bytes,
                         struct err *err);
int backup_bucket_get(const struct backup_bucket *b, const char *key, struct buf *out,
                      struct err *err);

/* backup.c. The keys of a lineage's catalog copies, oldest first. */
int backup_list_copies(const struct backup_bucket *b, const char *lineage, json_t **ret,
                       struct err *err);

/* garbage.c. The keys that tables and prepared transactions name. */
json_t *backup_used_objects(struct meta *m);
/* 1 if this lineage has an object of a transaction that this catalog never began. */
int backup_find_foreign_write(const struct backup_bucket *b, struct meta *m, struct err *err);
/* Deletes the objects of tables that the catalog named neither now nor in the round before, which gave *unnamed. */
struct backup_garbage {
	json_t *unnamed;
	int64_t barrier, index; /* of the catalog then */
	uint64_t term;
};
/* b holds the ownership records. */
int backup_collect(const struct backup_bucket *b, const struct backup_bucket *volume,
                   struct meta *m, struct backup_garbage *g, struct err *err);

#endif
