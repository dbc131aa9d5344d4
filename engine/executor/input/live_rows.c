#include "engine/executor/input/live_rows.h"

#include <errno.h>

#include "engine/executor/input/input.h"
#include "engine/executor/scan/deletes.h"
#include "engine/executor/scan/nested.h"

#define FUNCTION "roost_is_live"

struct group { /* the row group of the previous row */
	uint64_t file, first, rows;
	const uint64_t *deleted; /* NULL: none */
};

static bool find_group(const struct scan_source *keys, uint64_t file, uint64_t row, struct group *g)
{
	if (!keys || file >= keys->parts.n)
		return false;
	const struct scan_part *part = &keys->parts.v[file];
	const struct segment *s = part->file->segment;
	const struct scan_deletes *d = part->deletes ? part->deletes->data : NULL;
	for (uint64_t i = 0, first = 0; i < s->n_groups; first += s->group_rows[i++]) {
		if (row - first >= s->group_rows[i])
			continue;
		*g = (struct group){ file, first, s->group_rows[i],
			             d && d->rows ? d->bits + i * SEGMENT_GROUP_WORDS : NULL };
		return true;
	}
	return false;
}

static void *argument(duckdb_data_chunk args, idx_t i)
{
	return duckdb_vector_get_data(duckdb_data_chunk_get_vector(args, i));
}

static void is_live(duckdb_function_info info, duckdb_data_chunk args, duckdb_vector out)
{
	idx_t n = duckdb_data_chunk_get_size(args);
	if (!n)
		return;
	autofree char *token = str_dup(scan_vector_string(argument(args, 0)));
	_cleanup_(scan_source_releasep) struct scan_source *keys = scan_source_find(token);
	const uint64_t *files = argument(args, 1), *rows = argument(args, 2);
	bool *live = duckdb_vector_get_data(out);
	struct group g = { 0 };
	for (idx_t i = 0; i < n; i++) {
		if ((files[i] != g.file || rows[i] - g.first >= g.rows) &&
		    !find_group(keys, files[i], rows[i], &g)) {
			duckdb_scalar_function_set_error(info, "the cached keys lack a row");
			return;
		}
		live[i] = !g.deleted || !segment_bit(g.deleted, rows[i] - g.first);
	}
}

int duck_live_rows_register(duckdb_connection con, struct err *err)
{
	static const duckdb_type parameters[] = { DUCKDB_TYPE_VARCHAR, DUCKDB_TYPE_UBIGINT,
		                                  DUCKDB_TYPE_BIGINT };
	duckdb_scalar_function f = duckdb_create_scalar_function();
	duckdb_logical_type type = duckdb_create_logical_type(DUCKDB_TYPE_BOOLEAN);
	duckdb_scalar_function_set_return_type(f, type);
	duckdb_destroy_logical_type(&type);
	for (size_t i = 0; i < ARRAY_LEN(parameters); i++) {
		type = duckdb_create_logical_type(parameters[i]);
		duckdb_scalar_function_add_parameter(f, type);
		duckdb_destroy_logical_type(&type);
	}
	duckdb_scalar_function_set_name(f, FUNCTION);
	duckdb_scalar_function_set_function(f, is_live);
	duckdb_state state = duckdb_register_scalar_function(con, f);
	duckdb_destroy_scalar_function(&f);
	return state == DuckDBError ? err_set(err, -EIO, "cannot register " FUNCTION) : 0;
}

void duck_live_rows_select(const struct scan_source *keys, const json_t *files,
                           const struct duck_columns *columns, size_t seen, struct buf *sql)
{
	size_t step = duck_has_largeint(columns, NULL) ? 1 : keys->parts.n;
	for (size_t first = 0; first < keys->parts.n; first += step) {
		(void)buf_adds(sql, sql->len ? " UNION ALL " : "");
		duck_select_list(sql, columns, seen, NULL);
		for (size_t i = first; i < first + step; i++) {
			size_t at = (size_t)keys->parts.v[i].version;
			(void)buf_adds(sql, i > first ? ", " : " FROM read_parquet([");
			duck_literal(sql, duck_file_path(json_array_get(files, at)));
		}
		(void)buf_addf(sql,
		               "]) WHERE " FUNCTION "('%s', file_index + %zu, file_row_number)",
		               keys->token, first);
	}
}
