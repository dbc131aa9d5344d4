/* Numbers, format strings and URIs as Trino reads and prints them, which is mostly as Java does.
 *
 * Thread: plain functions. False: Trino rejects the text. */
#ifndef ROOST_ENGINE_TYPES_JAVA_TEXT_H
#define ROOST_ENGINE_TYPES_JAVA_TEXT_H

#include "lib/base/buf.h"

/* Whether a cast accepts the text: a sign and digits, without spaces; unless `whole`, also a point and an exponent. */
bool types_java_is_number(struct str text, bool whole);
/* Also accepts spaces, the suffixes d and f, NaN and Infinity. */
bool types_java_double_of(struct str text, double *ret);
bool types_java_boolean_of(struct str text, bool *ret);
/* A cast to VARCHAR, such as 1.0E2. single: the value is a REAL. */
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
/* java_format.c: java.util.Formatter. A NULL argument is empty. False: a specifier is unknown, or has no argument of its type. */
bool types_java_format(struct str format, const struct str *arguments, size_t n, struct buf *out);

/* java_uri.c: the parts of java.net.URI, still encoded. p is NULL for those that it lacks. */
struct types_java_uri {
	struct str scheme, host, port, path, query, fragment;
};
bool types_java_uri_of(struct str text, struct types_java_uri *ret);
/* The result may be invalid UTF-8. form: + is a space. */
bool types_java_uri_decode(struct str text, bool form, struct buf *out);
void types_java_uri_encode(struct str text, struct buf *out);

#endif
