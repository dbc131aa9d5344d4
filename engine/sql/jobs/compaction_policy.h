/* Size-tiered compaction: which files (rowsets or objects) of a table are merged next. See docs/design/storage.md.
 *
 * Thread: pure; call it under the catalog's read lock. Cost: linear in the files, plus a sort of the partitions that have many. */
#ifndef ROOST_ENGINE_SQL_COMPACTION_POLICY_H
#define ROOST_ENGINE_SQL_COMPACTION_POLICY_H

#include "engine/catalog/state/meta.h"
#include "lib/base/vec.h"

enum {
	SQL_COMPACTION_FILES = 10, /* of one tablet and partition, from which on they are due */
	SQL_COMPACTION_SHARE =
		2, /* a file joins others if it is at most so many times their total size */
	SQL_COMPACTION_SMALL_BYTES = 32 << 20,
	SQL_COMPACTION_BYTES = 1 << 30, /* of a job, except for a base compaction */
	SQL_COMPACTION_FILES_MAX = 1000,
	SQL_COMPACTION_DELETED_SHARE = 5,   /* a file is due once one row in so many is hidden, */
	SQL_COMPACTION_DELETED_ROWS = 1024, /* and at least so many are */
	SQL_COMPACTION_SORT_ROWS = 32768,   /* in a smaller file, zone maps have little to skip */
};

struct sql_compaction_job { /* within one tablet or bucket, or of mixed objects */
	json_t *files;      /* {rowset id or object key: true} */
	uint64_t bytes;
	size_t cost; /* of opening the files, in segments */
	size_t depth; /* its most files in one partition; one write's objects count once, split ones never */
	bool tombstones; /* deleted keys are written too, since older files may have them */
	bool splits;     /* its objects are written by bucket, however small */
	bool vectors;    /* it writes only the files' delete vectors, one for each */
};
typedef VEC(struct sql_compaction_job) sql_compaction_jobs;
void sql_compaction_jobs_clear(sql_compaction_jobs *jobs);

struct sql_compaction_settings {
	const json_t *busy;   /* files of running jobs, or NULL */
	int64_t pinned;       /* files up to this version are left to an open transaction */
	int64_t cold_version; /* partitions without a newer file have not been written for a while */
	bool converts;        /* rowsets of older formats are due */
	bool splits;          /* so are mixed objects with many rows */
	bool marks;           /* so are files with many deleted rows, and delete vectors */
	uint64_t vector_rows; /* in a key table's smaller partitions, scans quickly derive them */
	bool sorts;           /* files that are not sorted by the sort key are due */
};

/* Appends jobs that can run concurrently and commit in any order. */
void sql_compaction_choose(const struct meta_table *t,
                           const struct sql_compaction_settings *settings,
                           sql_compaction_jobs *out);
/* compaction_vectors.c. Appends jobs for the delete vectors of the files that no job of `out` has. */
void sql_compaction_choose_vectors(const struct meta_table *t,
                                   const struct sql_compaction_settings *settings,
                                   sql_compaction_jobs *out);

#endif
