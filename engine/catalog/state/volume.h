/* Storage volumes. The built-in one is in fe.conf; the others are definitions (external.h):
 * {location, properties, enabled, comment, s3 (rpc.h's S3, as text), prefix}. Thread: under the read lock; results are borrowed. */
#ifndef ROOST_ENGINE_META_VOLUME_H
#define ROOST_ENGINE_META_VOLUME_H

#include "engine/catalog/state/external.h"

#define META_VOLUME "storage volume"
#define META_DB_VOLUME "database volume" /* named by the database's id: {volume} */
#define META_BUILTIN_VOLUME "builtin_storage_volume"
#define META_DEFAULT_VOLUME "roost.default_storage_volume" /* a global variable */

struct meta_volume {
	const char *s3_json, *prefix; /* s3_json NULL: there is no such volume */
};
/* The volume that a table's properties name. */
struct meta_volume meta_volume_of(struct meta *m, const json_t *properties,
                                  struct meta_volume builtin);
const char *meta_db_volume(struct meta *m, const char *db); /* NULL if it has none */

struct meta_state;
/* Fails if the volume is in use, and otherwise revokes its grants. */
int meta_volume_release(struct meta_state *s, const char *name, struct err *err);

bool meta_table_is_uncached(const struct meta_table *t); /* datacache.enable is false */

#endif
