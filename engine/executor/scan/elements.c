#include "engine/executor/scan/elements.h"

#include "lib/base/mem.h"

char *scan_element_type(const char *array_type, struct scan_type *ret)
{
	const struct str all = str_of(array_type);
	autofree char *name = str_ends(all, "[]") ? xstrndup(all.p, all.len - strlen("[]")) : NULL;
	bool fits = name && scan_type_parse(name, ret) &&
	            (ret->id == XCHG_VARCHAR || (ret->kind == SEGMENT_INT && !scan_is_float(ret)));
	return fits ? TAKE_PTR(name) : NULL;
}

/* A constant width makes the comparison one instruction. */
SEGMENT_INLINE bool have(unsigned width, struct str array, struct str element)
{
	struct scan_elements e = scan_elements_of(array, width);
	for (struct str one; scan_elements_next(&e, &one);)
		if (one.p && (width || one.len == element.len) &&
		    memcmp(one.p, element.p, width ? width : one.len) == 0)
			return true;
	return false;
}

bool scan_elements_have(struct str array, unsigned width, struct str element)
{
	return width ? SEGMENT_BY_WIDTH(width, have, array, element) : have(0, array, element);
}
