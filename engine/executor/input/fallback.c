#include "engine/executor/input/fallback.h"

#include <errno.h>

#include "engine/common/rpc.h"
#include "engine/common/exchange/wide_type.h"
#include "engine/common/types/names.h"
#include "engine/executor/input/input.h"
#include "engine/executor/input/merge.h"
#include "engine/executor/input/share.h"
#include "engine/executor/scan/deletes.h"
#include "engine/executor/scan/nested.h"
#include "lib/data/json.h"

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

int duck_fallback_register(duckdb_connection con, struct err *err)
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
	duckdb_scalar_function_set_name(f, DUCK_IS_LIVE);
	duckdb_scalar_function_set_function(f, is_live);
	duckdb_state state = duckdb_register_scalar_function(con, f);
	duckdb_destroy_scalar_function(&f);
	return state == DuckDBError ? err_set(err, -EIO, "cannot register " DUCK_IS_LIVE) : 0;
}

struct duck_row_names duck_fallback_names(const struct exec_file *file)
{
	return file->stored ? (struct duck_row_names){ "__roost_file_index", "__roost_file_row" }
	                    : (struct duck_row_names){ "file_index", "file_row_number" };
}

/* Stored columns that hide DuckDB's virtual ones are renamed while those are read. */
void duck_fallback_parquet(struct buf *sql, const struct exec_file *first, const char *paths)
{
	const struct duck_row_names names = duck_fallback_names(first);
	if (first->stored)
		(void)buf_addf(sql, "(SELECT file_index AS %s, file_row_number AS %s", names.index,
		               names.position);
	DATA_EACH(name, first->stored) {
		(void)buf_addf(sql, ", c%zu AS ", name_at);
		duck_ident(sql, data_str(name).p);
	}
	(void)buf_addf(sql, "%sread_parquet(%s, hive_partitioning = false)",
	               first->stored ? " FROM " : "", paths);
	for (size_t i = 0; i < json_array_size(first->stored); i++)
		(void)buf_addf(sql, "%sc%zu", i ? ", " : " AS f(", i);
	(void)buf_adds(sql, first->stored ? "))" : "");
}

struct branch { /* objects that one SELECT reads */
	const struct scan_source *objects;
	const json_t *input;
	const struct exec_file *files, *file; /* of the table; the first of the branch */
	size_t first, end;
	struct duck_row_names names;
};

static bool is_same(const json_t *a, const json_t *b)
{
	return a == b || json_equal(a, b);
}

static bool belongs(const struct branch *b, const struct scan_part *part)
{
	const struct scan_part *first = &b->objects->parts.v[b->first];
	const struct exec_file *x = b->file, *y = &b->files[part->version];
	return !first->file == !part->file && !first->deletes == !part->deletes &&
	       str_eq(str_of(x->form), str_of(y->form)) && x->has_tombstones == y->has_tombstones &&
	       is_same(x->keep, y->keep) && is_same(x->stored, y->stored);
}

static void add_row_id(const struct branch *b, struct buf *sql)
{
	for (size_t i = b->first; i < b->end; i++)
		(void)buf_addf(sql, "%s%lld", i > b->first ? ", " : "[",
		               (long long)b->objects->parts.v[i].number << RPC_ROW_ID_SHIFT);
	(void)buf_addf(sql, "][CAST(%s AS BIGINT) + 1] + %s", b->names.index, b->names.position);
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
		if (b->file->number && data_is(column, "name", RPC_ROW_ID))
			add_row_id(b, sql);
		else
			duck_file_value(sql, columns, i, forms);
		(void)buf_adds(sql, converts ? " END AS " : " AS ");
		duck_ident(sql, columns->v[i].name);
	}
}

static void add_files(const struct branch *b, struct buf *sql)
{
	_cleanup_buf_ struct buf paths = BUF_INIT(DUCK_SQL_MAX);
	for (size_t i = b->first; i < b->end; i++) {
		(void)buf_adds(&paths, i > b->first ? ", " : "[");
		duck_literal(&paths, b->files[b->objects->parts.v[i].version].path);
	}
	(void)buf_addc(&paths, ']');
	(void)buf_adds(sql, " FROM ");
	duck_fallback_parquet(sql, b->file, buf_cstr(&paths));
	sql->overflow |= paths.overflow;
}

static int select_branch(const struct branch *b, const struct duck_columns *columns, size_t seen,
                         struct buf *sql, struct err *err)
{
	const struct scan_part *parts = b->objects->parts.v;
	const bool plain = !parts[b->first].file;
	bool inverts = plain && data_get_bool(b->input, "inverted", false),
	     hides = inverts || parts[b->first].deletes;
	autofree char *live =
		hides ? xasprintf("%s" DUCK_IS_LIVE "('%s', %s + %zu, %s)", inverts ? "NOT " : "",
	                          b->objects->token, b->names.index, b->first, b->names.position)
		      : NULL;
	(void)buf_adds(sql, sql->len ? " UNION ALL " : "");
	add_columns(b, columns, seen, live, sql);
	add_files(b, sql);
	if (plain && b->file->keep) {
		if (duck_share_where(sql, b->input, b->file->keep, err) < 0)
			return err->code;
	} else {
		(void)buf_adds(sql, " WHERE true");
	}
	if (live)
		(void)buf_addf(sql, " AND %s", live);
	if (b->file->has_tombstones)
		(void)buf_adds(sql, " AND " DUCK_OP " = 0");
	return 0;
}

/* In a column's type, in one that it had, or perhaps in an input of its expression. */
static bool has_largeint(const struct duck_columns *columns, const json_t *forms)
{
	bool any = false;
	for (size_t i = 0; i < columns->n; i++) {
		const json_t *form = json_array_get(forms, i);
		any |= columns->v[i].type == XCHG_HUGEINT ||
		       types_holds(xchg_inside(&columns->v[i]), TYPES_LARGEINT) ||
		       json_object_get(form, "sql");
		DATA_EACH(type, json_object_get(form, "types"))
			any |= types_holds(data_str(type).p, TYPES_LARGEINT);
	}
	return any;
}

int duck_fallback_select(const struct duck_table *table, struct scan_source *objects, size_t seen,
                         struct buf *sql, struct err *err)
{
	const struct duck_columns *columns = table->columns;
	struct scan_part *v = objects->parts.v;
	for (struct branch b = { objects, table->input, .files = table->files };
	     b.end < objects->parts.n;) {
		b.first = b.end++;
		b.file = &b.files[v[b.first].version];
		b.names = duck_fallback_names(b.file);
		/* Before format 12 LARGEINT was stored as DOUBLE, and a list of files takes the types of its first. */
		bool alone = has_largeint(columns, duck_file_forms(b.input, b.file));
		for (size_t i = b.end; !alone && i < objects->parts.n; i++) {
			const struct scan_part other = v[i];
			if (!belongs(&b, &other))
				continue;
			v[i] = v[b.end];
			v[b.end++] = other;
		}
		if (select_branch(&b, columns, seen, sql, err) < 0)
			return err->code;
	}
	return 0;
}
