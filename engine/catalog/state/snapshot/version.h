/* Features that need format 12. Thread: safe. */
#ifndef ROOST_ENGINE_CATALOG_STATE_VERSION_H
#define ROOST_ENGINE_CATALOG_STATE_VERSION_H

#include "engine/catalog/state/meta.h"

bool meta_table_needs_12(const struct meta_table *t);
bool meta_column_needs_12(const char *type, const char *default_text);
bool meta_properties_need_12(const json_t *properties);

#endif
