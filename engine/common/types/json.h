/* JSON values as text: what StarRocks makes of them, and what lies under a path.
 *
 * A value is kept as StarRocks shows it: keys in order, a space behind colons and commas. Paths are "$.a.b[0]", "a.b",
 * "$.\"a key\"[0]" and "$". Thread: plain functions. Limits: JSON_LEVELS of nesting; deeper text is no JSON. */
#ifndef ROOST_ENGINE_TYPES_JSON_H
#define ROOST_ENGINE_TYPES_JSON_H

#include <stdbool.h>
#include <stdint.h>

#include <jansson.h>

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

/* CAST of a value; false: the result is NULL. A number loses its fraction, but a string with one is no integer. */
bool types_json_bigint(struct str value, struct buf *scratch, int64_t *ret);
bool types_json_double(struct str value, struct buf *scratch, double *ret);
/* The text that a cast to a number reads; it may lie in scratch, which must be empty. */
bool types_json_number(struct str value, bool integer, struct buf *scratch, struct str *ret);

/* Turns numbers into strings and back, so that they survive a parser that reads them as doubles. Any value within a quoted
 * document can be unquoted. NaN and the infinities, which JSON lacks, come back as strings. False: too large for out. */
enum { TYPES_JSON_QUOTE_GROWTH = 4 }; /* the largest factor */
bool types_json_quote(struct str text, struct buf *out);
bool types_json_unquote(struct str text, struct buf *out);

/* Appends a path's keys and indexes to an array. False: it is malformed, or has a wildcard, a slice or a key that needs escapes. */
bool types_json_steps(struct str path, json_t *steps);

/* These advance *rest, and accept the same text as types_json_locate(). */
bool types_json_skip(struct str *rest);
bool types_json_enter(struct str *rest); /* an object */
/* 1: *rest starts with the value of *ret_key, which may lie in scratch; 0: the object has ended; -1: malformed. */
int types_json_next_key(struct str *rest, bool first, struct buf *scratch, struct str *ret_key);

#endif
