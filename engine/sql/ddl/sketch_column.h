/* The stored form of BITMAP, HLL and PERCENTILE columns: binary, or an array if it has a default or was created before format 13. Thread: any. */
#ifndef ROOST_ENGINE_SQL_DDL_SKETCH_COLUMN_H
#define ROOST_ENGINE_SQL_DDL_SKETCH_COLUMN_H

#include "engine/catalog/state/meta.h"

/* Sets the type of a new column, which is as sql_column_json() writes it. */
int sql_sketch_column_add(json_t *column, struct err *err);
/* A binary sketch that changes its type is converted from its array form: old, a shallow copy, then gets that type. */
int sql_sketch_column_modify(struct meta_column *old, json_t *step, struct err *err);

#endif
