#include "engine/common/colstats/colstats.h"

#include <errno.h>
#include <math.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

#include <cmocka.h>

#include "engine/common/exchange/format.h"
#include "lib/data/json.h"

static uint64_t hash(uint64_t x) /* splitmix64's */
{
	x += 0x9e3779b97f4a7c15ULL;
	x = (x ^ x >> 30) * 0xbf58476d1ce4e5b9ULL;
	x = (x ^ x >> 27) * 0x94d049bb133111ebULL;
	return x ^ x >> 31;
}

/* An exchange file of one BIGINT column: from, from + 1, … */
static void add_sample(struct colstats *t, int64_t from, uint32_t rows)
{
	struct xchg_column c = { .name = t->columns[0].name, .type = XCHG_BIGINT };
	_cleanup_(xchg_writer_freep) struct xchg_writer *w = NULL;
	const uint64_t *ignored = NULL;
	int64_t values[64];
	for (uint32_t i = 0; i < rows; i++)
		values[i] = from + i;
	const struct xchg_vector v = { .data = (const uint8_t *)values };
	const struct xchg_block b = { rows, &v };
	int fd = memfd_create("sample", MFD_CLOEXEC);
	assert_int_equal(xchg_writer_new(fd, &c, 1, XCHG_RAW, 1, &w, NULL), 0);
	assert_int_equal(xchg_writer_block(w, 0, &b, NULL), 0);
	assert_int_equal(xchg_writer_finish(w, &ignored, &ignored, NULL), 0);
	size_t size = (size_t)lseek(fd, 0, SEEK_END);
	assert_int_equal(pread(fd, buf_reserve(&t->sample, size), size, 0), size);
	t->sample.len += size;
	(void)close(fd);
}

/* A part with the values [from, to), seen once each, alternately in either half. */
static struct colstats *part(const char *type, int64_t rows, const char *min, const char *max,
                             uint64_t from, uint64_t to)
{
	struct colstats *t = NULL;
	struct colstats_ndv ndv[2];
	colstats_ndv_init(&ndv[0]);
	colstats_ndv_init(&ndv[1]);
	for (uint64_t i = from; i < to; i++)
		colstats_ndv_add(&ndv[i % 2], hash(i));
	_cleanup_json_ json_t *j = json_pack(
		"{s:I, s:I, s:[{s:s, s:s, s:i, s:s*, s:s*, s:[s,s]}]}", "rows", (json_int_t)rows,
		"seen", (json_int_t)(to - from), "columns", "name", "a", "type", type, "nulls", 0,
		"min", min, "max", max, "ndv", ndv[0].text, ndv[1].text);
	assert_int_equal(colstats_from_json(j, &t, NULL), 0);
	return t;
}

static void disk_and_wire(void **state)
{
	_cleanup_(colstats_freep) struct colstats *t = part("BIGINT", 1000, "-5", "999", 0, 1000);
	_cleanup_(colstats_freep) struct colstats *back = NULL;
	_cleanup_buf_ struct buf bytes = BUF_INIT(COLSTATS_BYTES_MAX),
				 again = BUF_INIT(COLSTATS_BYTES_MAX);
	(void)state;
	add_sample(t, 7, 9);
	assert_int_equal(colstats_encode(t, &bytes), 0);
	assert_int_equal(colstats_decode((struct str){ bytes.p, bytes.len }, &back, NULL), 0);
	assert_int_equal(colstats_encode(back, &again), 0);
	assert_int_equal(bytes.len, again.len);
	assert_memory_equal(bytes.p, again.p, bytes.len);
	/* A byte that changed, wherever it is, and an end that is missing. */
	for (size_t i = 0; i < bytes.len; i += 13) {
		struct colstats *bad = NULL;
		bytes.p[i] ^= 4;
		assert_int_equal(colstats_decode((struct str){ bytes.p, bytes.len }, &bad, NULL),
		                 -EBADMSG);
		bytes.p[i] ^= 4;
		assert_int_equal(colstats_decode((struct str){ bytes.p, i }, &bad, NULL), -EBADMSG);
	}
}

static void fields_are_checked(void **state)
{
	static const char *const bad[] = {
		"{}",
		"{\"rows\":1,\"seen\":2,\"columns\":[]}",
		"{\"rows\":2,\"seen\":2,\"columns\":[]}",
		"{\"rows\":2,\"seen\":2,\"columns\":[{\"name\":\"a\"}]}",
		"{\"rows\":2,\"seen\":2,\"columns\":[{\"name\":\"a\",\"type\":\"INTEGER\","
		"\"nulls\":3}]}",
		"{\"rows\":2,\"seen\":2,\"columns\":[{\"name\":\"a\",\"type\":\"INTEGER\","
		"\"nulls\":0,\"ndv\":[\"0\",\"0\"]}]}",
	};
	(void)state;
	for (size_t i = 0; i < ARRAY_LEN(bad); i++) {
		_cleanup_json_ json_t *j = NULL;
		struct colstats *t = NULL;
		assert_int_equal(data_json_parse(str_of(bad[i]), &j, NULL), 0);
		assert_int_equal(colstats_from_json(j, &t, NULL), -EBADMSG);
	}
}

