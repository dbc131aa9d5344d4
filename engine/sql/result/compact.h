/* Wide decimals that Arrow and Parquet results hold in 128 bits, because many of their readers take no more.
 * Thread: the session's. */
#pragma once

#include "engine/common/exchange/format.h"
#include "engine/common/types/types.h"

struct sql_extent {
	int digits, places; /* the most before and after the point, without zeros at the ends */
};

void sql_extent_add(struct sql_extent *e, const struct xchg_vector *v, uint32_t rows);
/* A scale at which 38 digits hold such values exactly; 0 if there is none. */
unsigned sql_compact_scale(struct types_type type, struct sql_extent e);
