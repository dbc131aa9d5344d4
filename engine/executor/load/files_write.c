/* INSERT INTO FILES(). A CSV row is built as one string, because DuckDB's dialect differs from StarRocks'. */
#include <errno.h>
#include <sys/stat.h>

#include "engine/executor/load/files.h"
#include "engine/executor/lake/lake.h"
#include "engine/executor/output/handover.h"
#include "engine/executor/output/output.h"
#include "lib/base/invariant.h"
#include "lib/data/json.h"

enum { GROUP_ROWS = 122880, ROW_BYTES = 256 };

static char *quoted_option(const json_t *unload, const char *path, const char *absent)
{
	return duck_quoted(data_get_str(unload, path) ? data_text(unload, path) : absent, '\'');
}

/* Without enclose or escape, a value with a separator in it cannot be read back. */
static void add_csv_field(const json_t *unload, const char *text, const char *column,
                          struct buf *sql)
{
	autofree char *separator = quoted_option(unload, "csv.column_separator", "\t"),
		      *delimiter = quoted_option(unload, "csv.row_delimiter", "\n");
	autofree char *quote = quoted_option(unload, "csv.enclose", ""),
		      *escape =
			      quoted_option(unload, "csv.escape", data_text(unload, "csv.enclose"));
	autofree char *value = xasprintf("replace(%1$s, %2$s, %2$s || %2$s)", text, escape);
	autofree char *why = xasprintf("A value of column %s contains the column separator or the "
	                               "row delimiter; set \"csv.enclose\"",
	                               column);
	autofree char *message = duck_quoted(why, '\'');
	(void)buf_adds(sql, "coalesce(");
	if (data_get(unload, "csv.enclose"))
		(void)buf_addf(sql, "%1$s || replace(%2$s, %1$s, %3$s || %1$s) || %1$s", quote,
		               strcmp(quote, escape) == 0 ? text : value, escape);
	else if (data_get(unload, "csv.escape"))
		(void)buf_addf(sql,
		               "replace(replace(%1$s, %2$s, %4$s || %2$s), %3$s, %4$s || %3$s)",
		               value, separator, delimiter, escape);
	else
		(void)buf_addf(sql,
		               "CASE WHEN contains(%1$s, %2$s) OR contains(%1$s, %3$s) THEN "
		               "error(%4$s) ELSE %1$s END",
		               text, separator, delimiter, message);
	(void)buf_adds(sql, ", '\\N')");
}

/* Without an escape character, the string \N would be read as NULL, also in quotes. */
static void add_csv_string(const json_t *unload, const char *text, const char *column,
                           struct buf *sql)
{
	const char *quote = data_text(unload, "csv.enclose"),
		   *escape = data_text(unload, "csv.escape");
	const bool escapes = *escape && strcmp(escape, quote) != 0;
	autofree char *written = escapes ? xasprintf("%1$s%2$s\\N%1$s", quote, escape)
	                                 : xasprintf("A value of column %s is \\N, which would be "
	                                             "read as NULL; set \"csv.escape\"",
	                                             column);
	autofree char *literal = duck_quoted(written, '\'');
	(void)buf_addf(sql, "CASE WHEN %s = '\\N' THEN %s(%s) ELSE ", text, escapes ? "" : "error",
	               literal);
	add_csv_field(unload, text, column, sql);
	(void)buf_adds(sql, " END");
}

/* The expression of a data row, or of the header. */
static void add_csv_row(const json_t *unload, const struct duck_columns *columns, bool header,
                        struct buf *sql)
{
	autofree char *separator = quoted_option(unload, "csv.column_separator", "\t");
	(void)buf_addf(sql, "concat_ws(%s", separator);
	for (size_t i = 0; i < columns->n; i++) {
		autofree char *name = xasprintf("c%zu", i),
			      *decimal = duck_decimal256_text(&columns->v[i], name);
		autofree char *text =
			header ? duck_quoted(columns->v[i].name, '\'')
			       : xasprintf("%s(c%zu)::VARCHAR",
		                           columns->v[i].type == XCHG_NESTED ? "to_json"
		                           : columns->v[i].type == XCHG_BLOB ? "hex"
		                                                             : "",
		                           i);
		(void)buf_adds(sql, ", ");
		if (columns->v[i].type == XCHG_VARCHAR && !header)
			add_csv_string(unload, text, columns->v[i].name, sql);
		else
			add_csv_field(unload, decimal && !header ? decimal : text,
			              columns->v[i].name, sql);
	}
	(void)buf_addc(sql, ')');
}

/* DuckDB writes the column's name as the header. */
static int add_csv(struct duck_task *t, const json_t *unload, const struct duck_columns *columns,
                   struct buf *sql, struct err *err)
{
	_cleanup_buf_ struct buf select = BUF_INIT(DUCK_SQL_MAX);
	autofree char *header = NULL;
	(void)buf_adds(&select, "SELECT ");
	add_csv_row(unload, columns, true, &select);
	if (data_get_bool(unload, "header", false) &&
	    duck_value(&t->session, buf_cstr(&select), &header, err) < 0)
		return err->code;
	add_csv_row(unload, columns, false, sql);
	(void)buf_adds(sql, " AS ");
	duck_ident(sql, header ? header : "__roost_line");
	return 0;
}

