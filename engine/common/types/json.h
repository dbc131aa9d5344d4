/* JSON values as text: what StarRocks makes of them, and what lies under a path.
 *
 * A value is kept as StarRocks shows it: keys in order, a space behind colons and commas. Paths are "$.a.b[0]", "a.b",
 * "$.\"a key\"[0]" and "$". Thread: plain functions. Limits: JSON_LEVELS of nesting; deeper text is no JSON. */
#ifndef ROOST_ENGINE_TYPES_JSON_H
#define ROOST_ENGINE_TYPES_JSON_H

#include <stdbool.h>
#include <stdint.h>

#include "lib/base/buf.h"
#include "lib/base/str.h"

enum { TYPES_JSON_LEVELS = 200 };

/* False: no JSON, or too large for out. */
bool types_json_normal(struct str text, struct buf *out);
/* parse_json(): text that begins like neither an object nor an array nor a string is a string where it is no JSON. */
bool types_json_parse(struct str text, struct buf *out);
/* The value as it stands in text; false: none, or a null. */
bool types_json_find(struct str text, struct str path, struct str *ret);
/* Also finds a JSON null. */
bool types_json_locate(struct str text, struct str path, struct str *ret);
/* A path with [*]: an array of what the rest finds in each item. False: it has none, or no array is there. */
bool types_json_find_each(struct str text, struct str path, struct buf *out);
/* A string without its quotes, anything else as types_json_normal() writes it. */
bool types_json_text(struct str value, struct buf *out);
/* Members of an object, items of an array, 1 of anything else. */
int64_t types_json_length(struct str value);
/* An array of an object's keys; false: no object. */
bool types_json_keys(struct str value, struct buf *out);

#endif
