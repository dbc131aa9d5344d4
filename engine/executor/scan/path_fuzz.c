/* The lines of the input become the rows of a JSON and a nested column. Splitting them into fields must change no value and no path. */
#include <sys/mman.h>

#include "engine/common/segment/field.h"
#include "engine/executor/scan/path.h"
#include "lib/base/fd.h"
#include "lib/data/json.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

enum { ROWS = 128, INPUT_MAX = 4096 };
#define NESTED "STRUCT(\"f\" FLOAT, \"m\" MAP(VARCHAR, SMALLINT[]))"

/* Each column is followed by the same one without fields. */
static const struct segment_column columns[] = {
	{ .name = "a", .type = "VARCHAR", .kind = SEGMENT_BYTES, .split = true },
	{ .name = "b", .type = "VARCHAR", .kind = SEGMENT_BYTES },
	{ .name = "c", .type = NESTED, .kind = SEGMENT_BYTES, .split = true },
	{ .name = "d", .type = NESTED, .kind = SEGMENT_BYTES },
};

static void require(bool condition)
{
	if (!condition)
		abort();
}

static struct segment_values values_of(void *rows, size_t column)
{
	(void)column;
	return (struct segment_values){ .strings = rows };
}

static void compare_path(const struct segment *s, int fd, uint32_t column, const char *steps,
                         const char *type_name, bool unquoted)
{
	struct scan_type type;
	require(scan_type_parse(type_name, &type));
	_cleanup_json_ json_t *definition =
		json_pack("{s:o, s:b}", "steps", json_loads(steps, 0, NULL), "unquoted", unquoted);
	_cleanup_(scan_path_freep) struct scan_path *p =
		scan_path_new(definition, columns[column].type, &type);
	autofree struct segment_page *got = NULL, *want = NULL;
	require(p && scan_path_read(p, s, fd, column, 0, &got, NULL) == 0 &&
	        scan_path_read(p, s, fd, column + 1, 0, &want, NULL) == 0);
	const struct segment_page_info zone = scan_path_zone(p, s, column, 0);
	for (size_t i = 0; i < ROWS; i++) {
		int64_t key = segment_order_key(type.kind, got, i);
		require(segment_is_null(got, i) == segment_is_null(want, i));
		require(segment_is_null(got, i) ? zone.nulls || zone.unknown
		                                : key >= zone.min && key <= zone.max &&
		                                          segment_hash(type.kind, got, i) ==
		                                                  segment_hash(type.kind, want, i));
	}
}

static void compare_values(const struct segment *s, int fd, uint32_t column, const struct str *rows)
{
	autofree struct segment_page *whole = NULL, *field = NULL;
	require(segment_read_page(s, fd, column, 0, &whole, NULL) == 0);
	for (size_t i = 0; i < ROWS; i++)
		require(str_eq(segment_string(whole, i), rows[i]));
	if (s->n_fields && segment_read_field(s, fd, s->fields, &field, NULL) == 0)
		free(segment_join(whole, s->fields, &field, 1)); /* the rows as damaged skeletons */
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	static const char *const paths[] = { "[\"a\"]", "[\"b\"]", "[\"b\", \"c\"]",
		                             "[\"b\", \"d\", 0]", "[1]" };
	struct str rows[ROWS], rest = { 0 };
	uint64_t bytes = 0;
	uint32_t crc = 0;
	if (!size || size > INPUT_MAX)
		return 0;
	for (size_t i = 0; i < ROWS; i++) {
		rest = rest.len ? rest : (struct str){ (const char *)data, size };
		(void)str_split(&rest, '\n', &rows[i]);
	}
	_cleanup_(fd_closep) int fd = memfd_create("segment", MFD_CLOEXEC);
	autofree char *name = xasprintf("/proc/self/fd/%d", fd);
	_cleanup_(segment_writer_freep) struct segment_writer *w =
		segment_writer_new(name, columns, ARRAY_LEN(columns));
	_cleanup_(segment_freep) struct segment *s = NULL;
	struct err err = ERR_INIT;
	require(segment_writer_group(w, segment_writer_reserve(w, ROWS), values_of, rows, &err) ==
	                0 &&
	        segment_writer_finish(w, &bytes, &crc, &err) == 0 &&
	        segment_open(fd, &s, &err) == 0);
	compare_values(s, fd, 0, rows);
	compare_values(s, fd, 2, rows);
	for (size_t i = 0; i < ARRAY_LEN(paths); i++) {
		compare_path(s, fd, 0, paths[i], "VARCHAR", false);
		compare_path(s, fd, 0, paths[i], "VARCHAR", true);
		compare_path(s, fd, 0, paths[i], "BIGINT", false);
		compare_path(s, fd, 0, paths[i], "DOUBLE", false);
	}
	compare_path(s, fd, 2, "[1]", "FLOAT", false);
	compare_path(s, fd, 2, "[2, \"k\"]", "SMALLINT[]", false);
	compare_path(s, fd, 2, "[2, \"k\", 2]", "SMALLINT", false);
	return 0;
}
