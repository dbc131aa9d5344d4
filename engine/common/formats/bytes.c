#include "engine/common/formats/bytes.h"

#include <errno.h>
#include <limits.h>

#include <lz4.h>
#include <snappy-c.h>

#include "lib/data/unpack.h"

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
		return data_unpack_block(DATA_RAW_DEFLATE, block, most, out);
	case BYTES_GZIP:
		return data_unpack_block(DATA_GZIP, block, most, out);
	case BYTES_SNAPPY:
		return unpack_snappy(block, most, out);
	case BYTES_ZSTD:
		return data_unpack_block(DATA_ZSTD, block, most, out);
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
