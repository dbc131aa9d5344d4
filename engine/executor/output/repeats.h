/* Finds out whether rows repeat a key, while they are written. Most loads repeat none, and for a small one, planning the statement that
 * merges equal keys costs more than the rest of its work.
 *
 * Thread: several may add rows at once. Limits: a collision of hashes or a million rows count as a repetition. */
#ifndef ROOST_ENGINE_EXECUTOR_OUTPUT_REPEATS_H
#define ROOST_ENGINE_EXECUTOR_OUTPUT_REPEATS_H

#include <jansson.h>

#include "engine/executor/types/types.h"
#include "lib/base/mem.h"

struct duck_repeats;
/* keys: names of `columns`, which is borrowed. Returns NULL unless equal values of each key have equal bytes. */
struct duck_repeats *duck_repeats_new(const struct duck_columns *columns, const json_t *keys);
void duck_repeats_free(struct duck_repeats *r);
DEFINE_CLEANUP(struct duck_repeats, duck_repeats_free)

/* rows: a flat vector of structs that begin with the columns. */
void duck_repeats_add(struct duck_repeats *r, duckdb_vector rows, size_t n);
/* After the last rows. */
bool duck_repeats_found(struct duck_repeats *r);

#endif
