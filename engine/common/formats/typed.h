/* The values of Avro and Debezium messages, as a worker passes them to its executor.
 *
 * A value is its kind in one byte, the size of its content in four, and the content. An array contains values, and a record pairs of a
 * string and a value. The encoding is never stored or sent to another node. Values are views; one with p == NULL is NULL. Thread-safe. */
#ifndef ROOST_ENGINE_FORMATS_TYPED_H
#define ROOST_ENGINE_FORMATS_TYPED_H

#include "lib/base/buf.h"

enum typed_kind {
	TYPED_NULL,
	TYPED_BOOLEAN, /* one byte */
	TYPED_INTEGER,
	TYPED_REAL, /* a float or a double */
	TYPED_DECIMAL,
	TYPED_NUMBER, /* its digits, from a message in JSON */
	TYPED_DATE,
	TYPED_TIME,
	TYPED_LOCAL, /* a timestamp without a time zone */
	TYPED_INSTANT,
	TYPED_STRING,
	TYPED_DOCUMENT, /* a string that the source declares as JSON */
	TYPED_BYTES,
	TYPED_ARRAY,
	TYPED_RECORD, /* also a map */
};

/* Writers check out->overflow at the end. */
void typed_add(struct buf *out, enum typed_kind kind, struct str content);
/* An integer, the days of a date, or a time in 1/per_second seconds. */
void typed_add_count(struct buf *out, enum typed_kind kind, int64_t count, int per_second);
/* unscaled: big-endian two's complement. False if it is empty or has more than 64 bytes, or the scale is beyond 1,000. */
bool typed_add_decimal(struct buf *out, struct str unscaled, int64_t scale);
/* The content is what is appended until typed_end(), which takes the result. */
size_t typed_begin(struct buf *out, enum typed_kind kind);
void typed_end(struct buf *out, size_t begun);

enum typed_kind typed_kind(struct str value);
struct str typed_content(struct str value);
/* Cuts the next item off an array's content, or with key the next member off a record's. */
bool typed_next(struct str *rest, struct str *key, struct str *value);
/* NULL if it is absent, or the value is no record. */
struct str typed_member(struct str record, struct str name, bool any_case);
/* What a path of types/json.h selects. With [*] or a slice, that is an array in scratch. */
struct str typed_find(struct str value, struct str path, struct buf *scratch);

struct typed_count {
	int64_t count, per_second;
};
struct typed_count typed_count(struct str value);
/* The unscaled bytes. */
struct str typed_decimal(struct str value, int *ret_scale);
double typed_real(struct str value);
/* An integer or a decimal times 10^scale; false for other values, and unless that is an integer of 128 bits. */
bool typed_scaled(struct str value, int scale, __int128 *ret);
/* A date or timestamp since 1970; false for other values, and unless it is whole microseconds in the years 0 to 9999. */
bool typed_micros(struct str value, int64_t *ret);

/* typed_text.c. What a cast to a string gives: JSON for an array or a record, and p == NULL for NULL. May point into scratch.
 * A date outside the years 0 to 9999 gives a string that no date column accepts. */
struct str typed_text(struct str value, struct buf *scratch);
/* Bytes become a string with \xHH for each one that is not printable ASCII. */
void typed_add_json(struct buf *out, struct str value);
void typed_add_escaped(struct buf *out, struct str bytes);

#endif
