/* The stored form of BITMAP, HLL and PERCENTILE columns: binary from feature level 13 on, else an array. Thread: any. */
#ifndef ROOST_ENGINE_SQL_DDL_SKETCH_COLUMN_H
#define ROOST_ENGINE_SQL_DDL_SKETCH_COLUMN_H

#include "engine/catalog/state/meta.h"

/* Sets the type of a new column, which is as sql_column_json() writes it. */
int sql_sketch_column_add(struct meta *m, json_t *column, struct err *err);
/* A binary sketch that changes its type is converted from its array form: old, a shallow copy, then gets that type. */
int sql_sketch_column_modify(struct meta_column *old, json_t *step, int level, struct err *err);

#endif
