/* Buckets of shared-data tables (docs/design/storage.md).
 *
 * An object holds the rows of one bucket, or is mixed: small writes and releases before format 15 put all buckets into one object.
 * Thread: pure; call it under the catalog's read lock. */
#ifndef ROOST_ENGINE_CATALOG_STATE_BUCKETS_H
#define ROOST_ENGINE_CATALOG_STATE_BUCKETS_H

#include "engine/catalog/state/meta.h"

/* How many buckets the table's objects are divided into; 0: they are not. */
static inline size_t meta_object_buckets(const struct meta_table *t)
{
	return t->storage == META_BUCKET && t->n_distribution && t->buckets > 1 ? (size_t)t->buckets
	                                                                        : 0;
}

/* The rows of one partition from which an object for each bucket is worth its requests. */
static inline int64_t meta_split_rows(const struct meta_table *t)
{
	enum { LEAST = 32768, PER_BUCKET = 2048 };
	int64_t rows = (int64_t)PER_BUCKET * t->buckets;
	return rows > LEAST ? rows : LEAST;
}

#endif
