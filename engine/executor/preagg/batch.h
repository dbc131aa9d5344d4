/* Inside engine/executor/preagg: one thread's work on the rows of a row group. */
#ifndef ROOST_ENGINE_PREAGG_BATCH_H
#define ROOST_ENGINE_PREAGG_BATCH_H

#include "engine/executor/preagg/preagg_priv.h"

enum { PREAGG_FUSED_SUMS = 3 };

struct preagg_share { /* of the combinations: a range of their 32-bit hashes */
	uint64_t first, hashes;
};

SEGMENT_INLINE bool preagg_share_has(struct preagg_share s, uint64_t combination)
{
	return (combination * 0xc2b2ae3d27d4eb4f >> 32) - s.first < s.hashes;
}

struct preagg_worker {
	struct preagg *preagg;
	size_t thread,
		threads; /* with hashing, each thread takes its share of the combinations from all rows */
	struct preagg_share share;              /* in this pass */
	size_t order[PREAGG_KEYS_MAX], n_order; /* the keys that matter, most selective first */
	bool narrows;                           /* it reads the merged cells */
	bool takes_all; /* rows of this row group; those that are not selected go to a spare slot after the last */
	struct scan_cursor *cursor;
	struct preagg_register *registers;
	struct preagg_view views[PREAGG_KEYS_MAX];
	uint32_t *scratch; /* a row group's codes for each key */
	struct preagg_hash table;
	struct preagg_hash
		pairs[PREAGG_KEYS_MAX]; /* of a combination and a distinct value, by key */
	uint64_t rows_read, rows_hashed;
	uint32_t slots[PREAGG_BATCH];
	uint64_t combinations[PREAGG_BATCH], ranks[PREAGG_BATCH], kept[SEGMENT_GROUP_WORDS];
	int64_t masked[PREAGG_FUSED_SUMS][PREAGG_BATCH]; /* values, with zero for NULL */
	uint16_t rows[SEGMENT_GROUP_ROWS + 8];
};

/* The first n of `rows`. A failure is the cursor's. */
void preagg_add_rows(struct preagg_worker *w, size_t n);

/* ---- passes.c; a failure is the cursor's ---- */
void preagg_first_pass(struct preagg_worker *w);
/* In all hash tables, for another batch. It may narrow the share. */
bool preagg_make_room(struct preagg_worker *w);
/* After the last row group: whether the thread is to read them all again. */
bool preagg_next_pass(struct preagg_worker *w);

SEGMENT_INLINE void preagg_add_wide(uint64_t *cell, __int128 value)
{
	cell[1] += (uint64_t)(value >> 64) +
	           __builtin_add_overflow(cell[0], (uint64_t)value, &cell[0]);
}

SEGMENT_INLINE void preagg_add_real(uint64_t *cell, double value)
{
	double sum;
	memcpy(&sum, cell, sizeof(sum));
	sum += value;
	memcpy(cell, &sum, sizeof(sum));
}

/* Of rows that tie the earliest stays, whichever thread has read it. Position 0 is no row. */
SEGMENT_INLINE void preagg_keep_row(uint64_t *cell, uint64_t rank, uint64_t position)
{
	if (!position || rank < cell[0] || (rank == cell[0] && cell[1] && cell[1] < position))
		return;
	cell[0] = rank;
	cell[1] = position;
}

SEGMENT_INLINE void preagg_add_rank(uint64_t *ranks, size_t n, uint64_t rank, bool is_dense)
{
	size_t at = n - 1;
	if (rank <= ranks[at])
		return;
	for (size_t i = 0; is_dense && i < at; i++)
		if (ranks[i] == rank)
			return;
	for (; at > 0 && ranks[at - 1] < rank; at--)
		ranks[at] = ranks[at - 1];
	ranks[at] = rank;
}

#endif
