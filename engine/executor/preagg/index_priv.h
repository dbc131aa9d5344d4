/* Inside engine/executor/preagg: the state of a compound key's index. */
#ifndef ROOST_ENGINE_PREAGG_INDEX_PRIV_H
#define ROOST_ENGINE_PREAGG_INDEX_PRIV_H

#include "engine/common/exec/preagg.h"
#include "engine/executor/preagg/hash.h"
#include "engine/executor/preagg/index.h"

struct preagg_entry { /* It has no padding, so equal entries have equal bytes. */
	/* For each equality: the value's code, or 0 for NULL; later its class. */
	uint32_t ids[PREAGG_COMPONENTS_MAX];
	int64_t first, last; /* the values of the period; later their classes */
	uint32_t code;
	uint32_t is_unbounded; /* both bounds are absent, so NULL matches too */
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
	VEC(struct preagg_entry) entries; /* until it is finished */

	uint64_t n_cells;
	uint32_t *dense; /* a code for each cell; NULL if there are too many */
	/* Otherwise a cell's low bits are the period's class, and the others find a run of spans: its start << 32 | its length. */
	unsigned period_bits;
	struct preagg_hash runs;
	VEC(int64_t) span_starts;
	VEC(uint32_t) span_codes;
};

#endif
