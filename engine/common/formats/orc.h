/* ORC files (orc.apache.org/specification/ORCv1), value by value.
 *
 * Thread: one owner. Ownership: the file's bytes are borrowed; a text lives until the next stripe.
 * Limits: ORC_STREAM_MAX bytes of one column's stream in a stripe. Refused by name: LZO, encryption, the unreleased
 * version 2, and the values of a union. Timestamps of a field with a `zone` count from that zone's start of 2015, as if it were UTC's. Errors: -EBADMSG. */
#ifndef ROOST_ENGINE_FORMATS_ORC_H
#define ROOST_ENGINE_FORMATS_ORC_H

#include <jansson.h>

#include "engine/common/formats/bytes.h"
#include "lib/base/mem.h"

enum { ORC_STREAM_MAX = 1 << 30, ORC_END = 1 };

enum orc_kind {
	ORC_BOOLEAN,
	ORC_BYTE,
	ORC_SHORT,
	ORC_INT,
	ORC_LONG,
	ORC_FLOAT,
	ORC_DOUBLE,
	ORC_STRING,
	ORC_BINARY,
	ORC_TIMESTAMP,
	ORC_LIST,
	ORC_MAP,
	ORC_STRUCT,
	ORC_UNION,
	ORC_DECIMAL,
	ORC_DATE,
	ORC_VARCHAR,
	ORC_CHAR,
	ORC_INSTANT,
	ORC_KINDS
};

struct orc_column {
	enum orc_kind kind;
	char *name;
	uint8_t precision, scale;
	struct orc_column **kids;
	size_t n_kids;
	struct orc_reader *reader; /* the room's own */
};

struct orc;
int orc_open(struct str file, struct orc **ret, struct err *err);
void orc_close(struct orc *o);
DEFINE_CLEANUP(struct orc, orc_close)
const struct orc_column *orc_root(const struct orc *o);
json_t *orc_fields(const struct orc *o); /* field.h's; borrowed */
uint64_t orc_rows(const struct orc *o);
/* 0 or ORC_END. */
int orc_next_stripe(struct orc *o, uint64_t *ret_rows, struct err *err);

struct orc_value {
	__int128
		number; /* days, microseconds, a decimal at its column's scale; how many items of a list or map follow in its kids */
	struct str bytes; /* of texts and floating-point numbers */
	bool null;        /* then its kids have nothing for it */
};
int orc_next(struct orc *o, const struct orc_column *c, struct orc_value *ret, struct err *err);

#endif
