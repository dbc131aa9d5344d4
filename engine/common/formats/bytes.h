/* A bounds-checked reader of untrusted bytes.
 *
 * Thread: plain values. After a failure all reads return zeros, so callers check `bad` once at the end. */
#ifndef ROOST_ENGINE_FORMATS_BYTES_H
#define ROOST_ENGINE_FORMATS_BYTES_H

#include <stdbool.h>
#include <stdint.h>

#include "lib/base/buf.h"
#include "lib/base/err.h"
#include "lib/base/str.h"

struct bytes {
	const uint8_t *p, *end;
	bool bad;
};

static inline struct bytes bytes_of(struct str s)
{
	const uint8_t *p = (const uint8_t *)(s.p ? s.p : "");
	return (struct bytes){ p, p + s.len, false };
}

static inline size_t bytes_left(const struct bytes *b)
{
	return (size_t)(b->end - b->p);
}

static inline uint8_t bytes_fail(struct bytes *b)
{
	b->bad = true;
	b->p = b->end;
	return 0;
}

static inline uint8_t bytes_one(struct bytes *b)
{
	return b->p < b->end ? *b->p++ : bytes_fail(b);
}

static inline struct str bytes_take(struct bytes *b, uint64_t n)
{
	if (n > bytes_left(b))
		n = bytes_fail(b);
	b->p += n;
	return (struct str){ (const char *)b->p - n, n };
}

static inline uint64_t bytes_varint(struct bytes *b)
{
	uint64_t value = 0;
	for (unsigned shift = 0; shift < 64; shift += 7) {
		uint8_t byte = bytes_one(b);
		value |= (uint64_t)(byte & 0x7f) << shift;
		if (!(byte & 0x80))
			return value;
	}
	return bytes_fail(b);
}

static inline int64_t bytes_unzigzag(uint64_t v)
{
	return (int64_t)(v >> 1) ^ -(int64_t)(v & 1);
}

static inline int64_t bytes_zigzag(struct bytes *b)
{
	return bytes_unzigzag(bytes_varint(b));
}

/* Two's complement of at most 16 bytes. */
__int128 bytes_signed(struct str s, bool big_endian);
void bytes_add_big_endian(struct buf *out, __int128 value, size_t n);

enum bytes_codec {
	BYTES_PLAIN,
	BYTES_DEFLATE /* raw */,
	BYTES_SNAPPY,
	BYTES_ZSTD,
	BYTES_LZ4 /* a block */,
	BYTES_GZIP
};
/* Appends one block, unpacked: at most `most` bytes. -EBADMSG: damaged, or larger. */
int bytes_unpack(enum bytes_codec codec, struct str block, size_t most, struct buf *out,
                 struct err *err);

#endif
