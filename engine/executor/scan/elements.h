/* The elements of a stored array of scalars (nested.h), read without DuckDB. Thread: plain values. */
#ifndef ROOST_ENGINE_SCAN_ELEMENTS_H
#define ROOST_ENGINE_SCAN_ELEMENTS_H

#include "engine/executor/scan/column.h"

struct scan_elements {
	struct str in;
	uint32_t left; /* after the last scan_elements_next(): not 0 if the bytes are no array */
	unsigned width;
	uint8_t nulls;
};

/* The name of the elements' type, malloc'd; NULL unless they are strings, or values of up to 64 bits that equal only the same bytes. */
char *scan_element_type(const char *array_type, struct scan_type *ret);

/* width: of the elements' type. */
SEGMENT_INLINE struct scan_elements scan_elements_of(struct str array, unsigned width)
{
	struct scan_elements e = { .in = array, .left = 1, .width = width };
	if (!segment_take(&e.in, &e.left, sizeof(e.left)) ||
	    (e.left && !segment_take(&e.in, &e.nulls, 1)))
		e.in.len = 0;
	return e;
}

/* ret->p is NULL for NULL. */
SEGMENT_INLINE bool scan_elements_next(struct scan_elements *e, struct str *ret)
{
	uint8_t valid = 1;
	uint32_t len = e->width;
	if (!e->left || (e->nulls && !segment_take(&e->in, &valid, 1)) ||
	    (valid && !e->width && !segment_take(&e->in, &len, sizeof(len))))
		return false;
	*ret = valid ? (struct str){ e->in.p, len } : (struct str){ 0 };
	if (!segment_take(&e->in, NULL, ret->len))
		return false;
	e->left--;
	return true;
}

/* element: as an array stores it, without the length of a string. */
bool scan_elements_have(struct str array, unsigned width, struct str element);

#endif
