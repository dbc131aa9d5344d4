#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <unistd.h>

#include <cmocka.h>

#include "engine/common/segment/compression.h"
#include "engine/common/segment/dictionary.h"
#include "lib/base/fd.h"

static const struct segment_column columns[] = {
	{ .name = "n", .type = "BIGINT", .kind = SEGMENT_INT, .indexed = true },
	{ .name = "w", .type = "HUGEINT", .kind = SEGMENT_WIDE, .indexed = true },
	{ .name = "s", .type = "VARCHAR", .kind = SEGMENT_BYTES, .indexed = true },
};

static struct {
	uint32_t rows;
	bool nulls[SEGMENT_GROUP_ROWS];
	int64_t ints[SEGMENT_GROUP_ROWS];
	__int128 wide[SEGMENT_GROUP_ROWS];
	struct str strings[3][SEGMENT_GROUP_ROWS];
} group;

/* Group g has values of g % 65 bits, so every bit width and encoding occurs. */
static void generate(uint32_t g, uint32_t rows_max)
{
	unsigned bits = g % 65;
	uint64_t sum = 0;
	group.rows = g % 16 ? 1 + (uint32_t)(segment_hash_int(g) % 700 % rows_max) : rows_max;
	for (size_t i = 0; i < group.rows; i++) {
		uint64_t hash = segment_hash_int((int64_t)(i * 1000 + g)),
			 value = bits ? hash >> (64 - bits) : 0;
		sum += value;
		group.nulls[i] = g == 5 || (g % 3 == 1 && hash % 5 == 0);
		group.ints[i] = (int64_t)((g % 2 ? sum : value) - 9);
		group.wide[i] = (__int128)group.ints[i] * 1000003;
		group.strings[1][i] = (struct str){ (char *)&group.wide[i], 16 };
		group.strings[2][i] = (struct str){ (char *)&group.wide[i], value % 17 };
	}
}

static struct segment_values values_of(void *arg, size_t column)
{
	(void)arg;
	return (struct segment_values){ group.nulls, column ? NULL : group.ints,
		                        column ? group.strings[column] : NULL };
}

static int write_segment(uint32_t groups, uint32_t rows_max)
{
	char path[] = "/tmp/roost-segment-XXXXXX";
	int fd = mkstemp(path);
	uint64_t bytes = 0;
	uint32_t crc = 0;
	struct err err = ERR_INIT;
	_cleanup_(segment_writer_freep) struct segment_writer *w =
		segment_writer_new(path, columns, ARRAY_LEN(columns));
	for (uint32_t g = 0; g < groups; g++) {
		generate(g, rows_max);
		assert_int_equal(segment_writer_group(w, segment_writer_reserve(w, group.rows),
		                                      values_of, NULL, &err),
		                 0);
	}
	assert_int_equal(segment_writer_finish(w, &bytes, &crc, &err), 0);
	assert_int_equal(unlink(path), 0);
	return fd;
}

static int check_page(const struct segment *s, int fd, uint32_t c, uint32_t g)
{
	const struct segment_page_info *info = &s->pages[c * s->n_groups + g];
	autofree struct segment_page *p = NULL;
	autofree uint64_t *bloom = NULL;
	int rc = segment_read_page(s, fd, c, g, &p, NULL);
	if (rc < 0 || (rc = segment_read_bloom(info, fd, &bloom, NULL)) < 0)
		return rc;
	assert_int_equal(p->rows, group.rows);
	for (size_t i = 0; i < p->rows; i++) {
		assert_int_equal(segment_is_null(p, i), group.nulls[i]);
		if (group.nulls[i])
			continue;
		int64_t key = segment_order_key(columns[c].kind, p, i);
		assert_true(c == 0   ? segment_int(p, i) == group.ints[i]
		            : c == 1 ? segment_wide(p, i) == group.wide[i]
		                     : str_eq(segment_string(p, i), group.strings[2][i]));
		assert_true(key >= info->min && key <= info->max);
		assert_true(segment_bloom_has(bloom, info->bloom_words,
		                              segment_hash(columns[c].kind, p, i)));
	}
	return 0;
}

static int check_segment(int fd, uint32_t groups, uint32_t rows_max)
{
	_cleanup_(segment_freep) struct segment *s = NULL;
	int rc = segment_open(fd, &s, NULL);
	for (uint32_t g = 0; rc == 0 && g < groups; g++) {
		generate(g, rows_max);
		for (uint32_t c = 0; rc == 0 && c < ARRAY_LEN(columns); c++)
			rc = check_page(s, fd, c, g);
	}
	return rc;
}

