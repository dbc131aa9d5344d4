/* The descriptions (lake_files' objects) of a cached manifest's data files. A manifest never changes and later snapshots list it again, so
 * each file is described once, by the first query that reads it.
 *
 * A description also depends on the names and types of the partition columns, of which `meaning` is a hash. Only the first is cached.
 * Thread: safe; nobody changes a description. Limits: LAKE_DESCRIPTIONS_MAX in the process; further files are described for each query. */
#ifndef ROOST_ENGINE_LAKE_DESCRIPTIONS_H
#define ROOST_ENGINE_LAKE_DESCRIPTIONS_H

#include "engine/catalog/lake/lake_priv.h"

enum { LAKE_DESCRIPTIONS_MAX = 50000 };

/* Borrowed from the manifest, or NULL. */
json_t *lake_description(const struct lake_item *manifest, uint64_t meaning, size_t entry);
void lake_keep_description(struct lake_item *manifest, uint64_t meaning, size_t entry,
                           json_t *object);
void lake_descriptions_free(struct lake_descriptions *d); /* NULL is fine */

#endif
