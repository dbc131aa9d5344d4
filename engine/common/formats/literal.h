/* JSON values and the array, map and struct literals of CSV fields, as views into their text, so that numbers keep their digits.
 * Thread-safe. */
#ifndef ROOST_ENGINE_FORMATS_LITERAL_H
#define ROOST_ENGINE_FORMATS_LITERAL_H

#include "lib/base/buf.h"

/* Validates the JSON value at the start of *rest and cuts it off. NaN, Infinity and trailing commas are accepted.
 * On failure *rest begins at the error. */
bool literal_json(struct str *rest, struct str *ret);
/* Skips white space, then c if it comes next. */
bool literal_accept(struct str *rest, char c);

/* The text between the outer brackets, such as "[]"; false if it has none. */
bool literal_open(struct str text, const char brackets[2], struct str *ret);
/* Cuts the next item, or with key the next member, off such a text. Besides JSON this reads single quotes, bare words and key=value.
 * False at the end, where rest->len is 0 unless the text is malformed. */
bool literal_next(struct str *rest, struct str *key, struct str *value);

bool literal_is_quoted(struct str value);
/* A string without its quotes and escapes, a container without white space, or p == NULL for null. May point into scratch. */
struct str literal_text(struct str value, struct buf *scratch);

#endif
