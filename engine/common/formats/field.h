/* Columns of external tables and of their files, as trees.
 *
 * FIELD: {name, type (DuckDB's, as queries see it), id? (Iceberg's), kind:"struct"|"list"|"map"?, fields:[FIELD…]? (a list has one,
 *   a map two), stored? (the type in files, where it is another: TIMESTAMPTZ, UUID, TIME), names:[…]? (in files without ids),
 *   at? (its place in a Hive table), partition:true? (Hive's: in no file), required?, doc?, unwritable?}
 *   of a table also: positional? (matched by `at`), length? and padded? (VARCHAR(n), CHAR(n)), nanos?, default? (Iceberg's
 *   initial-default), unsupported? (its declared type; reading it fails)
 *   of a file also: instant? (in UTC), zone? (of ORC's writer), julian?, nanos?, int96?, unordered? and uncounted? (its bounds or
 *   NULL counts cannot be trusted), untyped? (always NULL; the type is a placeholder), empty? (only NULLs, and the type is a guess),
 *   wide? (the scale of a decimal of over 38 digits, which DuckDB would round and the scan returns as its bytes),
 *   masked? (a false NULL count makes DuckDB return NULL for its values),
 *   read_as? (in a selection of its columns, where positions are lost: the `at` of the table's field)
 * Thread: plain values. Limits: FIELD_DEPTH_MAX levels. */
#ifndef ROOST_ENGINE_FORMATS_FIELD_H
#define ROOST_ENGINE_FORMATS_FIELD_H

#include <stdbool.h>

#include <jansson.h>

#include "lib/base/buf.h"
#include "lib/base/err.h"
#include "lib/base/str.h"

enum { FIELD_DEPTH_MAX = 14, FIELD_TYPE_MAX = 1 << 20 };

/* NULL: the name is no UTF-8, or fields (stolen) do not suit the kind. */
json_t *field_new(struct str name, const char *stored_type);
json_t *field_new_nested(struct str name, const char *kind, json_t *fields);
/* Of "int", "timestamptz", "array<struct<a:decimal(9, 2)>>": Hive's, Iceberg's and StarRocks' words. -EINVAL names what is unknown. */
int field_parse(struct str name, const char *type, json_t **ret, struct err *err);

/* The same for a column that another program declared: an unknown type gives an `unsupported` field. */
json_t *field_declared(struct str name, const char *type);
void field_mark(json_t *field, const char *flag, bool set);
bool field_has_mark(const json_t *field, const char *flag); /* itself, or a field inside it */

const json_t *field_kids(const json_t *field);
const char *field_stored(const json_t *field);
/* Borrowed, or NULL. */
json_t *field_by_id(const json_t *fields, int64_t id);
json_t *field_by_name(const json_t *fields, const char *name); /* in any case */
/* Which of a file's fields is the table's: by id where both have ids, else by name. */
json_t *field_match(const json_t *of_file, const json_t *wanted);

#endif
