/* Writes Thrift's compact protocol (compact.h). The fields of a struct come in ascending order, at most 15 apart.
 *
 * Thread: plain values. Errors: the buffer's `overflow`. */
#ifndef ROOST_ENGINE_FORMATS_COMPACT_WRITE_H
#define ROOST_ENGINE_FORMATS_COMPACT_WRITE_H

#include "engine/common/formats/compact.h"

struct compact_out { /* of one struct */
	struct buf *buf;
	int last_id;
};

enum { COMPACT_VARINT_MAX = 10 };

/* Writes a LEB128 varint, as Protocol Buffers has too, and returns its end. */
static inline char *compact_store_varint(char *to, uint64_t value)
{
	for (; value >= 0x80; value >>= 7)
		*to++ = (char)(value | 0x80);
	*to++ = (char)value;
	return to;
}

void compact_add_varint(struct buf *out, uint64_t value);
void compact_add_zigzag(struct buf *out, int64_t value);
void compact_add_text(struct buf *out, struct str text);

void compact_put_bool(struct compact_out *s, int id, bool value);
void compact_put_i32(struct compact_out *s, int id, size_t value);
void compact_put_i64(struct compact_out *s, int id, size_t value);
void compact_put_text(struct compact_out *s, int id, struct str text);
/* The caller adds the n elements. */
void compact_put_list(struct compact_out *s, int id, int type, size_t n);
struct compact_out compact_put_struct(struct compact_out *s, int id);
/* A union whose member is an empty struct. */
void compact_put_choice(struct compact_out *s, int id, int member);
void compact_end(struct compact_out s);

#endif
