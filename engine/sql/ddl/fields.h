/* ALTER TABLE … MODIFY COLUMN … ADD FIELD and DROP FIELD: the column with its new type. Older rows are cast to it, which takes
 * fields by name: a new one is NULL there.
 *
 * Thread: under meta's lock. */
#ifndef ROOST_ENGINE_SQL_FIELDS_H
#define ROOST_ENGINE_SQL_FIELDS_H

#include "engine/catalog/state/meta.h"

/* step: {column: {name}, field: {path: [name, or null for an array's items…], type?, declared?, first?, after?}} gets its column whole. */
int sql_field_step(const struct meta_table *t, json_t *step, struct err *err);

#endif
