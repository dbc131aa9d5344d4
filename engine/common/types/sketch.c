#include "engine/common/types/sketch.h"

static const char *const names[TYPES_N] = {
#define X(kind, letter, duck, name) name,
	TYPES_KINDS(X)
#undef X
};

const char *types_sketch_name(enum types_kind sketch)
{
	return sketch ? names[sketch] : "";
}

enum types_kind types_sketch_named(const char *name)
{
	for (enum types_kind s = TYPES_BITMAP; s <= TYPES_PERCENTILE; s++)
		if (str_caseeqs(str_of(name), names[s]))
			return s;
	return TYPES_UNKNOWN;
}

struct types_type types_sketch_array(enum types_kind sketch)
{
	return (struct types_type){ .nested =
		                            sketch == TYPES_PERCENTILE ? "DOUBLE[]" : "BIGINT[]" };
}

enum types_kind types_sketch_stored(const char *type, const char *declared)
{
	return strcmp(type, TYPES_SKETCH_BINARY) == 0 ? types_sketch_named(declared)
	                                              : TYPES_UNKNOWN;
}
