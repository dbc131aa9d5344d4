#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <unistd.h>

#include <cmocka.h>

#include "engine/common/segment/value.h"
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

int main(void)
{
	const struct CMUnitTest tests[] = { cmocka_unit_test(values_round_trip),
		                            cmocka_unit_test(
						    any_damage_or_truncation_is_an_error) };
	return cmocka_run_group_tests(tests, NULL, NULL);
}
