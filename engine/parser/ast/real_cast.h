/* The cast of a DOUBLE to a DECIMAL. Thread: any. */
#pragma once

#include <float.h>

#include "engine/common/types/types.h"

/* Marks a cast for which ast_is_long_real_cast() holds, as [precision, scale]. It is lowered to a kernel. */
#define AST_LONG_REAL_CAST "long_real_cast"

/* DuckDB multiplies by a power of ten in floating point, which invents the digits beyond those of a DOUBLE. */
static inline bool ast_is_long_real_cast(struct types_type from, struct types_type to)
{
	return from.kind == TYPES_DOUBLE && to.kind == TYPES_DECIMAL && to.precision > DBL_DIG;
}
