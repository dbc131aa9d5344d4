/* Reads Thrift's compact protocol (thrift-compact-protocol.md of Apache Thrift), in which Parquet stores its metadata.
 *
 * Thread: plain values. Errors: malformed input sets in->bad. */
#ifndef ROOST_ENGINE_FORMATS_COMPACT_H
#define ROOST_ENGINE_FORMATS_COMPACT_H

#include "engine/common/formats/bytes.h"

enum {
	COMPACT_TRUE = 1,
	COMPACT_FALSE,
	COMPACT_BYTE,
	COMPACT_I16,
	COMPACT_I32,
	COMPACT_I64,
	COMPACT_DOUBLE,
	COMPACT_BINARY,
	COMPACT_LIST,
	COMPACT_SET,
	COMPACT_MAP,
	COMPACT_STRUCT,
	COMPACT_UUID
};

struct str compact_text(struct bytes *in);
/* False at the end of the struct. *id: that of the previous field, 0 at first. */
bool compact_field(struct bytes *in, int64_t *id, int *type);
/* The number of elements, which is at most that of the remaining bytes. */
uint64_t compact_list(struct bytes *in, int *type);
void compact_skip(struct bytes *in, int type); /* the value of a field */

enum { COMPACT_FIELDS = 16 };
/* A struct's fields by ID; later ones are skipped. */
struct compact_struct {
	int64_t number[COMPACT_FIELDS]; /* integers and Booleans; -1: absent */
	/* The contents of a string, or the encoding of a list or struct; p is NULL if absent. */
	struct str bytes[COMPACT_FIELDS];
};
struct compact_struct compact_read(struct bytes *in);
/* Of a field that compact_read() returned. An absent struct has no fields. */
struct compact_struct compact_parse(struct str encoded);

#endif
