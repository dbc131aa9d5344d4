/* Avro container files and single records (avro.apache.org/docs/1.11.1/specification), read in place.
 *
 * Thread: an open file is read only. Ownership: values point into their file. Limits: AVRO_BYTES_MAX decompressed; no recursive types.
 * A file is validated when it is opened, so reads cannot fail: a value that is absent or of another type is null. */
#ifndef ROOST_ENGINE_FORMATS_AVRO_H
#define ROOST_ENGINE_FORMATS_AVRO_H

#include <jansson.h>

#include "engine/common/formats/bytes.h"
#include "lib/base/mem.h"

enum { AVRO_BYTES_MAX = 512 * 1024 * 1024 };

struct avro;
struct avro_value {
	const struct avro_type *type; /* NULL: null */
	struct str bytes;
};

/* Codecs: null, deflate, snappy, zstandard. -EBADMSG says what is wrong. */
int avro_open(struct str file, struct avro **ret, struct err *err);
void avro_close(struct avro *a);
DEFINE_CLEANUP(struct avro, avro_close)
/* Frees the rows. A value stays valid if it points to a copy of its bytes. */
void avro_drop_rows(struct avro *a);
size_t avro_bytes(const struct avro *a); /* Returns the reader's memory use. */

struct avro_items { /* a file's rows, an array's items, a record's fields */
	const struct avro_type *of;
	struct bytes rest;
	uint64_t left;
};
struct avro_items avro_rows(const struct avro *a);
struct avro_items avro_items(struct avro_value v);
bool avro_next(struct avro_items *all, struct avro_value *ret);
/* Reads the next {key, value} of an array, which is how Iceberg stores maps with integer keys. Any other item has the key -1. */
bool avro_next_pair(struct avro_items *all, int64_t *ret_key, struct avro_value *ret);
/* The fields of a record that have these "field-id"s. */
void avro_fields(struct avro_value record, const int *ids, size_t n, struct avro_value *ret);
int64_t avro_int(struct avro_value v, int64_t absent); /* also of a boolean */
struct str avro_text(struct avro_value v);             /* of string, bytes, fixed; else p is NULL */

/* The schema of single records, such as Kafka messages; NULL if it is invalid or recursive. */
struct avro *avro_open_schema(struct str schema);
/* Appends a record as a value of typed.h. False if it does not match the schema or overflows out. */
bool avro_decode(const struct avro *schema, struct str record, struct buf *out);
/* Adds to TYPES (logical.h) the fields of the record, or of its member of this name. */
void avro_note_types(const struct avro *schema, const char *member, json_t *types);

/* As avro_write() takes values: a record is an object by "field-id", bytes are unchecked strings. */
json_t *avro_json(struct avro_value v);
/* A file of rows, not packed. meta: texts for its head. Of unions ["null", x] alone; no maps, no floating point. */
int avro_write(const json_t *schema, json_t *meta, const json_t *rows, struct buf *out,
               struct err *err);

#endif
