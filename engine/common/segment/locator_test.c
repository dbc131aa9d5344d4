#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <unistd.h>

#include <cmocka.h>

#include "engine/common/segment/compression.h"
#include "engine/common/segment/locator.h"
#include "engine/common/segment/value.h"
#include "lib/base/fd.h"

enum { ROWS = SEGMENT_GROUP_ROWS, GROUPS = 2, TEXT_BYTES = 64, BLOCK = 4096 };
enum shape { NARROW, FULL, PLAIN, DICTIONARY, SHARED, SHAPES };

static struct {
	bool nulls[ROWS];
	int64_t ints[ROWS];
	char text[ROWS][TEXT_BYTES];
	struct str strings[ROWS];
} values;

struct file {
	struct segment *segment;
	struct segment_locators *locators;
	int fd;
};

static void file_release(struct file *f)
{
	segment_freep(&f->segment);
	segment_locators_freep(&f->locators);
	fd_closep(&f->fd);
}

/* All row groups are equal, so that the last one has the generated values. */
static void generate(enum shape shape, bool has_nulls)
{
	for (size_t i = 0; i < ROWS; i++) {
		const uint64_t row = segment_hash_int((int64_t)i + 1);
		const uint64_t key = shape == DICTIONARY ? segment_hash_int((int64_t)i / 4 + 1)
		                     : shape == SHARED   ? segment_hash_int((int64_t)(row % 5000))
		                                         : row;
		values.nulls[i] = has_nulls && row % 7 == 0;
		values.ints[i] = (int64_t)(shape == FULL ? row : (row >> 37) - 99999);
		const int len = snprintf(values.text[i], TEXT_BYTES, "%0*llx", (int)(key % 50),
		                         (unsigned long long)key);
		values.strings[i] = (struct str){ values.text[i], key % 97 ? (size_t)len : 0 };
	}
}

static struct segment_values get(void *arg, size_t column)
{
	(void)arg;
	(void)column;
	return (struct segment_values){ values.nulls, values.ints, values.strings };
}

static struct segment_values get_strings(void *arg, size_t column)
{
	struct segment_values v = get(arg, column);
	v.ints = NULL;
	return v;
}

/* If `located` is true, the writer computes the locators. Otherwise the first read does. */
static struct file write_file(enum shape shape, bool has_nulls, bool located)
{
	char path[] = "/tmp/roost-locator-XXXXXX";
	const struct segment_column column = { .name = "c",
		                               .type = "T",
		                               .kind = shape < PLAIN ? SEGMENT_INT : SEGMENT_BYTES,
		                               .compression = SEGMENT_COMPRESSION_NONE };
	struct file f = { .fd = mkstemp(path),
		          .locators = segment_locators_new(GROUPS, 2UL * BLOCK) };
	_cleanup_(segment_writer_freep) struct segment_writer *w =
		segment_writer_new(path, &column, 1);
	struct err err = ERR_INIT;
	uint64_t bytes = 0;
	uint32_t crc = 0;
	generate(shape, has_nulls);
	segment_writer_share(w, shape == SHARED ? SIZE_MAX : 0);
	if (located)
		segment_writer_locate(w, f.locators);
	for (size_t g = 0; g < GROUPS; g++)
		(void)segment_writer_reserve(w, ROWS);
	for (size_t g = 0; g < GROUPS; g++)
		assert_int_equal(
			segment_writer_group(w, g, shape < PLAIN ? get : get_strings, NULL, &err),
			0);
	assert_int_equal(segment_writer_finish(w, &bytes, &crc, &err), 0);
	assert_int_equal(unlink(path), 0);
	assert_int_equal(segment_open(f.fd, &f.segment, &err), 0);
	assert_int_equal(f.segment->n_dictionaries, shape == SHARED);
	return f;
}

/* Returns false if the rows were left to a read of the whole page. */
static bool reads(const struct file *f, const uint16_t *rows, size_t n)
{
	autofree struct segment_page *p = segment_read_rows(
		f->segment, f->fd, f->locators, (struct segment_rows){ GROUPS - 1, rows, n });
	for (size_t i = 0; p && i < n; i++) {
		assert_int_equal(p->rows, n);
		assert_int_equal(segment_is_null(p, i), values.nulls[rows[i]]);
		assert_true(values.nulls[rows[i]] ||
		            (f->segment->columns->kind == SEGMENT_INT
		                     ? segment_int(p, i) == values.ints[rows[i]]
		                     : str_eq(segment_string(p, i), values.strings[rows[i]])));
	}
	return p != NULL;
}

