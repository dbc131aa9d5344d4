/* Numbers, format strings and URIs as Trino reads and prints them, which is mostly as Java does.
 *
 * Thread: plain functions. False: Trino rejects the text. */
#ifndef ROOST_ENGINE_TYPES_JAVA_TEXT_H
#define ROOST_ENGINE_TYPES_JAVA_TEXT_H

#include "lib/base/buf.h"

/* Returns true if a cast accepts the text: a sign and digits, without spaces. Unless `whole` is set, a point and an exponent are allowed
 * too. */
bool types_java_is_number(struct str text, bool whole);
/* Parses a DOUBLE. The text may also have spaces or the suffix d or f, or be NaN or Infinity. */
bool types_java_double_of(struct str text, double *ret);
bool types_java_boolean_of(struct str text, bool *ret);
/* Appends the value as a cast to VARCHAR writes it, such as 1.0E2. `single` is true for a REAL. */
void types_java_double_text(double value, bool single, struct buf *out);

/* The letter that precedes the text of an argument of format(). */
enum types_java_tag {
	TYPES_JAVA_STRING = 's',
	TYPES_JAVA_BOOLEAN = 'b',
	TYPES_JAVA_INTEGER = 'i',
	TYPES_JAVA_DECIMAL = 'c',
	TYPES_JAVA_DOUBLE = 'r',
	TYPES_JAVA_TIME = 't', /* a date or a timestamp */
};
/* Formats like java.util.Formatter (java_format.c). A NULL argument is passed as an empty string. Returns false if a specifier is
 * unknown or has no argument of its type. */
bool types_java_format(struct str format, const struct str *arguments, size_t n, struct buf *out);

/* The parts of a java.net.URI, still encoded (java_uri.c). A missing part has a NULL pointer. */
struct types_java_uri {
	struct str scheme, host, port, path, query, fragment;
};
bool types_java_uri_of(struct str text, struct types_java_uri *ret);
/* Decodes percent escapes, and with `form` also + as a space. The result may be invalid UTF-8. */
bool types_java_uri_decode(struct str text, bool form, struct buf *out);
void types_java_uri_encode(struct str text, struct buf *out);

#endif
