/* Internals of the ORC reader. */
#ifndef ROOST_ENGINE_FORMATS_ORC_PRIV_H
#define ROOST_ENGINE_FORMATS_ORC_PRIV_H

#include "engine/common/formats/orc.h"
#include "lib/base/vec.h"

enum { ORC_PRESENT, ORC_DATA, ORC_LENGTH, ORC_DICTIONARY, ORC_SECONDARY = 5, ORC_STREAMS };
enum { ORC_RUN_MAX = 512, ORC_ZONE_MAX = 64 };

struct orc_stream {
	struct buf unpacked;
	struct bytes in;
	bool v2, is_signed;
	uint64_t run[ORC_RUN_MAX];
	unsigned at, n;
	unsigned byte, bits; /* of booleans */
};
/* in.bad tells of damage. */
uint64_t orc_stream_number(struct orc_stream *s);
uint8_t orc_stream_byte(struct orc_stream *s);
bool orc_stream_bit(struct orc_stream *s);

struct orc_reader { /* of a column in a stripe */
	struct str packed[ORC_STREAMS];
	uint64_t encoding, n_words;
	struct orc_stream *streams; /* from its first value on */
	VEC(struct str) words;
};
void orc_reader_clear(struct orc_reader *r);

struct orc {
	struct str file;
	enum bytes_codec codec;
	uint64_t block, rows;
	struct buf footer;
	struct bytes stripes; /* what is left of the footer */
	VEC(struct orc_column *) columns;
	json_t *fields;
	char zone[ORC_ZONE_MAX],
		first_zone[ORC_ZONE_MAX]; /* of this stripe's writer, and the first's; "": UTC */
	bool julian;
};
int orc_unpack(const struct orc *o, struct str packed, struct buf *out, struct err *err);
int orc_damaged(struct err *err);

#endif
