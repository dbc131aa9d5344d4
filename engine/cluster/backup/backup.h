/* The catalog in the bucket: PREFIX/catalog/LINEAGE/GENERATION-INDEX, the newest few full copies, each followed by increments.
 *
 * The leader writes one each copy_ms when something has changed. Full copies take at most a hundredth of a core. An FE
 * whose disk is empty begins with the newest (docs/operating.md says what that gives up). */
#ifndef ROOST_ENGINE_BACKUP_BACKUP_H
#define ROOST_ENGINE_BACKUP_BACKUP_H

#include <stdatomic.h>

#include "engine/catalog/state/meta.h"
#include "lib/base/err.h"

enum { BACKUP_RETAINED = 3 };

struct backup;
struct backup_place {                  /* borrowed */
	const char *s3_json, *s3_path; /* as in fe.conf; s3_json NULL: there is no bucket */
	const char *folder;            /* where buckets are folders; or NULL */
	const char *dir;               /* for what is on its way */
	atomic_bool *stop;             /* interrupts requests; may be NULL */
};
/* Each garbage_ms it deletes objects that no table has named for so long. 0: never. */
int backup_start(struct meta *m, const struct backup_place *place, int64_t copy_ms,
                 int64_t garbage_ms, struct backup **ret, struct err *err);
void backup_stop(struct backup *b);
/* Files that left the catalog up to this index may be deleted: the newest copy does not name them and, for objects, ownership was
 * proven afterwards. Below `wanted`, both are renewed early. */
int64_t backup_deletable(struct backup *b, enum meta_storage storage, int64_t wanted);

struct backup_status {       /* of the leader */
	int64_t copy_age_ms; /* since the newest copy was last current; 0: copies are disabled */
	bool in_doubt; /* ownership or shared objects could not be checked, so nothing is deleted */
};
struct backup_status backup_status(struct backup *b);

/* Puts the newest copy where meta_open_as() will find a catalog. which: "true", the id of one of several clusters, a lineage (owner.h), or "LINEAGE/" for that one and no successor. Nothing happens
 * when there is a catalog already. */
int backup_restore(const struct backup_place *place, const struct meta_config *meta,
                   const char *which, struct err *err);

#endif