static void rows_equal_the_written_ones(void **state)
{
	enum { STEP = 61, RUN = 3 };
	(void)state;
	for (unsigned i = 0; i < 4 * SHAPES; i++) {
		_cleanup_(file_release) struct file f = write_file(i / 4, i & 1, i & 2);
		struct segment_page *whole = NULL;
		size_t read = 0, declined = 0;
		for (uint16_t at = (ROWS - RUN) % STEP; at + RUN <= ROWS; at += STEP) {
			const uint16_t rows[RUN] = { at, (uint16_t)(at + 1), (uint16_t)(at + 2) };
			++*(reads(&f, rows, RUN) ? &read : &declined);
			if (!whole && at > ROWS / 2) /* Its shared dictionary is then in memory. */
				assert_int_equal(
					segment_read_page(f.segment, f.fd, 0, 0, &whole, NULL), 0);
		}
		segment_page_free(whole);
		/* Rows that are read again and again get their page into the block cache. */
		assert_in_range(declined, 1, read / 3);
	}
}

static void many_rows_are_left_to_the_whole_page(void **state)
{
	_cleanup_(file_release) struct file f = write_file(NARROW, false, true);
	uint16_t rows[SEGMENT_FEW_ROWS + 1];
	(void)state;
	for (size_t i = 0; i < ARRAY_LEN(rows); i++)
		rows[i] = (uint16_t)i;
	assert_true(reads(&f, rows, SEGMENT_FEW_ROWS));
	assert_false(reads(&f, rows, SEGMENT_FEW_ROWS + 1));
	for (size_t i = 0; i < ARRAY_LEN(rows); i++)
		rows[i] = (uint16_t)(200 * i);
	assert_false(reads(&f, rows, 10));
}

static void flip(const struct file *f, off_t at)
{
	uint8_t byte = 0;
	assert_int_equal(pread(f->fd, &byte, 1, at), 1);
	byte ^= 1;
	assert_int_equal(pwrite(f->fd, &byte, 1, at), 1);
}

/* Damage shows which blocks are read. A read that has paid for the whole page is declined too, but not every time. */
static void a_row_needs_few_blocks_and_verifies_them(void **state)
{
	enum { TRIES = 3 };
	static const size_t parts[SHAPES] = { 1, 1, 2, 3, 3 };
	const uint16_t row = 9001;
	(void)state;
	for (enum shape shape = 0; shape < SHAPES; shape++) {
		_cleanup_(file_release) struct file f = write_file(shape, false, true);
		size_t needed = 0;
		assert_in_range(segment_locators_growth(f.locators), 1, f.segment->bytes / 100);
		for (off_t at = 0; at < (off_t)f.segment->bytes; at += BLOCK) {
			flip(&f, at);
			size_t declined = 0;
			while (declined < TRIES && !reads(&f, &row, 1))
				declined++;
			needed += declined == TRIES;
			flip(&f, at);
		}
		assert_in_range(needed, parts[shape] - 1, parts[shape] + 1);
		assert_int_not_equal(needed, 0);
	}
}

static void damage_before_the_first_read_is_found(void **state)
{
	const uint16_t row = 0;
	(void)state;
	for (enum shape shape = 0; shape < SHAPES; shape++) {
		_cleanup_(file_release) struct file f = write_file(shape, false, false);
		const struct segment_page_info *last = &f.segment->pages[GROUPS - 1];
		/* A shared dictionary follows the last page. */
		const off_t at = (off_t)(last->offset + last->stored_bytes) +
		                 (shape == SHARED ? BLOCK : -BLOCK);
		flip(&f, at);
		assert_false(reads(&f, &row, 1));
		flip(&f, at);
		assert_true(reads(&f, &row, 1));
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(rows_equal_the_written_ones),
		cmocka_unit_test(many_rows_are_left_to_the_whole_page),
		cmocka_unit_test(a_row_needs_few_blocks_and_verifies_them),
		cmocka_unit_test(damage_before_the_first_read_is_found),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
