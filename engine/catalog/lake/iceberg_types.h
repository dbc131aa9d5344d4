/* Declared columns as Iceberg and its metastores write them. FIELDs (formats/field.h) limit the depth.
 *
 * Thread: plain values. */
#pragma once

#include <jansson.h>

#include "lib/base/err.h"

/* Converts {name, declared, nullable, comment?} to a FIELD without IDs. Fails with -ENOTSUP if Iceberg has no such type. */
int lake_field_of_column(const json_t *column, json_t **ret, struct err *err);
/* Returns the Iceberg schema type of a FIELD. Nested fields get the IDs after *last_id, consecutive within one type. */
json_t *lake_iceberg_type(const json_t *field, int *last_id);
/* Converts FIELDs to the `columns` of a TABLE (metastore.h). */
json_t *lake_hive_columns(const json_t *fields);
