#include "engine/executor/scan/column.h"

bool scan_type_parse(const char *name, struct scan_type *ret)
{
	struct xchg_column c = { 0 };
	return xchg_type_parse(name, &c, NULL) == 0 && scan_type_of(&c, ret);
}

bool scan_type_of(const struct xchg_column *c, struct scan_type *ret)
{
	static const unsigned digits[XCHG_NESTED + 1] = { [XCHG_TINYINT] = 3,
		                                          [XCHG_SMALLINT] = 5,
		                                          [XCHG_INTEGER] = 10,
		                                          [XCHG_BIGINT] = 19,
		                                          [XCHG_HUGEINT] = 39 };
	if (c->type > XCHG_BLOB && c->type != XCHG_NESTED)
		return false;
	unsigned width = (unsigned)xchg_width(c);
	*ret = (struct scan_type){ .id = c->type,
		                   .kind = !width      ? SEGMENT_BYTES
		                           : width > 8 ? SEGMENT_WIDE
		                                       : SEGMENT_INT,
		                   .width = width,
		                   .digits =
		                           c->type == XCHG_DECIMAL ? c->precision : digits[c->type],
		                   .scale = c->scale };
	return true;
}

bool scan_types_match(const struct scan_type *a, const struct scan_type *b)
{
	if (a->digits && b->digits)
		return a->scale == b->scale;
	return a->id == b->id && a->id != XCHG_NESTED && !scan_is_float(a);
}
