/* Converts a literal to a column's stored form with the parsers that loads use (common/types/fit.h).
 *
 * The only loss is that numbers are rounded. The binder's conversion stores the same values, and it alone reports errors.
 * Thread: a target belongs to one. */
#pragma once

#include "engine/common/exchange/format.h"
#include "engine/parser/query/literal_rows.h"

struct sql_literal_target {
	struct xchg_column column; /* Its type is XCHG_NULL if no literal converts to it. */
	size_t width;
	size_t max_bytes; /* The maximum length of a string, or 0 for no limit. */
	__int128 min, max;
	size_t rounded; /* The number of values that have lost decimal places. */
};

/* declared may be NULL. */
void sql_literal_target_init(struct sql_literal_target *t, const char *type, const char *declared);
/* Appends the value, or returns false. The text of a string is without quotes and escapes. */
bool sql_literal_put(struct sql_literal_target *t, struct qp_cell cell, struct buf *out);
