#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <errno.h>
#include <string.h>

#include <bzlib.h>
#include <cmocka.h>
#include <lz4frame.h>
#include <zlib.h>
#include <zstd.h>

#include "lib/base/buf.h"
#include "lib/base/mem.h"
#include "lib/data/unpack.h"

/* As much as comes out in one piece, so that a member may end with it. */
enum { TEXT = 128 * 1024, ROOM = 2 * TEXT };

static char text[TEXT + 1];

static int setup(void **state)
{
	(void)state;
	for (size_t i = 0; i < TEXT; i++)
		text[i] = (char)('a' + (i * i / 7 + i / 1000) % 26);
	return 0;
}

static size_t zlib_pack(int bits, char *out, size_t n)
{
	z_stream z = { .next_in = (Bytef *)text,
		       .avail_in = (uInt)n,
		       .next_out = (Bytef *)out,
		       .avail_out = ROOM };
	assert_int_equal(deflateInit2(&z, 6, Z_DEFLATED, bits, 8, Z_DEFAULT_STRATEGY), Z_OK);
	assert_int_equal(deflate(&z, Z_FINISH), Z_STREAM_END);
	assert_int_equal(deflateEnd(&z), Z_OK);
	return ROOM - z.avail_out;
}

static size_t pack(enum data_unpack kind, char *out, size_t n)
{
	unsigned len = ROOM;
	switch (kind) {
	case DATA_GZIP:
		return zlib_pack(MAX_WBITS + 16, out, n);
	case DATA_DEFLATE:
		return zlib_pack(MAX_WBITS, out, n);
	case DATA_ZSTD:
		return ZSTD_compress(out, ROOM, text, n, 3);
	case DATA_LZ4:
		return LZ4F_compressFrame(out, ROOM, text, n, NULL);
	default:
		assert_int_equal(BZ2_bzBuffToBuffCompress(out, &len, text, (unsigned)n, 9, 0, 0),
		                 BZ_OK);
		return len;
	}
}

static int take(void *arg, const char *data, size_t len, struct err *err)
{
	return buf_add(arg, data, len) == 0 ? 0 : err_set(err, -EIO, "no room");
}

/* What comes out of these bytes, given in pieces; the return code. */
static int unpack(enum data_unpack kind, const char *bytes, size_t len, int64_t max,
                  struct buf *out)
{
	struct err err = ERR_INIT;
	size_t piece = len % 3 ? len / 3 + 1 : 50000;
	_cleanup_(data_unpack_freep) struct data_unpacker *u =
		data_unpack_new(kind, max, take, out);
	int rc = 0;
	buf_reset(out);
	for (size_t at = 0; rc == 0 && at < len; at += piece)
		rc = data_unpack_add(u, bytes + at, len - at < piece ? len - at : piece, &err);
	return rc == 0 ? data_unpack_end(u, &err) : rc;
}

static void each_kind_comes_out_as_it_was(void **state)
{
	static const size_t sizes[] = { 0, 1, 1000, TEXT - 1, TEXT };
	(void)state;
	_cleanup_buf_ struct buf out = BUF_INIT((size_t)4 * TEXT);
	autofree char *packed = xmalloc((size_t)2 * ROOM);
	for (int kind = DATA_GZIP; kind <= DATA_BZIP2; kind++) {
		for (size_t i = 0; i < ARRAY_LEN(sizes); i++) {
			size_t n = pack((enum data_unpack)kind, packed, sizes[i]);
			assert_int_equal(unpack((enum data_unpack)kind, packed, n, TEXT, &out), 0);
			assert_int_equal(out.len, sizes[i]);
			assert_memory_equal(buf_cstr(&out), text, sizes[i]);
			/* As `cat a.gz b.gz` makes it. */
			n += pack((enum data_unpack)kind, packed + n, 10);
			assert_int_equal(unpack((enum data_unpack)kind, packed, n, ROOM, &out), 0);
			assert_int_equal(out.len, sizes[i] + 10);
			assert_memory_equal(buf_cstr(&out) + sizes[i], text, 10);
		}
	}
}

static void what_is_not_whole_or_too_large_is_refused(void **state)
{
	(void)state;
	_cleanup_buf_ struct buf out = BUF_INIT((size_t)4 * TEXT);
	autofree char *packed = xmalloc((size_t)2 * ROOM);
	for (int i = DATA_GZIP; i <= DATA_BZIP2; i++) {
		enum data_unpack kind = (enum data_unpack)i;
		size_t n = pack(kind, packed, TEXT);
		assert_int_equal(unpack(kind, packed, n - 1, TEXT, &out), -EBADMSG);
		assert_int_equal(unpack(kind, packed, n / 2, TEXT, &out), -EBADMSG);
		assert_int_equal(unpack(kind, text, 1000, TEXT, &out), -EBADMSG);
		assert_int_equal(unpack(kind, packed, 0, TEXT, &out), -EBADMSG);
		assert_int_equal(unpack(kind, packed, n, TEXT - 1, &out), -E2BIG);
	}
}

static void a_block_may_have_several_members(void **state)
{
	(void)state;
	autofree char *packed = xmalloc((size_t)4 * TEXT), *plain = xmalloc((size_t)2 * TEXT);
	for (int i = DATA_GZIP; i <= DATA_ZSTD; i++) {
		const enum data_unpack kind = (enum data_unpack)i;
		const size_t one = pack(kind, packed, TEXT), both = (size_t)2 * TEXT;
		const struct str block = { packed, 2 * one }, cut = { packed, 2 * one - 1 };
		_cleanup_buf_ struct buf out = BUF_INIT(SIZE_MAX / 4);
		memcpy(packed + one, packed, one);
		assert_true(data_unpack_block(kind, block, both, &out));
		assert_true(data_unpack_exactly(kind, block, plain, both));
		assert_int_equal(out.len, both);
		assert_memory_equal(out.p + TEXT, text, TEXT);
		assert_memory_equal(out.p, plain, both);
		assert_true(data_unpack_exactly(kind, block, NULL, both));
		assert_false(data_unpack_block(kind, block, both - 1, &out));
		assert_false(data_unpack_block(kind, cut, both, &out));
		assert_false(data_unpack_exactly(kind, cut, plain, both));
		assert_false(data_unpack_exactly(kind, block, plain, both - 1));
		assert_false(data_unpack_exactly(kind, block, NULL, both + 1));
	}
}

static void names_are_starrocks_and_those_of_files(void **state)
{
	enum data_unpack kind = DATA_BZIP2;
	(void)state;
	assert_true(data_unpack_kind_of("GZIP", &kind));
	assert_int_equal(kind, DATA_GZIP);
	assert_true(data_unpack_kind_of("lz4_frame", &kind));
	assert_int_equal(kind, DATA_LZ4);
	assert_true(data_unpack_kind_of("bz2", &kind));
	assert_int_equal(kind, DATA_BZIP2);
	assert_false(data_unpack_kind_of("rar", &kind));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(each_kind_comes_out_as_it_was),
		cmocka_unit_test(what_is_not_whole_or_too_large_is_refused),
		cmocka_unit_test(a_block_may_have_several_members),
		cmocka_unit_test(names_are_starrocks_and_those_of_files),
	};
	return cmocka_run_group_tests(tests, setup, NULL);
}
