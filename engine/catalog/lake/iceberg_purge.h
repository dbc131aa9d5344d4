/* The shared parts of snapshot expiry and orphan file removal: finding the files that snapshots reach, and deleting files. Thread: the
 * statement's. */
#pragma once

#include "engine/catalog/lake/lake.h"

/* Returns the path as s3://bucket/key, since writers also spell the scheme s3a or s3n. */
char *lake_path_canonical(struct str path);
/* Returns the path without its scheme, its bucket and repeated slashes. Paths that may mean the same file have the same key. */
char *lake_path_key(struct str path);
bool lake_path_is_inside(const char *path, const char *directory);

/* Fails if "gc.enabled" forbids deleting files. `action` completes "cannot". */
int lake_check_gc(const struct lake_table *t, const char *action);
/* Fails if the table may be a copy that shares the original's files. */
int lake_check_no_copy(const struct lake_table *t);

struct lake_visitor {
	void (*visit)(void *arg, struct str path);
	void *arg;
	json_t *manifests; /* The manifests in this set are skipped, and the others are added. */
	bool may_be_gone;  /* A missing manifest or manifest list counts as empty. */
};
/* Visits the metadata's statistics files, and the snapshots' manifest lists, manifests, data files and delete files. */
int lake_visit_files(const struct lake_table *t, const json_t *metadata, const json_t *snapshots,
                     const struct lake_visitor *visitor);
/* Deletes the files of `garbage`, a set of canonical paths, that are in the table's locations. Adds their number to *ret_files. */
int lake_delete_own(const struct lake_table *t, json_t *garbage, size_t *ret_files);
