/* Inside engine/executor/preagg: the state of a compound key's index. */
#ifndef ROOST_ENGINE_PREAGG_INDEX_PRIV_H
#define ROOST_ENGINE_PREAGG_INDEX_PRIV_H

#include "engine/common/exec/preagg.h"
#include "engine/executor/preagg/hash.h"
#include "engine/executor/preagg/index.h"

struct preagg_entry { /* An entry has no padding, so equal entries have equal bytes. */
	/* The value's code for each equality, or 0 for NULL. Classes later replace the codes. */
	uint32_t ids[PREAGG_COMPONENTS_MAX];
	int64_t first, last; /* The bounds of the period. Their classes later replace them. */
	uint32_t code;
	uint32_t is_unbounded; /* True if both bounds are absent, so that NULL matches too. */
};

struct preagg_bound {
	struct xchg_column type;
	bool is_open, is_optional;
};

struct preagg_index {
	/* The equalities, and then the period. An absent period has one class. */
	struct preagg_component components[PREAGG_COMPONENTS_MAX + 1];
	size_t n_equalities;
	bool has_period, is_semi;
	struct preagg_bound lower, upper;
	int64_t least;
	VEC(struct preagg_entry) entries; /* The entries exist only until the index is finished. */

	uint64_t n_combinations; /* The number of combinations of the equalities' classes. */
	/* A bucket is 1 << bucket_bits consecutive classes of the period. The table has a code for each bucket and combination, or is
	 * NULL if those are too many. Facts arrive roughly by date, so the codes of one bucket are adjacent. */
	unsigned bucket_bits;
	uint32_t *table;
	size_t table_size;
	/* If each class has its own bucket, a cell is a position in the table. Otherwise its low bits are the period's class, and the
	 * others are a combination, which finds a run of spans: its start << 32 | its length. */
	unsigned period_bits;
	struct preagg_hash runs;
	VEC(int64_t) span_starts;
	VEC(uint32_t) span_codes;
};

#define PREAGG_CODE_VARIES UINT32_MAX /* The code changes within the bucket. */

/* The class of NULL has a bucket of its own. */
SEGMENT_INLINE uint32_t preagg_bucket_of(unsigned bucket_bits, uint32_t class)
{
	return (class + (1U << bucket_bits) - 1) >> bucket_bits;
}

#endif
