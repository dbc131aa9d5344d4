/* Collects the rows of a write in memory, and flushes them, sorted, into one segment for each bucket and partition, or into a drain.
 *
 * Rows that exceed the memory are spilled as sorted runs and merged at the end.
 * Thread: several may add rows at once. Limits: all memtables of the process together hold about `budget` bytes. */
#ifndef ROOST_ENGINE_MEMTABLE_MEMTABLE_H
#define ROOST_ENGINE_MEMTABLE_MEMTABLE_H

#include <stdatomic.h>

#include "engine/executor/types/api.h"
#include "engine/executor/scan/column.h"

/* Takes the sorted rows in place of segments: at the end, and whenever the memory is full and the average bucket fills a file
 * or the disk is short. */
struct memtable_run;
struct memtable_drain {
	int (*take)(void *arg, struct memtable_run *run, struct err *err); /* on several threads */
	void *arg;
	size_t file_rows;  /* at least 1 */
	size_t split_rows; /* the buckets of a partition with fewer rows are one run */
};

struct memtable_config { /* borrowed */
	const struct segment_column *columns;
	const struct scan_type *types;
	size_t n_columns;
	const size_t *sort;
	size_t n_sort;
	const char *path_prefix;
	size_t budget;
	unsigned threads;
	const atomic_bool *cancelled;
	size_t run_bytes;      /* spills from this size on, even if the budget has room; 0: never */
	void (*spilled)(void); /* called once a run has been freed; may be NULL */
	bool shares;           /* the format allows shared dictionaries */
	const struct memtable_drain *drain; /* or NULL */
};

struct memtable_file {
	uint32_t bucket;
	char *partition; /* "" without partitions */
	char *path;
	uint64_t rows, bytes;
	uint32_t crc;
};

struct memtable;
struct memtable *memtable_new(const struct memtable_config *config);
/* Removes the files, unless memtable_finish() succeeded. */
void memtable_free(struct memtable *m);
DEFINE_CLEANUP(struct memtable, memtable_free)

/* rows: a flat vector of structs with the columns, the bucket (UINTEGER) and the partition (VARCHAR). */
int memtable_add(struct memtable *m, duckdb_vector rows, size_t n, struct err *err);
/* Without a sort key, rows keep the order of their source. One that several threads read tells where this thread's next rows are. */
void memtable_note_position(uint64_t position);
int memtable_finish(struct memtable *m, struct err *err);
/* Ordered by bucket and partition; NULL after the last. */
const struct memtable_file *memtable_file(const struct memtable *m, size_t i);

#endif
