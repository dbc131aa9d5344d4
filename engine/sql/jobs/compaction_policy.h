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
};

struct sql_compaction_job { /* within one tablet */
	json_t *files;      /* {rowset id or object key: true} */
	uint64_t bytes;
	size_t cost;     /* of opening the files, in segments */
	bool tombstones; /* deleted keys are written too, since older files may have them */
};
typedef VEC(struct sql_compaction_job) sql_compaction_jobs;
void sql_compaction_jobs_clear(sql_compaction_jobs *jobs);

struct sql_compaction_settings {
	const json_t *busy;   /* files of running jobs, or NULL */
	int64_t pinned;       /* files up to this version are left to an open transaction */
	int64_t cold_version; /* partitions without a newer file have not been written for a while */
	bool converts;        /* rowsets of older formats are due */
};

/* Appends jobs that can run concurrently and commit in any order. */
void sql_compaction_choose(const struct meta_table *t, const struct sql_compaction_settings *terms,
                           sql_compaction_jobs *out);

#endif
