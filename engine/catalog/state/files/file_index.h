/* Finds a table's rowsets or objects by partition or by name, and its recent changes, without a walk over all of them.
 *
 * The first reader builds a partitioned table's index, at 12 bytes for each file. Loads and compactions update it; any other change
 * of the table's version discards it.
 * Thread: under the catalog's lock. */
#ifndef ROOST_ENGINE_META_FILE_INDEX_H
#define ROOST_ENGINE_META_FILE_INDEX_H

#include "engine/catalog/state/meta.h"
#include "lib/base/vec.h"

struct meta_file_index *meta_file_index_new(void);
void meta_file_index_free(struct meta_file_index *x);

struct meta_file_place {
	uint32_t list, position; /* a list is a tablet's rowsets, or the table's objects */
	int64_t partition;
};
typedef VEC(struct meta_file_place) meta_file_places;
/* The files whose rowset id or key is in `names`, in their stored order. The search starts at the newest files and ends at the last name. */
meta_file_places meta_files_named(const struct meta_table *t, const json_t *names);

struct meta_file_change {
	meta_file_places places; /* where files were removed or inserted */
	uint64_t rows, bytes;    /* added, less removed, modulo 2^64 */
};
/* The commit that made t's current version. */
void meta_file_index_commit(struct meta_table *t, const struct meta_file_change *change);
/* Sets t's rows and bytes to the sums of its files. */
void meta_file_index_count(struct meta_table *t);
typedef VEC(int64_t) meta_partition_ids;
/* Appends the partitions whose files have changed after that version; ids may repeat. False: they are not known. */
bool meta_changed_partitions(const struct meta_table *t, int64_t version, meta_partition_ids *out);

/* A shallow copy of t with the files of these partitions, in their stored order. Ids may repeat. */
struct meta_table meta_table_slice(const struct meta_table *t, const int64_t *partitions, size_t n);
/* The same with these files, and their sums. */
struct meta_table meta_table_slice_at(const struct meta_table *t, const meta_file_places *places);
void meta_table_slice_clear(
	struct meta_table *slice); /* frees its arrays of tablets, rowsets and objects */

#endif
