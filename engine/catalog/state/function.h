/* SQL user-defined functions, which are definitions (external.h) with
 * is: {name, db_id (0: global), parameters: [{name, type, declared}…], body, mode}. Thread: safe. */
#ifndef ROOST_ENGINE_CATALOG_STATE_FUNCTION_H
#define ROOST_ENGINE_CATALOG_STATE_FUNCTION_H

#include "engine/catalog/state/external.h"

#define META_FUNCTION "function"

/* The definition's name, malloc'd. */
char *meta_function_key(int64_t db, const char *name, size_t parameters);
/* The db_id: 0 for NULL, and -1 for an unknown database. Takes the read lock. */
int64_t meta_function_scope(struct meta *m, const char *db);

#endif
