/* Segments hold each row once, in order, however often their memtable spills. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <fcntl.h>
#include <stdio.h>

#include "engine/executor/memtable/memtable.h"
#include "lib/base/fd.h"

enum { ROWS = 60000, CHUNK = 1000, TEXT = 64, KINDS = 30, NULL_KIND = KINDS - 1 };
enum { KIND, NAME, ID, COLUMNS, BUCKET = COLUMNS, PARTITION };

static unsigned kind_of(int64_t id)
{
	return (unsigned)(segment_hash_int(id) % KINDS);
}

/* With a common prefix, and with ties. */
static const char *name_of(int64_t id, char text[TEXT])
{
	(void)snprintf(text, TEXT, "a prefix of several words: %u",
	               (unsigned)(segment_hash_int(~id) % 700));
	return text;
}

/* A large one, a small one, and one that only the first run has. */
static uint32_t bucket_of(int64_t id)
{
	return id == 1 ? 2 : id % 9 == 0;
}

static void add_chunk(struct memtable *m, int64_t first)
{
	const duckdb_type ids[] = { DUCKDB_TYPE_SMALLINT, DUCKDB_TYPE_VARCHAR, DUCKDB_TYPE_HUGEINT,
		                    DUCKDB_TYPE_UINTEGER, DUCKDB_TYPE_VARCHAR };
	duckdb_logical_type types[ARRAY_LEN(ids)];
	duckdb_vector v[ARRAY_LEN(ids)];
	char text[TEXT];
	for (size_t i = 0; i < ARRAY_LEN(ids); i++)
		types[i] = duckdb_create_logical_type(ids[i]);
	duckdb_logical_type type = duckdb_create_struct_type(
		types, (const char *[]){ "a", "b", "c", "d", "e" }, ARRAY_LEN(ids));
	duckdb_vector rows = duckdb_create_vector(type, CHUNK);
	for (size_t i = 0; i < ARRAY_LEN(ids); i++) {
		v[i] = duckdb_struct_vector_get_child(rows, i);
		duckdb_destroy_logical_type(&types[i]);
	}
	duckdb_vector_ensure_validity_writable(v[KIND]);
	for (size_t i = 0; i < CHUNK; i++) {
		int64_t id = first + (int64_t)i;
		((uint16_t *)duckdb_vector_get_data(v[KIND]))[i] =
			(uint16_t)(kind_of(id) % NULL_KIND);
		duckdb_validity_set_row_validity(duckdb_vector_get_validity(v[KIND]), i,
		                                 kind_of(id) != NULL_KIND);
		duckdb_vector_assign_string_element(v[NAME], i, name_of(id, text));
		((duckdb_hugeint *)duckdb_vector_get_data(v[ID]))[i] =
			(duckdb_hugeint){ (uint64_t)id, 0 };
		((uint32_t *)duckdb_vector_get_data(v[BUCKET]))[i] = bucket_of(id);
		duckdb_vector_assign_string_element(v[PARTITION], i, "");
	}
	assert_int_equal(memtable_add(m, rows, CHUNK, &(struct err)ERR_INIT), 0);
	duckdb_destroy_vector(&rows);
	duckdb_destroy_logical_type(&type);
}

static bool precedes(int64_t a, int64_t b)
{
	char left[TEXT], right[TEXT];
	return kind_of(a) != kind_of(b) ? kind_of(a) < kind_of(b)
	                                : strcmp(name_of(a, left), name_of(b, right)) < 0;
}

static int64_t check_row(struct segment_page **pages, size_t row)
{
	char text[TEXT];
	int64_t id = (int64_t)segment_wide(pages[ID], row);
	assert_in_range(id, 0, ROWS - 1);
	assert_true(str_eqs(segment_string(pages[NAME], row), name_of(id, text)));
	assert_int_equal(segment_is_null(pages[KIND], row) ? NULL_KIND
	                                                   : segment_int(pages[KIND], row),
	                 kind_of(id));
	return id;
}

