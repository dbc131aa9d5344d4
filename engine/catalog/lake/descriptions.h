/* The descriptions (lake_files' objects) of a cached manifest's files. A manifest never changes and later snapshots list it again, so
 * each file is described once, by the first query that reads it.
 *
 * A description also depends on the names and types of the partition columns, of which `meaning` is a hash. Only the first is cached.
 * Thread: safe; nobody changes a description. Limits: LAKE_DESCRIPTIONS_MAX in the process; further files are described for each query.
 * Bounds take 40 bytes for each entry and column, beside the cache's limit. */
#ifndef ROOST_ENGINE_LAKE_DESCRIPTIONS_H
#define ROOST_ENGINE_LAKE_DESCRIPTIONS_H

#include "engine/catalog/lake/lake_priv.h"

enum { LAKE_DESCRIPTIONS_MAX = 50000, LAKE_BOUNDED_COLUMNS = 8 };

/* Borrowed from the manifest, or NULL. */
json_t *lake_description(const struct lake_item *manifest, uint64_t meaning, size_t entry);
/* A data file's object gets "text": the rest of it as JSON, for tasks. A changed copy must not have that. */
void lake_keep_description(struct lake_item *manifest, uint64_t meaning, size_t entry,
                           json_t *object);

struct lake_bounds { /* of a column in one file; they point into the manifest */
	struct str lower, upper;
	int64_t nulls; /* -1: not known */
};
struct lake_bounds lake_read_bounds(const struct lake_entry *e, int64_t column_id);
/* Those of each entry, for the first LAKE_BOUNDED_COLUMNS that are asked for with `reads`; otherwise NULL. */
const struct lake_bounds *lake_manifest_bounds(struct lake_item *manifest, uint64_t meaning,
                                               int64_t column_id, bool reads);

void lake_descriptions_free(struct lake_descriptions *d); /* NULL is fine */

#endif