static void values_round_trip(void **state)
{
	(void)state;
	_cleanup_(fd_closep) int fd = write_segment(130, SEGMENT_GROUP_ROWS);
	assert_int_equal(check_segment(fd, 130, SEGMENT_GROUP_ROWS), 0);
}

static void any_damage_or_truncation_is_an_error(void **state)
{
	(void)state;
	_cleanup_(fd_closep) int fd = write_segment(4, 20);
	off_t size = 0;
	for (uint8_t byte; fd >= 0 && pread(fd, &byte, 1, size) == 1; size++) {
		assert_int_equal(pwrite(fd, &(uint8_t){ (uint8_t)(byte ^ 1 << size % 8) }, 1, size),
		                 1);
		assert_int_equal(check_segment(fd, 4, 20), -EBADMSG);
		assert_int_equal(pwrite(fd, &byte, 1, size), 1);
	}
	assert_int_equal(check_segment(fd, 4, 20), 0);
	while (size-- > 0) {
		assert_int_equal(ftruncate(fd, size), 0);
		assert_int_equal(check_segment(fd, 4, 20), -EBADMSG);
	}
}

/* Groups 0 to 2 draw from few keys, and the later ones from so many that a dictionary fills up. Group 4 is NULL. */
static void generate_keys(uint32_t g, uint32_t rows)
{
	group.rows = rows - g % 3;
	for (size_t i = 0; i < group.rows; i++) {
		const uint64_t hash = segment_hash_int((int64_t)(i * 1000 + g)),
			       key = hash % (g < 3 ? 300 : 9000000);
		char *text = (char *)&group.wide[i];
		const int len =
			snprintf(text, sizeof(*group.wide), "%0*u", (int)(key % 15), (unsigned)key);
		group.nulls[i] = g == 4 || (g % 2 && hash % 7 == 0);
		group.strings[2][i] = (struct str){ text, key ? (size_t)len : 0 };
	}
}

static struct segment_values keys_of(void *arg, size_t column)
{
	return values_of(arg, column + 2);
}

static void finish(struct segment_writer *w, const char *path)
{
	assert_int_equal(
		segment_writer_finish(w, &(uint64_t){ 0 }, &(uint32_t){ 0 }, &(struct err){ 0 }),
		0);
	segment_writer_free(w);
	assert_int_equal(unlink(path), 0);
}

static int write_keys(uint32_t groups, uint32_t rows, size_t max_bytes)
{
	char path[] = "/tmp/roost-segment-XXXXXX";
	int fd = mkstemp(path);
	struct segment_writer *w = segment_writer_new(path, &columns[2], 1);
	segment_writer_share(w, max_bytes);
	for (uint32_t g = 0; g < groups; g++)
		(void)segment_writer_reserve(w, rows - g % 3);
	for (uint32_t g = 0; g < groups; g++) {
		generate_keys(g, rows);
		assert_int_equal(segment_writer_group(w, g, keys_of, NULL, &(struct err){ 0 }), 0);
	}
	finish(w, path);
	return fd;
}

static struct segment *open_segment(int fd)
{
	struct segment *s = NULL;
	assert_int_equal(segment_open(fd, &s, NULL), 0);
	return s;
}

static struct segment_page *page_at(const struct segment *s, int fd, uint32_t c, uint32_t g)
{
	struct segment_page *p = NULL;
	assert_int_equal(segment_read_page(s, fd, c, g, &p, NULL), 0);
	return p;
}

/* Writes the column's decoded pages, last first, and compares what is read back. */
static void check_cached_column(const struct segment *s, int fd, uint32_t c)
{
	char path[] = "/tmp/roost-segment-XXXXXX";
	_cleanup_(fd_closep) int copy_fd = mkstemp(path);
	const struct segment_column column = { "c", "T", s->columns[c].kind,
		                               .compression = SEGMENT_COMPRESSION_NONE };
	struct segment_writer *w = segment_writer_new(path, &column, 1);
	for (uint32_t g = 0; g < s->n_groups; g++)
		(void)segment_writer_reserve(w, s->group_rows[g]);
	for (uint32_t g = s->n_groups; g-- > 0;) {
		_cleanup_(segment_page_freep) struct segment_page *p = page_at(s, fd, c, g);
		assert_int_equal(segment_writer_page(w, g, p, &(struct err){ 0 }), 0);
	}
	finish(w, path);
	_cleanup_(segment_freep) struct segment *copy = open_segment(copy_fd);
	assert_int_equal(copy->n_dictionaries, s->n_dictionaries);
	for (uint32_t g = 0; g < s->n_groups; g++) {
		_cleanup_(segment_page_freep) struct segment_page *a = page_at(s, fd, c, g),
								  *b = page_at(copy, copy_fd, 0, g);
		const struct segment_page_info *x = &s->pages[c * s->n_groups + g],
					       *y = &copy->pages[g];
		assert_true(x->min == y->min && x->max == y->max && x->nulls == y->nulls);
		assert_true(!a->shared || segment_digest_equal(a->shared->id, b->shared->id));
		for (size_t i = 0; i < a->rows; i++) {
			assert_int_equal(segment_is_null(a, i), segment_is_null(b, i));
			assert_true(segment_is_null(a, i) ||
			            segment_hash(column.kind, a, i) ==
			                    segment_hash(column.kind, b, i));
		}
	}
}

