/* Finds the rowsets or objects of some partitions without a walk over the table.
 *
 * The first reader builds the index, at 12 bytes for each file. Appends extend it; any other change of the table's version discards it.
 * Thread: under the catalog's lock. */
#ifndef ROOST_ENGINE_META_FILE_INDEX_H
#define ROOST_ENGINE_META_FILE_INDEX_H

#include "engine/catalog/state/meta.h"

struct meta_file_index *meta_file_index_new(void);
void meta_file_index_free(struct meta_file_index *x);
/* The commit that made t's current version only appended files. */
void meta_file_index_appended(struct meta_table *t);

/* A shallow copy of t with the files of these partitions, in their stored order. Ids may repeat. */
struct meta_table meta_table_slice(const struct meta_table *t, const int64_t *partitions, size_t n);
void meta_table_slice_clear(
	struct meta_table *slice); /* frees its arrays of tablets, rowsets and objects */

#endif
