#include "engine/executor/input/live_rows.h"

#include <errno.h>

#include "engine/common/rpc.h"
#include "engine/executor/input/input.h"
#include "engine/executor/input/merge.h"
#include "engine/executor/input/share.h"
#include "engine/executor/scan/deletes.h"
#include "engine/executor/scan/nested.h"
#include "lib/data/json.h"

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
	const struct scan_deletes *d = part->deletes ? part->deletes->data : NULL;
	if (!part->file) {
		*g = (struct group){ file, 0, d ? 8 * (d->bytes - sizeof(*d)) : UINT64_MAX,
			             d ? d->bits : NULL };
		return row < g->rows;
	}
	const struct segment *s = part->file->segment;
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
			duckdb_scalar_function_set_error(
				info, "an object has more rows than its delete vector");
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

bool duck_is_read_by_row(const json_t *input, const json_t *file)
{
	return json_object_get(file, "deleted") || json_object_get(file, "number") ||
	       json_object_get(input, "merge");
}

struct branch { /* objects that one SELECT reads */
	const struct scan_source *objects;
	const json_t *input, *file; /* the first */
	size_t first, end;
	const char *index, *position; /* SQL: of a row's file in the branch, and in that file */
};

static const json_t *file_of(const json_t *input, const struct scan_part *part)
{
	return json_array_get(json_object_get(input, "files"), (size_t)part->version);
}

static bool needs_numbers(const struct scan_part *part)
{
	return part->file || part->deletes || part->number;
}

static bool are_read_alike(const json_t *input, const struct scan_part *a,
                           const struct scan_part *b)
{
	static const char *const fields[] = { "form", "keep", "deletes", "stored" };
	bool alike = !a->file == !b->file && needs_numbers(a) == needs_numbers(b);
	for (size_t i = 0; alike && i < ARRAY_LEN(fields); i++) {
		const json_t *x = json_object_get(file_of(input, a), fields[i]),
			     *y = json_object_get(file_of(input, b), fields[i]);
		alike = x == y || json_equal(x, y);
	}
	return alike;
}

static void add_row_id(const struct branch *b, struct buf *sql)
{
	for (size_t i = b->first; i < b->end; i++)
		(void)buf_addf(sql, "%s%lld", i > b->first ? ", " : "[",
		               (long long)b->objects->parts.v[i].number << RPC_ROW_ID_SHIFT);
	(void)buf_addf(sql, "][CAST(%s AS BIGINT) + 1] + %s", b->index, b->position);
}

/* DuckDB may evaluate a filter on a column before `live`, and a deleted row need not fit the column's new type. */
static void add_columns(const struct branch *b, const struct duck_columns *columns, size_t seen,
                        const char *live, struct buf *sql)
{
	const json_t *forms = duck_file_forms(b->input, b->file);
	for (size_t i = 0; i < seen; i++) {
		const json_t *column = json_array_get(json_object_get(b->input, "columns"), i);
		bool converts =
			live && forms && !duck_is_unchanged(json_array_get(forms, i), column);
		(void)buf_adds(sql, i ? ", " : "SELECT ");
		if (converts)
			(void)buf_addf(sql, "CASE WHEN %s THEN ", live);
		if (json_object_get(b->file, "number") && data_is(column, "name", RPC_ROW_ID))
			add_row_id(b, sql);
		else
			duck_file_value(sql, columns, i, forms);
		(void)buf_adds(sql, converts ? " END AS " : " AS ");
		duck_ident(sql, columns->v[i].name);
	}
}

/* Stored columns that hide DuckDB's virtual ones are renamed while those are read. */
static void add_files(const struct branch *b, struct buf *sql)
{
	const json_t *stored = json_object_get(b->file, "stored");
	if (stored)
		(void)buf_addf(sql, " FROM (SELECT file_index AS %s, file_row_number AS %s",
		               b->index, b->position);
	DATA_EACH(name, stored) {
		(void)buf_addf(sql, ", c%zu AS ", name_at);
		duck_ident(sql, data_str(name).p);
	}
	for (size_t i = b->first; i < b->end; i++) {
		(void)buf_adds(sql, i > b->first ? ", " : " FROM read_parquet([");
		duck_literal(sql, duck_file_path(file_of(b->input, &b->objects->parts.v[i])));
	}
	(void)buf_adds(sql, "])");
	for (size_t i = 0; i < json_array_size(stored); i++)
		(void)buf_addf(sql, "%sc%zu", i ? ", " : " AS f(", i);
	(void)buf_adds(sql, stored ? "))" : "");
}

static int select_branch(const struct branch *b, const struct duck_columns *columns, size_t seen,
                         struct buf *sql, struct err *err)
{
	const struct scan_part *parts = b->objects->parts.v;
	const bool plain = !parts[b->first].file;
	bool inverts = plain && data_get_bool(b->input, "inverted", false), hides = inverts;
	for (size_t i = b->first; i < b->end; i++)
		hides |= parts[i].deletes != NULL;
	autofree char *live =
		hides ? xasprintf("%s" FUNCTION "('%s', %s + %zu, %s)", inverts ? "NOT " : "",
	                          b->objects->token, b->index, b->first, b->position)
		      : NULL;
	(void)buf_adds(sql, sql->len ? " UNION ALL " : "");
	add_columns(b, columns, seen, live, sql);
	add_files(b, sql);
	if (plain && json_object_get(b->file, "keep")) {
		if (duck_share_where(sql, b->input, b->file, err) < 0)
			return err->code;
	} else {
		(void)buf_adds(sql, " WHERE true");
	}
	if (live)
		(void)buf_addf(sql, " AND %s", live);
	if (data_get_bool(b->file, "deletes", false))
		(void)buf_adds(sql, " AND " DUCK_OP " = 0");
	return 0;
}

int duck_live_rows_select(struct scan_source *objects, const json_t *input,
                          const struct duck_columns *columns, size_t seen, struct buf *sql,
                          struct err *err)
{
	struct scan_part *v = objects->parts.v;
	autofree char *index = xasprintf("index_%s", objects->token),
		      *position = xasprintf("position_%s", objects->token);
	for (struct branch b = { objects, .input = input }; b.end < objects->parts.n;) {
		b.first = b.end++;
		b.file = file_of(input, &v[b.first]);
		b.index = json_object_get(b.file, "stored") ? index : "file_index";
		b.position = json_object_get(b.file, "stored") ? position : "file_row_number";
		bool alone = duck_has_largeint(columns, duck_file_forms(input, b.file));
		for (size_t i = b.end; !alone && i < objects->parts.n; i++) {
			const struct scan_part other = v[i];
			if (!are_read_alike(input, &v[b.first], &other))
				continue;
			v[i] = v[b.end];
			v[b.end++] = other;
		}
		if (select_branch(&b, columns, seen, sql, err) < 0)
			return err->code;
	}
	return 0;
}
