/* The properties of an open external catalog. Thread: the metastore's. */
#ifndef ROOST_ENGINE_METASTORE_PROPERTIES_H
#define ROOST_ENGINE_METASTORE_PROPERTIES_H

#include "engine/catalog/metastore/metastore.h"

/* False if the property is unknown, belongs to another kind of metastore, or is overridden by another spelling. */
bool metastore_obeys(const struct metastore *m, const char *key);
bool metastore_is_header(const char *key);

/* Releases before 0.4.1 stored Iceberg's login and header properties but ignored them, so a working catalog can have wrong values.
 * Those before 0.4.5 did the same with Lake Formation's.
 * Each applies only after a statement has set it again. is: a catalog's definition, {properties, enabled:{KEY:true…}?}. */
void metastore_enable_properties(json_t *is);
json_t *metastore_enabled_properties(const json_t *is); /* new; NULL without a definition */

/* Of a REST catalog. name is Iceberg's; StarRocks' spelling takes precedence. "": absent. */
const char *metastore_oauth(const struct metastore *m, const char *name);
bool metastore_is_signed(const struct metastore *m);
/* ["Name: value"…] for all its requests; new. */
json_t *metastore_headers(const struct metastore *m);

#endif
