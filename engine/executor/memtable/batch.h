/* The rows of a memtable, stored by column in the chunks that they arrived in. A row reference is batch * XCHG_BLOCK_ROWS + row.
 *
 * Thread: a batch is read-only once built. */
#ifndef ROOST_ENGINE_MEMTABLE_BATCH_H
#define ROOST_ENGINE_MEMTABLE_BATCH_H

#include "engine/executor/memtable/arena.h"
#include "engine/executor/memtable/memtable.h"

enum {
	MEMTABLE_ROW_OVERHEAD = 32, /* its reference, and the sort's copies of that */
	MEMTABLE_BATCHES_MAX = UINT32_MAX / XCHG_BLOCK_ROWS,
};

struct memtable_batch {
	struct memtable_region *region; /* that holds all of it; NULL: its parts are malloc'd */
	size_t bytes;
	uint64_t position; /* in its source; 0: not known */
	size_t widest_row; /* an upper bound, in bytes */
	struct memtable_values {
		char *data;
		uint32_t *offsets; /* of strings */
		uint64_t *valid;   /* NULL: no NULLs */
	} columns[];
};

struct memtable_rows {
	const struct memtable_config *config;
	struct memtable_batch **batches;
};

SEGMENT_INLINE struct str memtable_bytes(const struct memtable_values *v, unsigned width,
                                         size_t row)
{
	return width ? (struct str){ v->data + row * width, width }
	             : (struct str){ v->data + v->offsets[row],
		                     v->offsets[row + 1] - v->offsets[row] };
}

int memtable_batch_new(const struct memtable_config *config, duckdb_vector rows, size_t n,
                       struct memtable_batch **ret, struct err *err);
/* A copy with the n rows in that order, or NULL. */
struct memtable_batch *memtable_batch_reorder(const struct memtable_config *config,
                                              const struct memtable_batch *b, const uint32_t *order,
                                              size_t n, struct memtable_arena *arena);
void memtable_batch_free(struct memtable_batch *b, size_t n_columns);

/* Copies one column of some rows; scratch has MEMTABLE_GATHER_BYTES for each row. */
enum { MEMTABLE_GATHER_BYTES = sizeof(struct str) + sizeof(bool) };
struct segment_values memtable_gather(const struct memtable_rows *rows, size_t column,
                                      const uint32_t *refs, size_t n, void *scratch);
/* How many of these rows, at least one, make a row group of a reasonable size. */
size_t memtable_group_rows(const struct memtable_rows *rows, const uint32_t *refs, size_t n);
/* The same for a block of a spilled run. */
size_t memtable_block_rows(const struct memtable_rows *rows, const uint32_t *refs, size_t n);
/* Stable, by the sort key, or else by the batches' positions. It serves zone maps only: long strings are ordered by their beginning. */
void memtable_sort(const struct memtable_rows *rows, uint32_t *refs, size_t n);
/* Checks a sample of the rows by the first sort column. *last: 0, or from the call for the rows before them. */
bool memtable_is_sorted(const struct memtable_rows *rows, const uint32_t *refs, size_t n,
                        uint64_t *last);
/* A new array: a count, then so many words that compare as memtable_sort() orders the row. */
uint64_t *memtable_sort_key(const struct memtable_rows *rows, uint32_t ref);

#endif