static void ends_by_type(void **state)
{
	static const struct {
		const char *type, *a[2], *b[2], *want[2];
	} cases[] = {
		{ "BIGINT", { "9", "10" }, { "-9", "9" }, { "-9", "10" } },
		{ "DECIMAL(10,2)", { "9.50", "9.50" }, { "10.00", "10.00" }, { "9.50", "10.00" } },
		{ "VARCHAR", { "9", "9" }, { "10", "10" }, { "10", "9" } },
		{ "DATE",
		  { "2020-02-01", "2020-02-01" },
		  { "2019-12-31", "2020-01-31" },
		  { "2019-12-31", "2020-02-01" } },
		{ "DOUBLE", { "1e3", "1e3" }, { NULL, NULL }, { "1e3", "1e3" } },
		{ "DOUBLE", { NULL, NULL }, { "5.0", "6.0" }, { "5.0", "6.0" } },
	};
	(void)state;
	for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
		struct colstats *parts[] = {
			part(cases[i].type, 10, cases[i].a[0], cases[i].a[1], 0, 10),
			part(cases[i].type, 10, cases[i].b[0], cases[i].b[1], 0, 10)
		};
		_cleanup_(colstats_freep) struct colstats *whole = NULL;
		assert_int_equal(colstats_merge(parts, 2, false, 0, &whole, NULL), 0);
		assert_string_equal(whole->columns[0].min, cases[i].want[0]);
		assert_string_equal(whole->columns[0].max, cases[i].want[1]);
		colstats_free(parts[0]);
		colstats_free(parts[1]);
	}
}

static void samples_by_rows(void **state)
{
	struct colstats *parts[] = { part("BIGINT", 3000, NULL, NULL, 0, 10),
		                     part("BIGINT", 1000, NULL, NULL, 0, 10),
		                     part("BIGINT", 0, NULL, NULL, 0, 0) };
	_cleanup_(colstats_freep) struct colstats *whole = NULL;
	_cleanup_(xchg_reader_freep) struct xchg_reader *r = NULL;
	struct xchg_block b;
	int64_t values[2] = { 0, 0 }, value;
	(void)state;
	add_sample(parts[0], 0, 64);
	add_sample(parts[1], 1000, 64);
	assert_int_equal(colstats_merge(parts, 3, false, 40, &whole, NULL), 0);
	assert_int_equal(xchg_reader_open_mem(whole->sample.p, whole->sample.len, &r, NULL), 0);
	while (xchg_reader_next(r, &b, NULL) == 0)
		for (uint32_t i = 0; i < b.rows; i++) {
			memcpy(&value, b.columns[0].data + (size_t)8 * i, 8);
			values[value >= 1000]++;
		}
	assert_int_equal(values[0], 30);
	assert_int_equal(values[1], 10);
	for (size_t i = 0; i < 3; i++)
		colstats_free(parts[i]);
}

/* 20 of 200 parts are here. Keys of their own in each part: ten times as many in all. The same in each: no more. */
static void parts_that_are_missing(void **state)
{
	struct colstats *own[20], *same[20];
	_cleanup_(colstats_freep) struct colstats *a = NULL;
	_cleanup_(colstats_freep) struct colstats *b = NULL;
	(void)state;
	for (uint64_t i = 0; i < 20; i++) {
		own[i] = part("BIGINT", 1000, NULL, NULL, i * 1000, i * 1000 + 1000);
		same[i] = part("BIGINT", 1000, NULL, NULL, 0, 1000);
	}
	assert_int_equal(colstats_merge(own, 20, true, 0, &a, NULL), 0);
	assert_int_equal(colstats_merge(same, 20, true, 0, &b, NULL), 0);
	assert_true(fabs(colstats_distinct(a, 0, 200000) - 200000) < 20000);
	assert_true(fabs(colstats_distinct(b, 0, 200000) - 1000) < 150);
	for (size_t i = 0; i < 20; i++) {
		colstats_free(own[i]);
		colstats_free(same[i]);
	}
}

/* A large part and one with a single new value say little of those that are missing. */
static void parts_of_unlike_size(void **state)
{
	struct colstats *parts[] = { part("BIGINT", 1000, NULL, NULL, 0, 10),
		                     part("BIGINT", 1, NULL, NULL, 10, 11),
		                     part("BIGINT", 1000, NULL, NULL, 0, 10) };
	(void)state;
	_cleanup_(colstats_freep) struct colstats *t = NULL;
	assert_int_equal(colstats_merge(parts, 3, true, 0, &t, NULL), 0);
	t->seen = t->rows;
	assert_true(colstats_distinct(t, 0, 4000) < 15);
	for (size_t i = 0; i < 3; i++)
		colstats_free(parts[i]);
}

static void other_columns_are_refused(void **state)
{
	struct colstats *parts[] = { part("BIGINT", 1, NULL, NULL, 0, 1),
		                     part("INTEGER", 1, NULL, NULL, 0, 1) };
	struct colstats *whole = NULL;
	(void)state;
	assert_int_equal(colstats_merge(parts, 2, false, 0, &whole, NULL), -EINVAL);
	colstats_free(parts[0]);
	colstats_free(parts[1]);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(disk_and_wire),
		cmocka_unit_test(fields_are_checked),
		cmocka_unit_test(ends_by_type),
		cmocka_unit_test(samples_by_rows),
		cmocka_unit_test(parts_that_are_missing),
		cmocka_unit_test(other_columns_are_refused),
		cmocka_unit_test(parts_of_unlike_size),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
