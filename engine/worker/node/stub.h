/* What a worker remembers about an object, beside its pinned stub in the data cache. It spares a warm task all file I/O.
 *
 * Thread: safe. */
#ifndef ROOST_ENGINE_WORKER_NODE_STUB_H
#define ROOST_ENGINE_WORKER_NODE_STUB_H

#include <jansson.h>

#include "engine/worker/store/cache.h"

/* The footer's columns: a new reference, or NULL. */
json_t *node_stub_fields(struct store_cached *stub);
void node_stub_set_fields(struct store_cached *stub, json_t *fields);

/* A read may be served by another task than its own, so each task that fails looks for the cause here. */
void node_stub_set_failure(struct store_cached *stub, const struct err *err);
bool node_stub_failed_since(struct store_cached *stub, int64_t mono_ms, struct err *ret);

/* The malloc'd start of the file names of a column's pieces; stub_file: the stub's name. */
char *node_stub_column_prefix(const char *stub_file, const char *column);
/* Counts as the query's use of the column's pieces. Returns whether it has any. */
bool node_stub_use_column(struct store_cache *cache, struct store_cached *stub, const char *column,
                          const char *query);
/* Whether other nodes lacked the column too. Columns may share the mark. */
bool node_stub_is_cold(struct store_cached *stub, const char *column);
void node_stub_set_cold(struct store_cached *stub, const char *column);

#endif
