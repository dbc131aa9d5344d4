/* Merges the partial aggregates that several nodes have sent for one integer key, without hashing.
 *
 * A key may still occur several times in the result, so its reader aggregates once more. Thread: one. */
#ifndef ROOST_ENGINE_COMMON_EXCHANGE_PARTIALS_H
#define ROOST_ENGINE_COMMON_EXCHANGE_PARTIALS_H

#include "engine/common/exchange/format.h"

struct xchg_partials;

/* roles: for each column "key" (exactly once), "sum", "min" or "max". rows: of the whole input.
 * NULL: a role or a type is not supported. */
struct xchg_partials *xchg_partials_new(const struct xchg_column *columns, const char *const *roles,
                                        size_t n, uint64_t rows, size_t max_bytes);
void xchg_partials_free(struct xchg_partials *p);
DEFINE_CLEANUP(struct xchg_partials, xchg_partials_free)

/* False: a sum overflows or the groups exceed max_bytes, and p can only be freed. */
bool xchg_partials_add(struct xchg_partials *p, const struct xchg_block *b);

size_t xchg_partials_rows(const struct xchg_partials *p);
/* A column of the result from row `first` on, a multiple of 8. Any thread may read it. */
struct xchg_vector xchg_partials_column(const struct xchg_partials *p, size_t column, size_t first);

#endif