/* Returns the number of rows that are out of order. */
static size_t check_file(const struct memtable_file *f, unsigned *seen, size_t *groups)
{
	struct err err = ERR_INIT;
	_cleanup_(fd_closep) int fd = open(f->path, O_RDONLY | O_CLOEXEC);
	_cleanup_(segment_freep) struct segment *s = NULL;
	size_t inversions = 0;
	int64_t last = -1;
	assert_int_equal(segment_open(fd, &s, &err), 0);
	assert_int_equal(s->rows, f->rows);
	*groups += s->n_groups;
	for (uint32_t g = 0; g < s->n_groups; g++) {
		struct segment_page *pages[COLUMNS];
		for (uint32_t c = 0; c < COLUMNS; c++)
			assert_int_equal(segment_read_page(s, fd, c, g, &pages[c], &err), 0);
		for (size_t row = 0; row < s->group_rows[g]; row++) {
			int64_t id = check_row(pages, row);
			assert_int_equal(bucket_of(id), f->bucket);
			seen[id]++;
			inversions += last >= 0 && precedes(id, last);
			last = id;
		}
		for (size_t c = 0; c < COLUMNS; c++)
			free(pages[c]);
	}
	return inversions;
}

struct result {
	size_t inversions, groups;
};

static struct result write_and_check(size_t n_sort, size_t budget, size_t run_bytes)
{
	static const atomic_bool cancelled;
	struct segment_column columns[] = { { .name = "kind", .type = "SMALLINT" },
		                            { .name = "name", .type = "VARCHAR" },
		                            { .name = "id", .type = "HUGEINT" } };
	struct scan_type types[COLUMNS];
	struct result r = { 0 };
	struct err err = ERR_INIT;
	char dir[] = "/tmp/roost-memtable-XXXXXX";
	assert_non_null(mkdtemp(dir));
	autofree char *prefix = xasprintf("%s/", dir);
	autofree unsigned *seen = xcalloc(ROWS, sizeof(*seen));
	for (size_t c = 0; c < COLUMNS; c++) {
		assert_true(scan_type_parse(columns[c].type, &types[c]));
		columns[c].kind = types[c].kind;
	}
	const struct memtable_config config = {
		columns, types,  COLUMNS,      (size_t[]){ KIND, NAME }, n_sort,
		prefix,  budget, .threads = 3, .cancelled = &cancelled,  .run_bytes = run_bytes
	};
	_cleanup_(memtable_freep) struct memtable *m = memtable_new(&config);
	for (int64_t first = 0; first < ROWS; first += CHUNK)
		add_chunk(m, first);
	assert_int_equal(memtable_finish(m, &err), 0);
	for (size_t i = 0; memtable_file(m, i); i++)
		r.inversions += check_file(memtable_file(m, i), seen, &r.groups);
	for (size_t id = 0; id < ROWS; id++)
		assert_int_equal(seen[id], 1);
	assert_int_equal(fd_rm_rf(dir, &err), 0);
	return r;
}

static void spilled_runs_merge_into_full_sorted_row_groups(void **state)
{
	(void)state;
	struct result whole = write_and_check(2, INT32_MAX, 0),
		      merged = write_and_check(2, INT32_MAX, 1);
	assert_int_equal(whole.inversions, 0);
	assert_int_equal(merged.inversions, 0);
	assert_int_equal(merged.groups, whole.groups);
	assert_int_equal(write_and_check(0, INT32_MAX, 1).groups, whole.groups);
}

static void a_merge_beyond_the_budget_gives_up_only_the_order(void **state)
{
	(void)state;
	assert_in_range(write_and_check(2, 1, 0).inversions, 1, 100);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(spilled_runs_merge_into_full_sorted_row_groups),
		cmocka_unit_test(a_merge_beyond_the_budget_gives_up_only_the_order),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
