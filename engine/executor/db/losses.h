/* Counts the values that a write changes (engine/parser/ast/assign.h). Thread-safe.
 *
 * roost_count_loss(label, condition) counts the rows with the condition under a constant label, for its connection, and is never true.
 * roost_is_rounded(text, scale) returns whether a number has further decimal places. */
#ifndef ROOST_ENGINE_EXECUTOR_DB_LOSSES_H
#define ROOST_ENGINE_EXECUTOR_DB_LOSSES_H

#include <duckdb.h>
#include <jansson.h>

duckdb_state duck_losses_register(duckdb_connection con);
/* Removes and returns the connection's {label: count}, or NULL. con may be NULL. */
json_t *duck_losses_take(duckdb_connection con);

#endif
