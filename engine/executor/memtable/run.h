/* Sorted rows of one bucket and partition, which a memtable's drain reads as DuckDB vectors or as Parquet.
 *
 * Thread: one at a time. Ownership: the memtable's, until the drain returns. */
#ifndef ROOST_ENGINE_MEMTABLE_RUN_H
#define ROOST_ENGINE_MEMTABLE_RUN_H

#include "engine/common/parquet/writer.h"
#include "engine/executor/memtable/spill.h"

struct memtable_run {
	int64_t bucket; /* -1: all of the partition */
	const char *partition;
	size_t n;
	size_t sorted_rows;       /* that were sorted together; several runs may divide them */
	duckdb_logical_type type; /* the struct that memtable_add() was given */
	unsigned threads;         /* its share of the memtable's */
	/* The rows are in memory, unless `merge` has blocks. */
	struct memtable_rows rows;
	const uint32_t *refs;
	struct memtable_merge merge;
	size_t at;
	uint64_t last_key;
};

/* Fills the chunk with the next 1 to `most` rows, and returns their number. So many must be left. */
int memtable_run_read(struct memtable_run *r, size_t most, duckdb_data_chunk chunk,
                      struct err *err);
/* The same for a row group, which it seals. That also ends once it has `bytes`. */
int memtable_run_encode(struct memtable_run *r, size_t most, size_t bytes,
                        struct parquet_group *group, struct err *err);

#endif
