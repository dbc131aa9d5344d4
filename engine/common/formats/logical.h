/* The logical types of Avro, Kafka Connect and Debezium. Thread-safe. */
#ifndef ROOST_ENGINE_FORMATS_LOGICAL_H
#define ROOST_ENGINE_FORMATS_LOGICAL_H

#include <jansson.h>

#include "lib/base/buf.h"

/* A record of the scale and the unscaled bytes. */
#define LOGICAL_VARIABLE_DECIMAL "io.debezium.data.VariableScaleDecimal"
/* An instant as a string in ISO 8601. */
#define LOGICAL_ZONED "io.debezium.time.ZonedTimestamp"
/* A string that holds a JSON value. */
#define LOGICAL_JSON "io.debezium.data.Json"

/* The date, time or timestamp type of this name, or NULL. */
const struct logical_time *logical_time_named(const char *name);
/* Appends a value of typed.h. */
void logical_add_time(struct buf *out, const struct logical_time *type, int64_t value);

/* TYPES: {path in lower case, such as "a.b" or "a[].b": BOOLEAN, BIGINT, DOUBLE, DECIMAL(p,s), DATE, TIMESTAMP, BLOB, or VARCHAR for any
 * other}. The FE binds the expressions of a load with it. */
const char *logical_time_type(const struct logical_time *type);
/* Adds a field, and reconciles its type with that of another schema. */
void logical_note_type(json_t *types, const char *path, const char *type);
/* precision: 0 if unknown. */
void logical_note_decimal(json_t *types, const char *path, int64_t precision, int64_t scale);
const char *logical_type_at(const json_t *types, const char *path); /* or NULL */
void logical_merge_types(json_t *types, json_t *more);

#endif
