/* Streams one XML member of a ZIP archive into a parser (APPNOTE 4.3; without ZIP64 and encryption). */
#include <unistd.h>

#include <zlib.h>

#include "engine/import/workbook.h"

enum {
	END_BYTES = 22,
	TAIL_MAX = END_BYTES + UINT16_MAX,
	ENTRY_BYTES = 46,
	LOCAL_BYTES = 30,
	DIRECTORY_MAX = 16 << 20,
	CHUNK_BYTES = 64 << 10,
};

struct member {
	int64_t at, packed, size;
	unsigned method;
	uint32_t crc;
};

static uint32_t number_at(const char *p, size_t bytes)
{
	uint32_t n = 0;
	while (bytes--)
		n = n << 8 | (uint8_t)p[bytes];
	return n;
}

static int damaged(struct err *err)
{
	return err_set(err, -EBADMSG,
	               "the workbook is damaged or larger than 4 GiB; save the sheet as CSV");
}

static int find(const struct import_input *in, const char *name, struct member *ret,
                struct err *err)
{
	size_t n = (size_t)MIN(in->size, TAIL_MAX);
	autofree char *tail = xmalloc(n + 1);
	if (n < END_BYTES || pread(in->fd, tail, n, in->size - (int64_t)n) != (ssize_t)n)
		return damaged(err);
	size_t end = n - END_BYTES;
	while (end && memcmp(tail + end, "PK\x05\x06", 4) != 0)
		end--;
	size_t bytes = number_at(tail + end + 12, 4);
	if (memcmp(tail + end, "PK\x05\x06", 4) != 0 || bytes > DIRECTORY_MAX)
		return damaged(err);
	autofree char *directory = xmalloc(bytes + 1);
	if (pread(in->fd, directory, bytes, number_at(tail + end + 16, 4)) != (ssize_t)bytes)
		return damaged(err);
	for (size_t at = 0; at + ENTRY_BYTES <= bytes;) {
		const char *e = directory + at;
		const struct str called = { e + ENTRY_BYTES, number_at(e + 28, 2) };
		at += ENTRY_BYTES + called.len + number_at(e + 30, 2) + number_at(e + 32, 2);
		if (at > bytes || !str_caseeqs(called, name))
			continue;
		char local[LOCAL_BYTES];
		int64_t start = number_at(e + 42, 4);
		if (pread(in->fd, local, sizeof(local), start) != LOCAL_BYTES)
			return damaged(err);
		*ret = (struct member){ .at = start + LOCAL_BYTES + number_at(local + 26, 2) +
			                      number_at(local + 28, 2),
			                .packed = number_at(e + 20, 4),
			                .size = number_at(e + 24, 4),
			                .method = number_at(e + 10, 2),
			                .crc = number_at(e + 16, 4) };
		return 0;
	}
	return IMPORT_END;
}

static int stream(const struct import_input *in, struct member m, XML_Parser parser,
                  struct err *err)
{
	_cleanup_(inflateEnd) z_stream z = { 0 };
	autofree uint8_t *raw = xmalloc(CHUNK_BYTES), *plain = xmalloc(CHUNK_BYTES);
	uLong crc = 0;
	if ((m.method && m.method != Z_DEFLATED) || inflateInit2(&z, -MAX_WBITS) != Z_OK)
		return damaged(err);
	while (m.size > 0) {
		if (!z.avail_in && m.packed) {
			ssize_t got = pread(in->fd, raw, (size_t)MIN(m.packed, CHUNK_BYTES), m.at);
			if (got <= 0)
				return damaged(err);
			m.at += got;
			m.packed -= got;
			z.next_in = raw;
			z.avail_in = (uInt)got;
		}
		z.next_out = plain;
		z.avail_out = CHUNK_BYTES;
		int rc = m.method ? inflate(&z, Z_NO_FLUSH) : Z_OK;
		uInt n = m.method ? CHUNK_BYTES - z.avail_out : z.avail_in;
		const uint8_t *text = m.method ? plain : raw;
		z.avail_in = m.method ? z.avail_in : 0;
		m.size -= n;
		if ((rc != Z_OK && (rc != Z_STREAM_END || m.size)) || (!m.method && !n))
			return damaged(err);
		crc = crc32(crc, text, n);
		if (XML_Parse(parser, (const char *)text, (int)n, m.size <= 0) != XML_STATUS_OK)
			return err->code < 0 ? err->code : damaged(err);
	}
	return m.size || crc != m.crc ? damaged(err) : 0;
}

int import_zip_parse(const struct import_input *in, const char *name, int64_t max,
                     XML_Parser parser, struct err *err)
{
	struct member m = { 0 };
	int rc = find(in, name, &m, err);
	if (rc != 0)
		return rc;
	return m.size > max
	               ? err_set(err, -E2BIG, "the workbook is too large; save the sheet as CSV")
	               : stream(in, m, parser, err);
}
