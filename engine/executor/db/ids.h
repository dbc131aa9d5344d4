/* The values that a task writes into an AUTO_INCREMENT column, so that the catalog does not generate them.
 *
 * Thread: safe. */
#ifndef ROOST_ENGINE_EXECUTOR_DB_IDS_H
#define ROOST_ENGINE_EXECUTOR_DB_IDS_H

#include <duckdb.h>
#include <jansson.h>

#include "lib/base/buf.h"

duckdb_state duck_ids_register(duckdb_connection con);
/* Appends `value`, noted for the task if the column (rpc.h's) is such a one. */
void duck_ids_watch(const void *task, const json_t *column, const char *value, struct buf *sql);
/* Ends the task's watch, and sets "id_ranges" and "max_id" in the reply if there was a positive value. */
void duck_ids_finish(const void *task, json_t *reply);

#endif
