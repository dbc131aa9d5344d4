/* The descriptions (lake_files' objects) of a cached manifest's files. A manifest never changes and later snapshots list it again, so
 * each file is described once, by the first query that reads it.
 *
 * A description also depends on the names and types of the partition columns, of which `meaning` is a hash. Only the first is cached.
 * Thread: safe; nobody changes a description. Limits: description_bytes in the process; further files are described for each query. */
#ifndef ROOST_ENGINE_LAKE_DESCRIPTIONS_H
#define ROOST_ENGINE_LAKE_DESCRIPTIONS_H

#include "engine/catalog/lake/lake_priv.h"

/* Borrowed from the manifest, or NULL. */
const struct lake_file *lake_description(const struct lake_item *manifest, uint64_t meaning,
                                         size_t entry);
/* A data file's object gets "text": the rest of it as JSON, for tasks. A changed copy must not have that. */
void lake_keep_description(const struct lake *l, struct lake_item *manifest, uint64_t meaning,
                           size_t entry, json_t *object);

void lake_descriptions_free(struct lake_descriptions *d); /* NULL is fine */

#endif
