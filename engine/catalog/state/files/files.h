/* Lists of a table's files (rowsets or objects) apart from the table: an earlier state, uncommitted writes, recent commits.
 *
 * Thread: plain values; the table that is passed must be under the catalog's lock. Ownership: a list owns its strings. */
#ifndef ROOST_ENGINE_CATALOG_STATE_FILES_H
#define ROOST_ENGINE_CATALOG_STATE_FILES_H

#include "engine/catalog/state/meta.h"
#include "lib/base/vec.h"

#define META_UNCOMMITTED_PARTITIONS (INT64_C(1) << 48) /* their least id */

struct meta_file {
	int64_t tablet; /* 0: it is an object */
	union {
		struct meta_rowset rowset;
		struct meta_object object;
	};
};
typedef VEC(struct meta_file) meta_files;

const char *meta_file_name(const struct meta_file *f);
int64_t meta_file_partition(const struct meta_file *f);
struct meta_file meta_file_copy(const struct meta_file *f);
void meta_file_clear(struct meta_file *f);
void meta_files_clear(meta_files *files);

/* Appends copies of all files of t, in their order. */
void meta_files_of(const struct meta_table *t, meta_files *out);
/* Appends the uncommitted `pieces` (rpc.h) of one write. t must be the caller's copy with its own reference to the partitions:
 * those that the write would create are added to it, with ids that no stored one has. 1213: a partition is missing. */
int meta_files_decode(struct meta_table *t, const json_t *data_files, int64_t schema,
                      meta_files *out, struct err *err);
/* The same for a caller that does not need the partitions that the write would create. */
int meta_files_of_write(const struct meta_table *t, const json_t *data_files, int64_t schema,
                        meta_files *out, struct err *err);
/* A shallow copy of t that has these files and borrows their strings. Free it with meta_table_slice_clear(). */
struct meta_table meta_table_with(const struct meta_table *t, const meta_files *files);

/* The `write` of the objects of one commit. */
uint64_t meta_write_id(const json_t *data_files);

/* What a commit did to a table. One that only removes files leaves an entry without a file. */
struct meta_written {
	int64_t index, table; /* index: of the log */
	bool blind;           /* it did not read the table */
	bool removes, has_file;
	struct meta_file file;
};
struct meta_journal {
	VEC(struct meta_written) entries;
};

#endif
