/* Converts DuckDB's vectors to exchange blocks. Strings are copied; other values are borrowed.
 *
 * Thread: a converter is one thread's; the columns are borrowed and only read. A block lives until the next one, and no longer
 * than the vectors. */
#ifndef ROOST_ENGINE_DUCK_CONVERT_H
#define ROOST_ENGINE_DUCK_CONVERT_H

#include "engine/executor/types/types.h"

struct duck_converter;
struct duck_converter *duck_converter_new(const struct duck_columns *columns);
void duck_converter_free(struct duck_converter *c);

/* At most XCHG_BLOCK_ROWS rows: of a chunk, and of a vector of structs whose fields are the columns. */
int duck_convert_chunk(struct duck_converter *c, duckdb_data_chunk chunk, struct xchg_block *ret,
                       struct err *err);
int duck_convert_structs(struct duck_converter *c, duckdb_vector structs, uint32_t rows,
                         struct xchg_block *ret, struct err *err);

DEFINE_CLEANUP(struct duck_converter, duck_converter_free)

#endif
