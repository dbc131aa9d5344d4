/* The case of names in external catalogs. Thread: safe. */
#ifndef ROOST_ENGINE_META_EXTERNAL_CASE_H
#define ROOST_ENGINE_META_EXTERNAL_CASE_H

#include <stdbool.h>

#include <jansson.h>

/* Returns whether the catalog's metastore ignores the case of names, as Glue and the Hive metastore do. The definition may be NULL. */
bool meta_catalog_ignores_case(const json_t *definition);
/* Returns the malloc'd name of a database or table as the catalog's metastore stores it. */
char *meta_catalog_fold(const json_t *definition, const char *name);

#endif
