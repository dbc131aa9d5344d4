/* The sort key of a table: its ORDER BY, or else its declared key. meta_table.sort_key holds it, and every writer gets it from there.
 *
 * Thread: pure; call it under the catalog's read lock. */
#ifndef ROOST_ENGINE_CATALOG_STATE_SORT_KEY_H
#define ROOST_ENGINE_CATALOG_STATE_SORT_KEY_H

#include "engine/catalog/state/meta.h"

/* The property of a Duplicate Key table whose key columns were not declared, but chosen. They are no sort key. */
#define META_DEFAULT_KEY "roost.default_key"

/* A new list, from the definition. */
json_t *meta_sort_key_of(const struct meta_table *t);
/* The `order` of files that are sorted by the table's sort key; 0: it has none. It survives renaming and widening. */
uint32_t meta_sort_order(const struct meta_table *t);
/* The order of the table's files that record none; 0: not known. */
uint32_t meta_sort_order_before_16(const struct meta_table *t);

#endif
