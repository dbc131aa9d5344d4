#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/mman.h>
#include <unistd.h>

#include <cmocka.h>
#include <zstd.h>

#include "engine/common/parquet/file_priv.h"
#include "engine/common/parquet/kernels.h"
#include "lib/base/fd.h"

struct sample { /* a writable copy of a fuzz seed: 40 rows, in pages of 16 */
	int fd;
	struct buf bytes;
	struct parquet_place place;
};

static struct sample sample_open(const char *name)
{
	autofree char *path = xasprintf("engine/common/parquet/corpus/reader/%s", name);
	struct sample s = { .fd = memfd_create("parquet", MFD_CLOEXEC),
		            .bytes = BUF_INIT(1 << 20) };
	assert_int_equal(fd_read_file(path, &s.bytes, NULL), 0);
	assert_int_equal(fd_write_all(s.fd, s.bytes.p, s.bytes.len, NULL), 0);
	assert_int_equal(parquet_file_open(s.fd, &s.place.file, NULL), 0);
	return s;
}

static void sample_close(struct sample *s)
{
	parquet_file_free(s->place.file);
	buf_free(&s->bytes);
	fd_closep(&s->fd);
}

static int read_rows(struct parquet_reader *r, int fd, int64_t first, uint32_t rows,
                     struct err *err)
{
	_cleanup_(segment_page_freep) struct segment_page *page = NULL;
	struct segment_page_info zone;
	return parquet_reader_page(r, fd, first, rows, &page, &zone, err);
}

static void expect_refusal(const struct sample *s, int64_t at, struct str written,
                           const char *cause)
{
	_cleanup_(parquet_reader_freep) struct parquet_reader *r =
		parquet_reader_new(s->place, NULL);
	struct err err = ERR_INIT;
	assert_int_equal(pwrite(s->fd, written.p, written.len, at), written.len);
	assert_true(read_rows(r, s->fd, 0, 40, &err) < 0);
	if (!strstr(err.msg, cause))
		fail_msg("%s", err.msg);
	assert_int_equal(pwrite(s->fd, s->bytes.p, s->bytes.len, 0), s->bytes.len);
}

static void readers_share_a_page_and_the_dictionary(void **state)
{
	_cleanup_(sample_close) struct sample s = sample_open("codecs");
	_cleanup_(
		parquet_reader_freep) struct parquet_reader *a = parquet_reader_new(s.place, NULL),
							    *b = parquet_reader_new(s.place, NULL);
	(void)state;
	assert_int_equal(read_rows(a, s.fd, 10, 30, NULL), 0);
	assert_int_equal(read_rows(b, -1, 0, 10, NULL), 0);
	assert_int_equal(read_rows(b, -1, 16, 1, NULL), -EBADF); /* a finished page is freed */
}

static void checksums_cover_every_page(void **state)
{
	enum { STORED_BYTES = 3 };
	_cleanup_(sample_close) struct sample s = sample_open("checksums");
	struct bytes in = bytes_of((struct str){ s.bytes.p + 4, s.bytes.len - 4 });
	(void)state;
	for (int page = 0; page < 4; page++) {
		const struct str body =
			bytes_take(&in, (uint64_t)compact_read(&in).number[STORED_BYTES]);
		assert_true(body.len > 0);
		for (size_t i = 0; i < body.len; i++)
			expect_refusal(&s, body.p + i - s.bytes.p,
			               (struct str){ &(char){ (char)(body.p[i] ^ 1) }, 1 },
			               "checksum");
	}
}

static void absurd_sizes_and_invalid_text_are_refused(void **state)
{
	_cleanup_(sample_close) struct sample s = sample_open("fallback");
	(void)state;
	/* Dictionary pages that claim 2^31 - 1 raw bytes, stored bytes and entries. */
	expect_refusal(&s, 4, STR_LIT("\x15\x04\x15\xfe\xff\xff\xff\x0f\x15\x08\x00"), "exceeds");
	expect_refusal(&s, 4, STR_LIT("\x15\x04\x15\x08\x15\xfe\xff\xff\xff\x0f\x00"),
	               "byte 4 is damaged");
	expect_refusal(
		&s, 4,
		STR_LIT("\x15\x04\x15\x08\x15\x08\x4c\x15\xfe\xff\xff\xff\x0f\x15\x00\x00\x00"),
		"byte 4 is damaged");
	expect_refusal(&s, (char *)memmem(s.bytes.p, s.bytes.len, "é", 2) - s.bytes.p,
	               STR_LIT("\xff"), "UTF-8");
}

/* Allocating the false size would abort. */
static void a_large_size_is_verified_first(void **state)
{
	enum { BYTES = 33 << 20 };
	autofree char *zeros = xcalloc(BYTES, 1);
	char packed[4096];
	const struct str in = { packed, ZSTD_compress(packed, sizeof(packed), zeros, BYTES, 1) };
	(void)state;
	autofree char *page = parquet_decompress(PARQUET_ZSTD, in, BYTES);
	assert_non_null(page);
	for (enum parquet_codec codec = PARQUET_RAW; codec <= PARQUET_LZ4_RAW; codec++)
		assert_null(parquet_decompress(codec, in, SIZE_MAX / 4));
}

static void both_kernels_unpack_every_width(void **state)
{
	enum { VALUES = 64 };
	const struct parquet_kernels *both[] = { &parquet_kernels_portable, parquet_kernels() };
	uint64_t packed[VALUES];
	uint32_t got[VALUES];
	(void)state;
	for (int i = 0; i < VALUES; i++)
		packed[i] = segment_hash_int(i + 1);
	for (unsigned i = 0; i < 2 * 33; i++) {
		const unsigned bits = i / 2;
		both[i % 2]->unpack((const uint8_t *)packed, bits, VALUES / 8, got);
		for (size_t at = 0; at < VALUES; at++)
			for (unsigned bit = 0; bit < 32; bit++)
				assert_int_equal(got[at] >> bit & 1,
				                 bit < bits &&
				                         segment_bit(packed, at * bits + bit));
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(readers_share_a_page_and_the_dictionary),
		cmocka_unit_test(checksums_cover_every_page),
		cmocka_unit_test(absurd_sizes_and_invalid_text_are_refused),
		cmocka_unit_test(a_large_size_is_verified_first),
		cmocka_unit_test(both_kernels_unpack_every_width),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
