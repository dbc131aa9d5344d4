/* Reads a condition that planner/rel wrote as a predicate, which spares DuckDB parsing, binding and offering it.
 *
 * Only that exact spelling is read: comparisons, BETWEEN, IN and IS NULL of a column and constants of its own type, under AND
 * and OR. Thread: any. */
#ifndef ROOST_ENGINE_SCAN_CONDITION_H
#define ROOST_ENGINE_SCAN_CONDITION_H

#include "engine/executor/scan/source.h"

/* aliases: "c4, c7" names the source's first columns. Adds a filter that passes exactly the rows for which the condition is true,
 * or returns false and leaves the source unchanged. */
bool scan_add_condition(struct scan_source *s, struct str aliases, struct str condition);
size_t scan_alias_position(struct str aliases, struct str name); /* SIZE_MAX: none */

#endif
