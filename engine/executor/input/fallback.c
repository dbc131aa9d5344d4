#include "engine/executor/input/fallback.h"

#include <errno.h>

#include "engine/common/rpc.h"
#include "engine/common/exchange/wide_type.h"
#include "engine/common/formats/field_member.h"
#include "engine/common/types/decimal256.h"
#include "engine/common/types/names.h"
#include "engine/executor/input/input.h"
#include "engine/executor/input/merge.h"
#include "engine/executor/input/share.h"
#include "engine/executor/lake/lake.h"
#include "engine/executor/scan/cursor.h"
#include "engine/executor/scan/deletes.h"
#include "engine/executor/scan/nested.h"
#include "lib/data/json.h"

/* (token of a source, index of its part, position, column): the bytes of a string, or the text of a number or of a time's count.
 * The name ends with the number of lists around the bytes. */
#define DUCK_STORED_BYTES "roost_stored_bytes"

struct group { /* the row group of the previous row */
	uint64_t file, first, rows;
	const uint64_t *deleted; /* NULL: none */
	uint32_t index;
};

static bool find_group(const struct scan_source *keys, uint64_t file, uint64_t row, struct group *g)
{
	if (!keys || file >= keys->parts.n)
		return false;
	const struct scan_part *part = &keys->parts.v[file];
	const struct scan_deletes *d = part->deletes ? part->deletes->data : NULL;
	if (!part->file) {
		*g = (struct group){ file, 0, d ? 8 * (d->bytes - sizeof(*d)) : UINT64_MAX,
			             d ? d->bits : NULL, 0 };
		return row < g->rows;
	}
	const struct segment *s = part->file->segment;
	for (uint64_t i = 0, first = 0; i < s->n_groups; first += s->group_rows[i++]) {
		if (row - first >= s->group_rows[i])
			continue;
		*g = (struct group){ file, first, s->group_rows[i],
			             d && d->rows ? d->bits + i * SEGMENT_GROUP_WORDS : NULL,
			             (uint32_t)i };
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

static int find_stored(const struct scan_file *file, const char *column, struct scan_type *ret_type)
{
	const int at = file ? segment_find(file->segment, column) : -1;
	return at >= 0 && scan_type_parse(file->segment->columns[at].type, ret_type) ? at : -1;
}

static struct scan_block *read_stored(struct scan_reader *r, struct scan_file *file, uint32_t group,
                                      const char *column, struct scan_type *ret_type)
{
	const int at = find_stored(file, column, ret_type);
	if (at >= 0)
		return scan_reader_page(r, file, (uint32_t)at, group);
	(void)err_set(
		&r->err, -EINVAL,
		"cannot read column '%s', which has over 38 digits or false NULL counts, from "
		"a Parquet file that is damaged or uses a codec other than Snappy, gzip, Brotli, "
		"zstd and LZ4_RAW",
		column);
	return NULL;
}

static struct str bytes_at(const struct scan_type *type, const struct segment_page *page,
                           size_t row, char text[TYPES_BIG_TEXT])
{
	if (type->kind == SEGMENT_BYTES)
		return segment_string(page, row);
	if (!scan_is_float(type)) {
		struct types_big number;
		types_big_of_integer(segment_wide(page, row), (int)type->scale, &number);
		return types_big_text(&number, text);
	}
	const union {
		int64_t bits;
		float narrow;
		double wide;
	} real = { scan_float_order(type->width, (int64_t)segment_wide(page, row)) };
	(void)snprintf(text, TYPES_BIG_TEXT, "%.17g",
	               type->width == sizeof(float) ? real.narrow : real.wide);
	return str_of(text);
}

static void stored_bytes(duckdb_function_info info, duckdb_data_chunk args, duckdb_vector out)
{
	const idx_t n = duckdb_data_chunk_get_size(args);
	if (!n)
		return;
	autofree char *token = str_dup(scan_vector_string(argument(args, 0))),
		      *column = str_dup(scan_vector_string(argument(args, 3)));
	_cleanup_(scan_source_releasep) struct scan_source *holder = scan_source_find(token);
	const uint64_t *files = argument(args, 1), *rows = argument(args, 2);
	struct scan_reader reader = { 0 };
	struct scan_block *page = NULL;
	struct scan_type type = { 0 };
	char text[TYPES_BIG_TEXT];
	struct group g = { 0 };
	_cleanup_(scan_shape_freep) struct scan_shape *shape = scan_shape_new(out);
	for (idx_t i = 0; i < n; i++) {
		if (!page || files[i] != g.file || rows[i] - g.first >= g.rows) {
			scan_cache_release(TAKE_PTR(page));
			if (find_group(holder, files[i], rows[i], &g))
				page = read_stored(&reader, holder->parts.v[g.file].file, g.index,
				                   column, &type);
		}
		if (!page) {
			duckdb_scalar_function_set_error(
				info, reader.err.code
					      ? reader.err.msg
					      : "a file has more rows than its footer declares");
			break;
		}
		if (segment_is_null(page->data, rows[i] - g.first)) {
			scan_nested_null(shape, out, i);
			continue;
		}
		const struct str value = bytes_at(&type, page->data, rows[i] - g.first, text);
		if (type.id != XCHG_NESTED) {
			duckdb_vector_assign_string_element_len(out, i, value.p, value.len);
		} else if (!scan_nested_read(shape, value, out, i)) {
			duckdb_scalar_function_set_error(info,
			                                 "a nested value of a file is damaged");
			break;
		}
	}
	scan_cache_release(page);
	scan_reader_close(&reader);
}

bool duck_fallback_misreads(const json_t *stored)
{
	return json_object_get(stored, "wide") || json_object_get(stored, "masked");
}

static char *bytes_sql(const char *column, int lists, struct duck_fallback_row row)
{
	autofree char *name = duck_quoted(column, '\'');
	return xasprintf(DUCK_STORED_BYTES "%d('%s', CAST(%s AS UBIGINT), %s, %s)", lists,
	                 row.holder->token, row.index, row.position, name);
}

char *duck_fallback_value(const json_t *stored, const char *column, struct duck_fallback_row row)
{
	const enum types_kind kind = types_kind_of(data_text(stored, "type"));
	autofree char *bytes = bytes_sql(data_text(stored, "name"), 0, row);
	if (json_object_get(stored, "wide") || kind == TYPES_VARBINARY)
		return TAKE_PTR(bytes);
	return xasprintf(
		kind == TYPES_DATE ? "cast_to_type(DATE '1970-01-01' + decode(%s)::INTEGER, %s)"
		: kind == TYPES_DATETIME ? "cast_to_type(make_timestamp(decode(%s)::BIGINT), %s)"
					 : "cast_to_type(decode(%s), %s)",
		bytes, column);
}

void duck_fallback_hold(struct scan_source *holder, const char *path)
{
	struct scan_part part = { 0 };
	(void)scan_cache_open(path, &part.file, &(struct err)ERR_INIT);
	vec_push(&holder->parts, part);
}

static bool decodes(const struct scan_source *holder, const char *column)
{
	struct scan_type type;
	for (size_t i = 0; i < holder->parts.n; i++)
		if (find_stored(holder->parts.v[i].file, column, &type) < 0)
			return false;
	return true;
}

bool duck_fallback_decodes(const struct scan_source *holder, const json_t *stored)
{
	return decodes(holder, data_text(stored, "name"));
}

struct supply {
	const char *column;
	struct duck_fallback_row row;
	size_t leaves;
};

static bool supply(struct supply *s, json_t *stored, int lists)
{
	bool all = true;
	DATA_EACH(kid, field_kids(stored))
		all &= supply(s, kid, lists + !data_is(stored, "kind", "struct"));
	if (!json_object_get(stored, "wide"))
		return all;
	autofree char *name = field_member_wide_name(s->column, s->leaves++);
	if (!name || lists > FIELD_DEPTH_MAX || !decodes(s->row.holder, name))
		return false;
	autofree char *bytes = bytes_sql(name, lists, s->row);
	json_object_set_new(stored, "bytes_sql", json_string(bytes));
	return true;
}

bool duck_fallback_supply(json_t *stored, struct duck_fallback_row row)
{
	return supply(&(struct supply){ data_text(stored, "name"), row, 0 }, stored, 0);
}

static bool add_function(duckdb_connection con, const char *name, duckdb_scalar_function_t run,
                         duckdb_type result, int lists, size_t n_parameters)
{
	static const duckdb_type parameters[] = { DUCKDB_TYPE_VARCHAR, DUCKDB_TYPE_UBIGINT,
		                                  DUCKDB_TYPE_BIGINT, DUCKDB_TYPE_VARCHAR };
	duckdb_scalar_function f = duckdb_create_scalar_function();
	duckdb_logical_type type = duckdb_create_logical_type(result);
	for (int i = 0; i < lists; i++) {
		duckdb_logical_type item = type;
		type = duckdb_create_list_type(item);
		duckdb_destroy_logical_type(&item);
	}
	duckdb_scalar_function_set_return_type(f, type);
	duckdb_destroy_logical_type(&type);
	for (size_t i = 0; i < n_parameters; i++) {
		type = duckdb_create_logical_type(parameters[i]);
		duckdb_scalar_function_add_parameter(f, type);
		duckdb_destroy_logical_type(&type);
	}
	duckdb_scalar_function_set_name(f, name);
	duckdb_scalar_function_set_function(f, run);
	if (result == DUCKDB_TYPE_BLOB) /* it returns NULL for arguments that are not */
		duckdb_scalar_function_set_special_handling(f);
	duckdb_state state = duckdb_register_scalar_function(con, f);
	duckdb_destroy_scalar_function(&f);
	return state == DuckDBSuccess;
}

int duck_fallback_register(duckdb_connection con, struct err *err)
{
	bool added = add_function(con, DUCK_IS_LIVE, is_live, DUCKDB_TYPE_BOOLEAN, 0, 3);
	for (int lists = 0; added && lists <= FIELD_DEPTH_MAX; lists++) {
		autofree char *name = xasprintf(DUCK_STORED_BYTES "%d", lists);
		added = add_function(con, name, stored_bytes, DUCKDB_TYPE_BLOB, lists, 4);
	}
	return added ? 0 : err_set(err, -EIO, "cannot register the functions on a file's rows");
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
	(void)buf_addf(sql, "%sread_parquet(%s, hive_partitioning = false, can_have_nan = true)",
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
