/* Names of nested types that do not fit into a struct xchg_column. A process stores each once, and the column refers to it, so that
 * columns stay small plain values.
 *
 * Thread: safe. Limits: XCHG_TYPE_MAX bytes a name, XCHG_WIDE_TYPES_MAX bytes of distinct long names in a process. */
#ifndef ROOST_ENGINE_EXCHANGE_WIDE_TYPE_H
#define ROOST_ENGINE_EXCHANGE_WIDE_TYPE_H

#include "engine/common/exchange/format.h"

enum { XCHG_TYPE_MAX = 256 * 1024, XCHG_WIDE_TYPES_MAX = 64 * 1024 * 1024 };

bool xchg_inside_set(struct xchg_column *c, const char *name); /* false: past the limit */
const char *xchg_inside(const struct xchg_column *c);

/* It is exchanged as a struct, for which xchg_inside_set() also sets the precision and scale. */
static inline bool xchg_is_decimal256(const struct xchg_column *c)
{
	return c->type == XCHG_NESTED && c->precision;
}

#endif
