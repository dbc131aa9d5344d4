#include "engine/executor/output/positions.h"

#include <sys/param.h>

#include "engine/executor/output/handover.h"
#include "engine/executor/output/objects.h"
#include "lib/base/invariant.h"
#include "lib/data/json.h"

enum { FILE_PATH_ID = 2147483546, POS_ID = 2147483545 };

struct page {
	struct str path;
	const uint32_t *positions;
	size_t n;
};

static struct segment_values gather_page(void *arg, size_t column, void *scratch)
{
	const struct page *p = arg;
	struct str *paths = column ? NULL : scratch;
	int64_t *positions = column ? scratch : NULL;
	for (size_t i = 0; i < p->n; i++) {
		if (paths)
			paths[i] = p->path;
		else
			positions[i] = p->positions[i];
	}
	return (struct segment_values){ .ints = positions, .strings = paths };
}

/* Returns the written object, or NULL after a failure. */
static json_t *write_file(const struct duck_stage *s, const char *path,
                          const roaring_bitmap_t *rows, struct err *err)
{
	_cleanup_(parquet_writer_freep) struct parquet_writer *file = duck_object_begin(s);
	autofree uint32_t *positions = xmalloc(SEGMENT_GROUP_ROWS * sizeof(*positions));
	struct page page = { .path = str_of(path), .positions = positions };
	roaring_uint32_iterator_t next;
	roaring_iterator_init(rows, &next);
	for (size_t left = roaring_bitmap_get_cardinality(rows), n = 0; left; left -= n) {
		n = MIN(left, DUCK_GROUP_ROWS);
		_cleanup_(parquet_group_freep) struct parquet_group *group =
			parquet_group_new(duck_objects_layout(s), n, 1);
		for (size_t done = 0; done < n; done += page.n) {
			page.n = roaring_uint32_iterator_read(&next, positions, SEGMENT_GROUP_ROWS);
			parquet_group_add(group, page.n, gather_page, &page);
		}
		parquet_group_seal(group);
		if (parquet_writer_add(file, group, err) < 0)
			return NULL;
	}
	return duck_object_finish(s, file, err);
}

int duck_positions_write(struct duck_task *t, const json_t *output, int64_t number,
                         const roaring_bitmap_t *rows, json_t *list, struct err *err)
{
	const char *path = json_string_value(
		json_array_get(json_object_get(output, "data_files"), (size_t)number - 1));
	INVARIANT(path, err);
	_cleanup_json_ json_t *layout =
		json_pack("{s:s, s:s, s:{s:[{s:s, s:s, s:i}, {s:s, s:s, s:i}]}}", "dir",
	                  data_text(output, "dir"), "prefix", data_text(output, "prefix"), "lake",
	                  "fields", "name", "file_path", "type", "VARCHAR", "id", FILE_PATH_ID,
	                  "name", "pos", "type", "BIGINT", "id", POS_ID);
	_cleanup_columns_ struct duck_columns columns = { 0 };
	if (duck_columns_parse(data_get(layout, "lake.fields"), &columns, err) < 0)
		return err->code;
	_cleanup_json_ json_t *object =
		write_file(&(struct duck_stage){ t, layout, &columns }, path, rows, err);
	if (!object)
		return err->code;
	json_object_del(object, "bounds");
	const int64_t deleted = data_get_int(object, "rows", 0);
	INVARIANT((uint64_t)deleted == roaring_bitmap_get_cardinality(rows), err);
	json_object_update_new(object, json_pack("{s:i, s:{s:I, s:I, s:b}}", "rows", 0, "marks",
	                                         "number", (json_int_t)number, "deleted",
	                                         (json_int_t)deleted, "positions", 1));
	json_array_append(list, object);
	return duck_handover_object(&t->session, object, err);
}
