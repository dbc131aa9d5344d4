/* External merge sort. Sorted runs go to an unlinked file in small blocks, and the merge reads the blocks in the order of their first
 * keys, so it holds about one block of each run (forecasting: Knuth, TAOCP 5.4.6).
 *
 * Thread: several may use one file; a list of blocks or a merge has one owner. */
#ifndef ROOST_ENGINE_MEMTABLE_SPILL_H
#define ROOST_ENGINE_MEMTABLE_SPILL_H

#include "engine/executor/memtable/batch.h"
#include "lib/base/vec.h"

struct memtable_spill {
	int fd; /* -1: not open */
	_Atomic size_t bytes;
};

struct memtable_block {
	size_t position; /* in its list, when it was written */
	size_t offset, bytes, rows;
	uint64_t *key; /* of its first row */
};
typedef VEC(struct memtable_block) memtable_blocks;
typedef VEC(uint32_t) memtable_refs;

int memtable_spill_open(struct memtable_spill *s, const char *path_prefix, struct err *err);
/* Writes block->rows sorted rows, at most XCHG_BLOCK_ROWS, and fills in the block. */
int memtable_spill_write(struct memtable_spill *s, const struct memtable_rows *rows,
                         const uint32_t *refs, struct memtable_block *block, struct err *err);

struct memtable_merge {
	const struct memtable_config *config;
	const struct memtable_spill *spill;
	memtable_blocks *blocks;
	size_t step_bytes;
	size_t max_bytes; /* beyond it, the result is only nearly sorted */
	size_t next, bytes;
	VEC(struct memtable_batch *) batches; /* NULL: a free slot */
	memtable_refs refs;
	size_t ready; /* so many of refs precede all unread rows */
	bool inexact; /* it has exceeded max_bytes */
};

/* Reads and sorts more blocks. After the last, all rows are ready. */
int memtable_merge_read(struct memtable_merge *m, struct err *err);
void memtable_merge_drop(struct memtable_merge *m, size_t first_rows);
void memtable_merge_release(struct memtable_merge *m);

#endif
