/* Arrays, maps and structs as text: the form in which tasks exchange them and clients see them (exchange/format.h).
 *
 * Thread: a tree is read by one thread at a time. Ownership: the caller's, until duck_nested_free(). */
#ifndef ROOST_ENGINE_DUCK_NESTED_H
#define ROOST_ENGINE_DUCK_NESTED_H

#include <duckdb.h>

#include "engine/common/exchange/format.h"

struct duck_nested;
/* What a type is made of; NULL for one that is not nested, or holds what tasks do not exchange. */
struct duck_nested *duck_nested_new(duckdb_logical_type type);
void duck_nested_free(struct duck_nested *n);
/* "INTEGER[]", "STRUCT(\"a\" VARCHAR)". */
void duck_nested_name(const struct duck_nested *n, struct buf *out);
/* The value in a row that is not NULL. */
void duck_nested_text(const struct duck_nested *n, duckdb_vector v, idx_t row, struct buf *out);

#include "lib/base/mem.h"
DEFINE_CLEANUP(struct duck_nested, duck_nested_free)

#endif
