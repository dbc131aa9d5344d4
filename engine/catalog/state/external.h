/* External catalogs. Their databases are named "catalog" META_IN "database", which is no valid internal name, so code that is
 * unaware of them finds nothing. The database "" stands for the catalog itself.
 *
 * Thread: safe. */
#ifndef ROOST_ENGINE_META_EXTERNAL_H
#define ROOST_ENGINE_META_EXTERNAL_H

#include "engine/catalog/state/meta.h"
#include "lib/base/str.h"

#define META_IN "\002"
#define META_DEFAULT_CATALOG "default_catalog"

bool meta_is_external(const char *db /* may be NULL */);
const char *meta_db_name(const char *db);
struct str meta_catalog_name(const char *db);
/* malloc'd. catalog NULL or "": that of the database `beside`, which may be NULL. */
char *meta_db_in(const char *catalog, const char *db, const char *beside);
/* Turns the names in it into catalog.database; returns text. */
char *meta_shown(char *text);

/* Things that are a name and some JSON: {kind, name, id, is}. These take the read lock, and give copies. */
#define META_CATALOG "catalog" /* is: {properties, comment?} */
enum { META_DEFINITIONS_MAX = 20000 };
json_t *meta_definition(struct meta *m, const char *kind,
                        struct str name); /* NULL: there is none */
json_t *meta_definitions(struct meta *m, const char *kind);
/* The oldest of those that are wanted, which is asked under the lock. */
json_t *meta_definitions_where(struct meta *m, const char *kind, size_t most,
                               bool (*wanted)(void *arg, const json_t *d), void *arg);
const char *meta_catalog_called(struct meta *m, int64_t id); /* under the lock; NULL: it is none */

#endif
