/* The outcome of alter_table, for the FE to validate before it submits the command. Thread: plain values. */
#ifndef ROOST_ENGINE_CATALOG_STATE_ALTER_H
#define ROOST_ENGINE_CATALOG_STATE_ALTER_H

#include "engine/catalog/state/meta.h"

/* The definition that t would have, without rows; or the command's error. */
int meta_alter_preview(const struct meta_table *t, const json_t *payload, struct meta_table **ret,
                       struct err *err);
/* Whether the column, or any of the table, has a generated expression that files of this schema do not store. */
bool meta_column_generated_since(const struct meta_column *c, int64_t schema);
bool meta_table_generated_since(const struct meta_table *t, int64_t schema);

#endif
