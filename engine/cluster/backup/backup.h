/* The catalog in the bucket: PREFIX/catalog/CLUSTER_ID/GENERATION-INDEX, whole copies, the newest few.
 *
 * The leader writes one each copy_ms when something has changed, but takes no more than a hundredth of the time for it. An FE
 * whose disk is empty begins with the newest (docs/operating.md says what that gives up). */
#ifndef ROOST_ENGINE_BACKUP_BACKUP_H
#define ROOST_ENGINE_BACKUP_BACKUP_H

#include "engine/catalog/state/meta.h"
#include "lib/base/err.h"

enum { BACKUP_KEPT = 3 };

struct backup;
struct backup_place {                  /* borrowed */
	const char *s3_json, *s3_path; /* as in fe.conf; s3_json NULL: there is no bucket */
	const char *folder;            /* where buckets are folders; or NULL */
	const char *dir;               /* for what is on its way */
};
/* Each garbage_ms it deletes objects that no table has named for so long. 0: never. */
int backup_start(struct meta *m, const struct backup_place *place, int64_t copy_ms,
                 int64_t garbage_ms, struct backup **ret, struct err *err);
void backup_stop(struct backup *b);
/* The index of the newest copy, whose files must stay; INT64_MAX if none are made. Below `wanted`, the next copy is made early. */
int64_t backup_copied(struct backup *b, int64_t wanted);

/* Puts the newest copy where meta_open_as() will find a catalog. which: "true", or the id of one of several clusters. Nothing happens
 * when there is a catalog already. */
int backup_restore(const struct backup_place *place, const struct meta_config *meta,
                   const char *which, struct err *err);

#endif
