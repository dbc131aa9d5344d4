/* Columns' defaults as expression trees, which are not yet bound. Thread: any. */
#ifndef ROOST_ENGINE_SQL_DML_DEFAULTS_H
#define ROOST_ENGINE_SQL_DML_DEFAULTS_H

#include "engine/catalog/state/meta.h"

/* The tree of an expression that Roost has written. */
int sql_own_expression(const char *text, json_t **ret, struct err *err);
/* CAST(value AS the column's type); value is stolen. */
int sql_cast_to_column(json_t *value, const struct meta_column *c, json_t **ret, struct err *err);
/* Error 1364 for a column that has no default and takes no NULL, and for an AUTO_INCREMENT column. */
int sql_default_value(const struct meta_column *c, json_t **ret, struct err *err);

#endif
