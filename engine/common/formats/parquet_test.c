#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>

#include <cmocka.h>

#include "engine/common/formats/parquet.h"
#include "lib/base/fd.h"
#include "lib/base/mem.h"

/* Footers of files that DuckDB and Arrow wrote: columns k, v, g (the first also l, a list), three row groups. */
static void read_footer(const char *name, struct buf *out)
{
	autofree char *path = xasprintf("engine/common/formats/corpus/parquet/%s", name);
	assert_int_equal(fd_read_file(path, out, NULL), 0);
}

static bool covers(const struct parquet_range *r, size_t n, int64_t at)
{
	for (size_t i = 0; i < n; i++)
		if (at >= r[i].at && at < r[i].end)
			return true;
	return false;
}

/* Places of columns' pages as pyarrow reads them from the same files. */
static void columns_lie_where_other_readers_find_them(void **state)
{
	(void)state;
	static const struct {
		const char *file;
		int64_t size;
		const char *columns[2];
		int64_t inside[4], outside[2];
	} cases[] = {
		{ "duck", 405196, { "k" }, { 4, 147000, 280000 }, { 60000, 200000 } },
		{ "duck", 405196, { "V" }, { 30000, 200000, 390000 }, { 100, 15000 } },
		{ "duck",
		  405196,
		  { "g", "k" },
		  { 4, 134000, 394000, 403650 /* a bloom filter */ },
		  { 60000 } },
		{ "duck", 405196, { "l" }, { 135000 }, { 60000 } },
		{ "arrow",
		  286082,
		  { "v" },
		  { 50000, 200000, 284000 /* the page index */ },
		  { 100, 40000 } },
	};
	for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
		_cleanup_buf_ struct buf footer = BUF_INIT(1 << 20);
		autofree struct parquet_range *r = NULL;
		size_t n = 0;
		read_footer(cases[i].file, &footer);
		assert_int_equal(parquet_ranges((struct str){ footer.p, footer.len }, cases[i].size,
		                                cases[i].columns, cases[i].columns[1] ? 2 : 1, &r,
		                                &n, NULL),
		                 0);
		for (size_t k = 0; k < 4 && cases[i].inside[k]; k++)
			if (!covers(r, n, cases[i].inside[k]))
				fail_msg("case %zu: %lld is missing", i,
				         (long long)cases[i].inside[k]);
		for (size_t k = 0; k < 2 && cases[i].outside[k]; k++)
			if (covers(r, n, cases[i].outside[k]))
				fail_msg("case %zu: %lld is not needed", i,
				         (long long)cases[i].outside[k]);
	}
}

static void what_cannot_be_told_is_everything(void **state)
{
	(void)state;
	static const char *const absent[] = { "k", "other" }, *const k[] = { "k" };
	_cleanup_buf_ struct buf footer = BUF_INIT(1 << 20);
	struct parquet_range *r = NULL;
	size_t n = 0;
	read_footer("duck", &footer);
	struct str text = { footer.p, footer.len };
	assert_int_equal(parquet_ranges(text, 405196, absent, 2, &r, &n, NULL), PARQUET_ALL);
	/* Pages beyond the end of the file. */
	assert_int_equal(parquet_ranges(text, 200000, k, 1, &r, &n, NULL), PARQUET_ALL);
	for (text.len = 0; text.len < footer.len; text.len++)
		assert_int_equal(parquet_ranges(text, 405196, k, 1, &r, &n, NULL), -EBADMSG);
}

static void the_tail_says_how_long_the_footer_is(void **state)
{
	(void)state;
	int64_t n = 0;
	assert_int_equal(parquet_footer("\x10\x01\0\0PAR1", 1000, &n, NULL), 0);
	assert_int_equal(n, 0x110 + PARQUET_TAIL);
	assert_int_equal(parquet_footer("\x10\x01\0\0PAR1", 200, &n, NULL), -EBADMSG);
	assert_int_equal(parquet_footer("\x10\x01\0\0PARE", 1000, &n, NULL), -EBADMSG);
	assert_int_equal(parquet_footer("\xff\xff\xff\xffPAR1", INT64_MAX, &n, NULL), -EBADMSG);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(columns_lie_where_other_readers_find_them),
		cmocka_unit_test(what_cannot_be_told_is_everything),
		cmocka_unit_test(the_tail_says_how_long_the_footer_is),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