static int add_select(struct duck_task *t, const json_t *unload, const struct duck_columns *columns,
                      struct buf *sql, struct err *err)
{
	bool csv = data_get(unload, "csv");
	(void)buf_adds(sql, "SELECT ");
	if (csv && add_csv(t, unload, columns, sql, err) < 0)
		return err->code;
	for (size_t i = 0; i < columns->n; i++) {
		autofree char *name = xasprintf("c%zu", i);
		if (csv && !data_has(data_get(unload, "partition_by"), columns->v[i].name))
			continue;
		(void)buf_adds(sql, csv || i ? ", " : "");
		autofree char *decimal = duck_decimal256_text(&columns->v[i], name);
		if (decimal)
			(void)buf_adds(sql, decimal);
		else if (columns->v[i].type == XCHG_HUGEINT) /* DuckDB would write a DOUBLE */
			(void)buf_addf(sql, "%s::DECIMAL(38, 0)", name);
		else
			duck_cast(sql, &columns->v[i], name);
		(void)buf_adds(sql, " AS ");
		duck_ident(sql, columns->v[i].name);
	}
	(void)buf_addf(sql, " FROM (%s\n) AS f(", t->fragment);
	for (size_t i = 0; i < columns->n; i++)
		(void)buf_addf(sql, "c%zu%s", i, i + 1 < columns->n ? ", " : ")");
	return 0;
}

static void add_options(const json_t *unload, struct buf *sql)
{
	autofree char *delimiter = quoted_option(unload, "csv.row_delimiter", "\n"),
		      *compression = quoted_option(unload, "compression", "");
	long long bytes = data_get_int(unload, "file_bytes", 0), rows = bytes / ROW_BYTES + 1;
	if (data_get(unload, "csv"))
		(void)buf_addf(sql, "FORMAT csv, QUOTE '', ESCAPE '', NEW_LINE %s, HEADER %d",
		               delimiter, data_get_bool(unload, "header", false));
	else /* a file can end only with a row group */
		(void)buf_addf(sql,
		               "FORMAT parquet, WRITE_PARTITION_COLUMNS true, ROW_GROUP_SIZE %lld",
		               bytes && rows < GROUP_ROWS ? rows : GROUP_ROWS);
	if (bytes)
		(void)buf_addf(sql, ", FILE_SIZE_BYTES %lld", bytes);
	DATA_EACH(name, data_get(unload, "partition_by")) {
		(void)buf_adds(sql, name_at ? ", " : ", PARTITION_BY (");
		duck_ident(sql, data_str(name).p);
	}
	(void)buf_addf(sql, "%s, COMPRESSION %s, RETURN_FILES true",
	               data_get(unload, "partition_by.0") ? ")" : "", compression);
}

/* Removes the listed files from `uploads`. */
static void list_files(duckdb_result *result, size_t root_len, json_t *uploads, json_t *reply)
{
	duckdb_data_chunk chunk = duckdb_fetch_chunk(*result);
	duckdb_vector list = duckdb_data_chunk_get_vector(chunk, 1);
	duckdb_string_t *paths = duckdb_vector_get_data(duckdb_list_vector_get_child(list));
	json_int_t rows = *(int64_t *)duckdb_vector_get_data(
			   duckdb_data_chunk_get_vector(chunk, 0)),
		   bytes = 0;
	json_t *objects = json_array();
	for (idx_t i = 0; rows && i < duckdb_list_vector_get_size(list); i++) {
		autofree char *path =
			xstrndup(duckdb_string_t_data(&paths[i]), duckdb_string_t_length(paths[i]));
		const char *below = path + root_len, *slash = strrchr(below, '/');
		struct stat st;
		bytes += stat(path, &st) == 0 ? st.st_size : 0;
		json_array_append_new(objects, json_pack("{s:s, s:O*, s:s%}", "path", path,
		                                         "upload", json_object_get(uploads, path),
		                                         "directory", slash ? below + 1 : "",
		                                         slash ? (size_t)(slash - below) : 0));
		(void)json_object_del(uploads, path);
	}
	duckdb_destroy_data_chunk(&chunk);
	json_object_update_new(reply, json_pack("{s:I, s:I, s:o}", "rows", rows, "bytes", bytes,
	                                        "objects", objects));
}

int duck_files_output(struct duck_task *t, const json_t *output, json_t *reply, struct err *err)
{
	const json_t *unload = json_object_get(output, "unload");
	_cleanup_columns_ struct duck_columns columns = { 0 };
	_cleanup_buf_ struct buf sql = BUF_INIT(DUCK_SQL_MAX);
	_cleanup_(duckdb_destroy_prepare) duckdb_prepared_statement select = NULL, copy = NULL;
	_cleanup_(duckdb_destroy_result) duckdb_result result = { 0 };
	autofree char *root = xasprintf("%s/unload", data_text(output, "dir"));
	(void)buf_adds(&sql, "COPY (");
	if (duck_columns_parse(data_get(output, "columns"), &columns, err) < 0 ||
	    duck_task_prepare(t, &select, err) < 0 ||
	    add_select(t, unload, &columns, &sql, err) < 0)
		return err->code;
	(void)buf_adds(&sql, ") TO ");
	duck_literal(&sql, root);
	(void)buf_adds(&sql, " (");
	add_options(unload, &sql);
	if (!data_get(unload, "csv"))
		(void)buf_addf(&sql, ", ROW_GROUP_SIZE_BYTES %lld",
		               (long long)duck_row_group_bytes(t));
	(void)buf_addc(&sql, ')');
	if (duck_prepare(&t->session, buf_cstr(&sql), &copy, err) < 0)
		return err->code;
	struct duck_handover *handover =
		duck_handover_begin(&t->session, root, !data_get(unload, "csv"));
	const duckdb_state state = duckdb_execute_prepared(copy, &result);
	_cleanup_json_ json_t *uploads = duck_handover_end(handover, err);
	if (!uploads)
		return err->code;
	if (state == DuckDBError)
		return duck_fail(&t->session, duckdb_result_error_type(&result),
		                 duckdb_result_error(&result), err);
	list_files(&result, strlen(root), uploads, reply);
	INVARIANT(!json_object_size(uploads), err);
	return 0;
}