static void cached_columns_equal_their_pages(void **state)
{
	(void)state;
	_cleanup_(fd_closep) int fd = write_segment(130, SEGMENT_GROUP_ROWS);
	_cleanup_(segment_freep) struct segment *s = open_segment(fd);
	for (uint32_t c = 0; c < s->n_columns; c++)
		check_cached_column(s, fd, c);
}

/* Returns the number of pages with a shared dictionary. */
static size_t check_keys(uint32_t groups, size_t max_bytes)
{
	_cleanup_(segment_holder_release) struct segment_holder holder = { 0 };
	_cleanup_(fd_closep) int fd = write_keys(groups, SEGMENT_GROUP_ROWS, max_bytes);
	_cleanup_(segment_freep) struct segment *s = open_segment(fd);
	size_t shared = 0;
	for (uint32_t g = 0; g < groups; g++) {
		_cleanup_(segment_page_freep) struct segment_page *p = page_at(s, fd, 0, g);
		autofree uint64_t *bloom = NULL;
		int64_t min = INT64_MAX, max = INT64_MIN;
		assert_int_equal(segment_read_bloom(&s->pages[g], fd, &bloom, NULL), 0);
		segment_hold(&holder, 0, p);
		generate_keys(g, SEGMENT_GROUP_ROWS);
		shared += p->shared != NULL;
		for (size_t i = 0; i < p->rows; i++) {
			const struct str key = group.strings[2][i];
			assert_int_equal(segment_is_null(p, i), group.nulls[i]);
			if (group.nulls[i])
				continue;
			assert_true(str_eq(segment_string(p, i), key) &&
			            segment_bloom_has(bloom, s->pages[g].bloom_words,
			                              segment_hash_bytes(key)));
			min = segment_prefix(key) < min ? segment_prefix(key) : min;
			max = segment_prefix(key) > max ? segment_prefix(key) : max;
		}
		assert_true(min == s->pages[g].min && max == s->pages[g].max);
	}
	check_cached_column(s, fd, 0);
	return shared;
}

static void recurring_strings_share_a_dictionary_within_limits(void **state)
{
	(void)state;
	assert_in_range(check_keys(25, SIZE_MAX), 19, 22);
	assert_int_equal(check_keys(6, 1000), 3);
	assert_int_equal(check_keys(3, 0), 0);
	assert_int_equal(segment_dictionary_memory(), 0);
}

static void damage_to_a_shared_dictionary_is_an_error(void **state)
{
	(void)state;
	_cleanup_(fd_closep) int fd = write_keys(2, 5000, SIZE_MAX);
	struct segment *whole = open_segment(fd);
	const struct segment_page_info last = whole->pages[1];
	assert_int_equal(whole->n_dictionaries, 1);
	segment_free(whole);
	off_t at = (off_t)(last.offset + last.stored_bytes + 8UL * (last.bloom_words + 1));
	for (uint8_t byte; fd >= 0 && pread(fd, &byte, 1, at) == 1; at++) {
		_cleanup_(segment_freep) struct segment *s = NULL;
		struct segment_page *p = NULL;
		assert_int_equal(pwrite(fd, &(uint8_t){ (uint8_t)(byte ^ 1 << at % 8) }, 1, at), 1);
		int rc = segment_open(fd, &s, NULL);
		assert_int_equal(rc < 0 ? rc : segment_read_page(s, fd, 0, 1, &p, NULL), -EBADMSG);
		assert_int_equal(pwrite(fd, &byte, 1, at), 1);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(values_round_trip),
		cmocka_unit_test(cached_columns_equal_their_pages),
		cmocka_unit_test(recurring_strings_share_a_dictionary_within_limits),
		cmocka_unit_test(damage_to_a_shared_dictionary_is_an_error),
		cmocka_unit_test(any_damage_or_truncation_is_an_error)
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
