/* How the values of a SQL type are stored in segments.
 *
 * Thread: plain values. */
#ifndef ROOST_ENGINE_SCAN_COLUMN_H
#define ROOST_ENGINE_SCAN_COLUMN_H

#include "engine/common/exchange/format.h"
#include "engine/common/segment/value.h"

struct scan_type {
	enum xchg_type id;
	enum segment_kind kind;
	unsigned width;         /* in a DuckDB vector; 0 for strings and nested values */
	unsigned digits, scale; /* of integers and decimals; digits is 0 for other types */
};

/* From DuckDB's spelling; false if segments cannot hold the type. */
bool scan_type_parse(const char *name, struct scan_type *ret);
bool scan_type_of(const struct xchg_column *c, struct scan_type *ret);
/* Whether values of both types are stored alike exactly if they are equal. */
bool scan_types_match(const struct scan_type *a, const struct scan_type *b);

SEGMENT_INLINE bool scan_is_float(const struct scan_type *t)
{
	return t->id == XCHG_FLOAT || t->id == XCHG_DOUBLE;
}

/* Maps the sign-extended bits of a float to an integer of the same order, and back. */
SEGMENT_INLINE int64_t scan_float_order(unsigned width, int64_t bits)
{
	return bits < 0 ? bits ^ (width == 4 ? INT32_MAX : INT64_MAX) : bits;
}

/* The stored integer for a value of a SEGMENT_INT type. All NaNs become one, the greatest value, as DuckDB orders them. */
SEGMENT_INLINE int64_t scan_stored_int(unsigned width, bool is_float, const void *values,
                                       size_t row)
{
	int64_t value = segment_load_signed(width, (const char *)values + row * width);
	if (!is_float)
		return value;
	int64_t infinity = width == 4 ? 0x7f800000 : 0x7ff0000000000000;
	if ((value & (width == 4 ? INT32_MAX : INT64_MAX)) > infinity)
		return infinity | infinity >> 1;
	return scan_float_order(width, value);
}

#endif
