#include "engine/executor/output/positions.h"

#include "engine/executor/lake/lake.h"
#include "engine/executor/output/handover.h"
#include "engine/executor/output/objects.h"
#include "lib/base/invariant.h"
#include "lib/data/json.h"

#define FUNCTION "roost_positions"

enum { FILE_PATH_ID = 2147483546, POS_ID = 2147483545, CHUNK_ROWS = 2048 };

/* DuckDB binds a statement on the calling thread. */
static _Thread_local roaring_uint32_iterator_t *current;

static void bind_positions(duckdb_bind_info info)
{
	if (!current) {
		duckdb_bind_set_error(info, "no such write");
		return;
	}
	duckdb_logical_type type = duckdb_create_logical_type(DUCKDB_TYPE_UINTEGER);
	duckdb_bind_add_result_column(info, "pos", type);
	duckdb_destroy_logical_type(&type);
	duckdb_bind_set_bind_data(info, current, NULL);
}

static void start_positions(duckdb_init_info info)
{
	duckdb_init_set_max_threads(info, 1);
}

static void read_positions(duckdb_function_info info, duckdb_data_chunk out)
{
	uint32_t *positions = duckdb_vector_get_data(duckdb_data_chunk_get_vector(out, 0));
	duckdb_data_chunk_set_size(out,
	                           roaring_uint32_iterator_read(duckdb_function_get_bind_data(info),
	                                                        positions, CHUNK_ROWS));
}

duckdb_state duck_positions_register(duckdb_connection con)
{
	duckdb_table_function f = duckdb_create_table_function();
	duckdb_table_function_set_name(f, FUNCTION);
	duckdb_table_function_set_bind(f, bind_positions);
	duckdb_table_function_set_init(f, start_positions);
	duckdb_table_function_set_function(f, read_positions);
	const duckdb_state state = duckdb_register_table_function(con, f);
	duckdb_destroy_table_function(&f);
	return state;
}

int duck_positions_write(struct duck_task *t, const json_t *output, int64_t number,
                         const roaring_bitmap_t *rows, json_t *list, struct err *err)
{
	const char *path = json_string_value(
		json_array_get(json_object_get(output, "data_files"), (size_t)number - 1));
	INVARIANT(path, err);
	autofree char *literal = duck_quoted(path, '\''),
		      *select = xasprintf("SELECT %s AS file_path, CAST(pos AS BIGINT) AS pos "
	                                  "FROM " FUNCTION "()",
	                                  literal);
	_cleanup_json_ json_t *written = json_array(),
			      *layout = json_pack("{s:s, s:s, s:{s:[{s:s, s:i}, {s:s, s:i}]}}",
	                                          "dir", data_text(output, "dir"), "prefix",
	                                          data_text(output, "prefix"), "lake", "fields",
	                                          "name", "file_path", "id", FILE_PATH_ID, "name",
	                                          "pos", "id", POS_ID);
	const struct duck_stage stage = { .t = t, .output = layout };
	const struct duck_copy copy = { &stage,          &t->session,      select,
		                        DUCK_GROUP_ROWS, .in_order = true, .without_bounds = true };
	roaring_uint32_iterator_t positions;
	roaring_iterator_init(rows, &positions);
	current = &positions;
	const int rc = duck_objects_copy(&copy, written, err);
	current = NULL;
	if (rc < 0)
		return rc;
	json_t *object = json_array_get(written, 0);
	const int64_t deleted = data_get_int(object, "rows", 0);
	INVARIANT((uint64_t)deleted == roaring_bitmap_get_cardinality(rows), err);
	json_object_update_new(object, json_pack("{s:i, s:{s:I, s:I, s:b}}", "rows", 0, "marks",
	                                         "number", (json_int_t)number, "deleted",
	                                         (json_int_t)deleted, "positions", 1));
	json_array_append(list, object);
	return duck_handover_object(&t->session, object, err);
}
