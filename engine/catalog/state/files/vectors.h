/* Stored delete vectors in the catalog. A vector is a rowset or object without rows, in the tablet and partition of its data file, so
 * replication, backups and garbage collection treat it like any file. Both have the same marks.id. The data file also records how many
 * rows its vectors hide, so a reader that lacks one fails.
 *
 * In a Duplicate Key table the vectors hold the deleted rows, and a file's `rows` are those that remain. In a key table they only
 * repeat what newer files imply, and `rows` stays.
 *
 * A vector in a commit has marks:{id, deleted, vector:true, of:the name of its data file, seen:that file's deleted rows as the
 * statement read it}. Later vectors of a transaction omit `seen`. Without `of`, it takes the place of vectors that the commit removes.
 * Thread: under the catalog's lock. */
#ifndef ROOST_ENGINE_CATALOG_STATE_VECTORS_H
#define ROOST_ENGINE_CATALOG_STATE_VECTORS_H

#include "engine/catalog/state/files/file_index.h"
#include "engine/catalog/state/files/files.h"

/* The rows that statements have deleted from a data file. */
static inline uint64_t meta_marks_removed(const struct meta_marks *m)
{
	return m->resolved || m->vector ? 0 : m->deleted;
}

/* The field "marks" of a rowset or object. */
int meta_marks_decode(const json_t *file, struct meta_marks *ret, struct err *err);
void meta_marks_encode(const struct meta_marks *m, json_t *file);
bool meta_is_vector(const json_t *file);

struct meta_file_ref { /* points into a rowset or an object */
	const char *name;
	int64_t tablet, partition, version;
	uint64_t *rows, *origin;
	struct meta_marks *marks;
};
struct meta_file_ref meta_file_at(const struct meta_table *t, struct meta_file_place at);
/* meta_files_named() of a list of names; *ret_all (may be NULL): none is missing. */
meta_file_places meta_files_listed(const struct meta_table *t, const json_t *names, bool *ret_all);
/* meta_files_named() of data files, with their vectors. *ret_named: the number of the data files. */
meta_file_places meta_files_with_vectors(const struct meta_table *t, const json_t *names,
                                         size_t *ret_named);

/* Whether a commit has seen all vectors of the files that it marks, removes (`gone`) or resolves. The lists may be NULL. */
bool meta_vectors_current(const struct meta_table *t, const json_t *data_files, const json_t *gone,
                          const json_t *resolved);
/* Updates the data files for such a commit. token: unique to the commit. */
void meta_vectors_commit(struct meta_table *t, const json_t *data_files, const json_t *resolved,
                         uint64_t token, struct meta_file_change *change);
/* The same for a transaction's own vectors, in its list of a Duplicate Key table's files. False: a data file is missing. */
bool meta_files_mark(meta_files *files, const json_t *data_files);

#endif
