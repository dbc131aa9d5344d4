#include "engine/common/formats/bytes.h"

#include <errno.h>
#include <limits.h>

#define ZLIB_CONST
#include <lz4.h>
#include <snappy-c.h>
#include <zlib.h>
#include <zstd.h>

enum { STEP = 64 * 1024, GZIP_HEAD = 16 };

__int128 bytes_signed(struct str s, bool big_endian)
{
	unsigned __int128 value = 0;
	for (size_t i = 0; i < s.len; i++) {
		uint8_t byte = (uint8_t)s.p[big_endian ? i : s.len - 1 - i];
		value = (i == 0 && byte & 0x80 ? ~value : value) << 8 | byte;
	}
	return (__int128)value;
}

void bytes_add_big_endian(struct buf *out, __int128 value, size_t n)
{
	while (n--)
		(void)buf_addc(out, (char)(value >> 8 * n));
}

static bool unpack_zlib(struct str block, int window, size_t end, struct buf *out)
{
	z_stream z = { .next_in = (const Bytef *)block.p, .avail_in = (uInt)block.len };
	int rc = inflateInit2(&z, window);
	while (rc == Z_OK && out->len <= end && (z.next_out = (Bytef *)buf_reserve(out, STEP))) {
		z.avail_out = STEP;
		rc = inflate(&z, Z_NO_FLUSH);
		out->len += STEP - z.avail_out;
	}
	(void)inflateEnd(&z);
	return rc == Z_STREAM_END;
}

/* A frame need not tell its size. */
static bool unpack_zstd(struct str block, size_t end, struct buf *out)
{
	ZSTD_DCtx *z = ZSTD_createDCtx();
	ZSTD_inBuffer in = { block.p, block.len, 0 };
	size_t missing = 1;
	for (bool more = z; more && out->len <= end;) {
		ZSTD_outBuffer to = { buf_reserve(out, STEP), STEP, 0 };
		missing = to.dst ? ZSTD_decompressStream(z, &to, &in) : 1;
		out->len += to.pos;
		more = to.dst && !ZSTD_isError(missing) &&
		       (in.pos < in.size || (missing && to.pos == STEP));
	}
	ZSTD_freeDCtx(z);
	return missing == 0;
}

static bool unpack_snappy(struct str block, size_t most, struct buf *out)
{
	size_t n = 0;
	bool fits = snappy_uncompressed_length(block.p, block.len, &n) == SNAPPY_OK && n <= most;
	char *to = fits ? buf_reserve(out, n) : NULL;
	if (!to || snappy_uncompress(block.p, block.len, to, &n) != SNAPPY_OK)
		return false;
	out->len += n;
	return true;
}

static bool unpack_lz4(struct str block, size_t most, struct buf *out)
{
	char *to = most < INT_MAX ? buf_reserve(out, most) : NULL;
	int n = to ? LZ4_decompress_safe(block.p, to, (int)block.len, (int)most) : -1;
	out->len += n > 0 ? (size_t)n : 0;
	return n >= 0;
}

static bool unpack(enum bytes_codec codec, struct str block, size_t most, struct buf *out)
{
	switch (codec) {
	case BYTES_DEFLATE:
		return unpack_zlib(block, -MAX_WBITS, out->len + most, out);
	case BYTES_GZIP:
		return unpack_zlib(block, MAX_WBITS + GZIP_HEAD, out->len + most, out);
	case BYTES_SNAPPY:
		return unpack_snappy(block, most, out);
	case BYTES_ZSTD:
		return unpack_zstd(block, out->len + most, out);
	case BYTES_LZ4:
		return unpack_lz4(block, most, out);
	default:
		return buf_add(out, block.p, block.len) == 0;
	}
}

int bytes_unpack(enum bytes_codec codec, struct str block, size_t most, struct buf *out,
                 struct err *err)
{
	size_t before = out->len;
	bool good =
		block.len < INT_MAX && unpack(codec, block, most, out) && out->len - before <= most;
	if (out->p)
		out->p[out->len] = '\0';
	if (out->overflow)
		return err_set(err, -EBADMSG, "more than %zu bytes when unpacked", out->max);
	return good ? 0 : err_set(err, -EBADMSG, "a packed block is damaged");
}
