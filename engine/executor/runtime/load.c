#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <sys/stat.h>
#include <unistd.h>

#include "engine/executor/runtime/load_priv.h"
#include "lib/base/fd.h"
#include "lib/base/str.h"
#include "lib/data/json.h"

#define LIST                                                                          \
	"'the file is a list of JSON values: set strip_outer_array to true, so that " \
	"each of them becomes a row'"

static const char *option(const struct duck_load *l, const char *name, const char *absent)
{
	const char *text = data_get_str(l->options, name);
	return text ? text : absent;
}

/* The fields of the file: options.columns, else the columns themselves. */
static size_t field_count(const struct duck_load *l)
{
	size_t n = json_array_size(data_get(l->options, "columns"));
	if (n)
		return n;
	DATA_EACH(c, json_object_get(l->input, "columns"))
		n += !json_object_get(c, "generated"); /* those come last */
	return n;
}

static const char *field_name(const struct duck_load *l, size_t at)
{
	const json_t *names = data_get(l->options, "columns");
	if (json_array_size(names) == 0)
		return l->columns->v[at].name;
	const char *name = json_string_value(json_array_get(names, at));
	return name ? name : "";
}

/* The field that column c comes from; field_count() for none. */
static size_t field_of(const struct duck_load *l, size_t c)
{
	size_t n = field_count(l);
	for (size_t i = 0; i < n; i++)
		if (str_caseeqs(str_of(field_name(l, i)), l->columns->v[c].name))
			return i;
	return n;
}

static void named_literal(struct buf *sql, const char *name, const char *value)
{
	(void)buf_addf(sql, ", %s = ", name);
	duck_literal(sql, value);
}

static const char *null_marker(const struct duck_load *l)
{
	return option(l, "null_marker", "\\N");
}

/* DuckDB takes no escape that the text for NULL has, such as \: the fields are texts then, and NULL is put in later. */
static bool null_is_escaped(const struct duck_load *l)
{
	const char *escape = option(l, "escape", "");
	return *escape && strchr(null_marker(l), *escape);
}

static bool computes(const struct duck_load *l)
{
	return json_object_size(data_get(l->options, "expressions")) > 0;
}

static bool is_time(const struct xchg_column *c)
{
	return c->type == XCHG_DATE || c->type == XCHG_TIMESTAMP;
}

static bool is_whole(const struct xchg_column *c)
{
	return c->type == XCHG_TINYINT || c->type == XCHG_SMALLINT || c->type == XCHG_INTEGER ||
	       c->type == XCHG_BIGINT;
}

/* One file, or a list of several that are written alike. */
static void paths(const struct duck_load *l, struct buf *sql)
{
	const json_t *path = json_object_get(l->input, "path");
	size_t n = json_array_size(path);
	(void)buf_adds(sql, n ? "[" : "");
	for (size_t i = 0; i < (n ? n : 1); i++) {
		(void)buf_adds(sql, i ? ", " : "");
		duck_literal(sql, json_string_value(n ? json_array_get(path, i) : path));
	}
	(void)buf_adds(sql, n ? "]" : "");
}

static void csv_source(const struct duck_load *l, struct buf *sql)
{
	(void)buf_adds(sql, "read_csv(");
	paths(l, sql);
	(void)buf_adds(sql, ", auto_detect = false, header = false, store_rejects = true");
	named_literal(sql, "delim", option(l, "column_separator", "\t"));
	named_literal(sql, "quote", option(l, "enclose", ""));
	/* Without an escape an enclose inside is doubled, as in RFC 4180 and StarRocks. */
	named_literal(sql, "escape", option(l, "escape", option(l, "enclose", "")));
	named_literal(sql, "nullstr", null_is_escaped(l) ? "\1NULL\1" : null_marker(l));
	(void)buf_addf(sql, ", skip = %" PRId64, data_get_int(l->options, "skip_header", 0));
	(void)buf_adds(sql, ", columns = {");
	for (size_t i = 0; i < field_count(l); i++) {
		(void)buf_addf(sql, "%s'f%zu': 'VARCHAR'", i ? ", " : "", i);
	}
	(void)buf_adds(sql, "})");
}

/* What lies at json_root; an empty file of its kind gives a row less, a wrong path its name. */
static void rooted_source(const struct duck_load *l, const char *root, bool array, struct buf *sql)
{
	autofree char *why = xasprintf("json_root: there is no %s in the file", root);
	_cleanup_buf_ struct buf value = BUF_INIT(DUCK_SQL_MAX);
	(void)buf_adds(&value, "coalesce(json_extract(json, ");
	duck_literal(&value, root);
	(void)buf_adds(&value, "), error(");
	duck_literal(&value, why);
	(void)buf_adds(&value, "))");
	(void)buf_addf(sql,
	               array ? "(SELECT unnest(CAST(%s AS JSON[])) AS json FROM "
	                     : "(SELECT %s AS json FROM ",
	               buf_cstr(&value));
	(void)buf_adds(sql, "read_json_objects(");
	paths(l, sql);
	(void)buf_adds(sql, ", format = 'unstructured', maximum_object_size = 67108864))");
}

static void json_source(const struct duck_load *l, struct buf *sql)
{
	bool array = data_get_bool(l->options, "strip_outer_array", false);
	const char *root = data_get_str(l->options, "json_root");
	if (root) {
		rooted_source(l, root, array, sql);
		return;
	}
	(void)buf_adds(sql, array ? ""
	                          : "(SELECT CASE WHEN left(json, 1) = '[' THEN error(" LIST
	                            ") ELSE json END AS json FROM ");
	(void)buf_adds(sql, "read_json_objects(");
	paths(l, sql);
	named_literal(sql, "format", array ? "array" : "unstructured");
	(void)buf_adds(sql, ", maximum_object_size = 67108864)");
	(void)buf_adds(sql, array ? "" : ")");
}

/* Field n of an object, as text. */
static void json_field(const struct duck_load *l, size_t field, struct buf *sql)
{
	const char *path =
		json_string_value(json_array_get(data_get(l->options, "jsonpaths"), field));
	_cleanup_buf_ struct buf own = BUF_INIT(DUCK_SQL_MAX);
	(void)buf_adds(&own, "$.");
	duck_ident(&own, field_name(l, field));
	(void)buf_adds(sql, "json_extract_string(json, ");
	duck_literal(sql, path ? path : buf_cstr(&own));
	(void)buf_addc(sql, ')');
}

static void csv_field(const struct duck_load *l, size_t field, struct buf *sql)
{
	bool csv = !l->json && !l->parquet,
	     trim = csv && data_get_bool(l->options, "trim_space", false);
	bool null = csv && null_is_escaped(l);
	(void)buf_adds(sql, null ? "nullif(" : "");
	(void)buf_addf(sql, trim ? "trim(f%zu)" : "f%zu", field);
	if (null) {
		(void)buf_adds(sql, ", ");
		duck_literal(sql, null_marker(l));
		(void)buf_addc(sql, ')');
	}
}

/* Names of fields become those of the source. */
static void name_fields(const struct duck_load *l, json_t *node)
{
	const char *key;
	json_t *child, *names = json_object_get(node, "column_names");
	for (size_t at = 0; json_array_size(names) == 1 && at < field_count(l); at++) {
		if (!str_caseeqs(str_of(field_name(l, at)), data_text(names, "0")))
			continue;
		json_array_set_new(names, 0, json_sprintf("f%zu", at));
		return;
	}
	DATA_EACH(item, node)
		name_fields(l, item);
	json_object_foreach(node, key, child) name_fields(l, child);
}

/* What column c is made of: an expression, the field as text, or its default. */
static int field_text(const struct duck_load *l, size_t c, struct buf *sql, struct err *err)
{
	const json_t *trees = data_get(l->options, "expressions");
	const json_t *tree = json_object_get(trees, l->columns->v[c].name);
	size_t field = field_of(l, c);
	if (tree) {
		autofree char *text = NULL;
		_cleanup_json_ json_t *own = json_deep_copy(tree);
		name_fields(l, own);
		int rc = duck_task_sql(l->t, own, &text, err);
		return rc < 0 ? rc : buf_addf(sql, "(%s)", text);
	}
	if (field == field_count(l)) {
		const json_t *column = json_array_get(data_get(l->input, "columns"), c);
		const char *fallback = data_get_str(column, "default");
		int64_t first = data_get_int(column, "auto", 0);
		if (first)
			(void)buf_addf(sql, "(row_number() OVER () + %" PRId64 ")",
			               first - 1 + data_get_int(l->options, "rows_before", 0));
		else if (fallback)
			duck_literal(sql, fallback);
		else
			(void)buf_adds(sql, "NULL");
	} else if (l->json && !computes(l)) {
		json_field(l, field, sql);
	} else {
		csv_field(l, field, sql);
	}
	return 0;
}

/* Fields under the names that expressions use. */
static void named_json_source(const struct duck_load *l, struct buf *sql)
{
	(void)buf_adds(sql, "(SELECT ");
	for (size_t i = 0; i < field_count(l); i++) {
		(void)buf_adds(sql, i ? ", " : "");
		json_field(l, i, sql);
		(void)buf_addf(sql, " AS f%zu", i);
	}
	(void)buf_adds(sql, " FROM ");
	json_source(l, sql);
	(void)buf_addc(sql, ')');
}

/* The text as a value of column c; NULL when it is none. Dates are read by MySQL's rules: 20240131, 24-1-31. */
static void value_of(const struct duck_load *l, size_t c, const char *text, struct buf *sql)
{
	if (l->columns->json[c]) {
		(void)buf_addf(sql, "roost_json(CAST(%s AS VARCHAR))", text);
		return;
	}
	if (is_whole(&l->columns->v[c])) { /* DuckDB would round */
		autofree char *cut = xasprintf("trunc(TRY_CAST(%s AS DECIMAL(38, 18)))", text);
		(void)buf_addf(sql, "CASE WHEN contains(CAST(%s AS VARCHAR), '.') THEN TRY_", text);
		duck_cast(sql, &l->columns->v[c], cut);
		(void)buf_adds(sql, " ELSE TRY_");
		duck_cast(sql, &l->columns->v[c], text);
		(void)buf_adds(sql, " END");
		return;
	}
	autofree char *time =
		is_time(&l->columns->v[c])
			? xasprintf(l->parquet ? "coalesce(TRY_CAST(%1$s AS TIMESTAMP), "
	                                         "roost_time(CAST(%1$s AS VARCHAR)))"
	                                       : "roost_time(CAST(%s AS VARCHAR))",
	                            text)
			: NULL;
	if (l->columns->v[c].type != XCHG_NULL)
		(void)buf_adds(sql, "TRY_");
	duck_cast(sql, &l->columns->v[c], time ? time : text);
}

static void parquet_source(const struct duck_load *l, struct buf *sql)
{
	for (size_t i = 0; i < field_count(l); i++) {
		(void)buf_adds(sql, i ? ", " : "(SELECT ");
		duck_ident(sql, field_name(l, i));
		(void)buf_addf(sql, "%s AS f%zu", computes(l) ? "::VARCHAR" : "", i);
	}
	(void)buf_adds(sql, " FROM read_parquet(");
	paths(l, sql);
	(void)buf_adds(sql, "))");
}

/* DUCK_LOAD_BAD, of texts t0… and their values v0…. An empty field is no value, and no surprise unless the load is strict. */
static void add_unread(const struct duck_load *l, struct buf *sql)
{
	_cleanup_buf_ struct buf all = BUF_INIT(DUCK_SQL_MAX);
	(void)buf_adds(sql, "CASE WHEN false");
	for (size_t c = 0; c < l->columns->n; c++) {
		if (l->columns->v[c].type == XCHG_NULL ||
		    (l->columns->v[c].type == XCHG_VARCHAR && !l->columns->json[c]))
			continue;
		autofree char *is = xasprintf("v%zu IS NULL AND CAST(t%zu AS VARCHAR) %s", c, c,
		                              l->strict ? "IS NOT NULL" : "<> ''");
		(void)buf_addf(sql, " OR %s", is);
		(void)buf_addf(
			&all,
			", CASE WHEN %s THEN '%zu:' || translate(left(CAST(t%zu AS VARCHAR), 100), "
			"chr(0) || chr(1), '  ') END",
			is, c, c);
	}
	(void)buf_addf(sql, " THEN concat_ws(chr(1), NULL%s) END AS " DUCK_LOAD_BAD,
	               buf_cstr(&all));
}

static int read_table(const struct duck_load *l, struct err *err)
{
	_cleanup_buf_ struct buf sql = BUF_INIT(DUCK_SQL_MAX), values = BUF_INIT(DUCK_SQL_MAX),
				 texts = BUF_INIT(DUCK_SQL_MAX);
	(void)buf_adds(&sql, "CREATE TEMP TABLE \"__roost_load\" AS SELECT ");
	for (size_t c = 0; c < l->columns->n; c++) {
		autofree char *text = xasprintf("t%zu", c);
		(void)buf_adds(&texts, c ? ", " : "");
		int rc = field_text(l, c, &texts, err);
		if (rc < 0)
			return rc;
		(void)buf_addf(&texts, " AS %s", text);
		(void)buf_adds(&values, ", ");
		value_of(l, c, text, &values);
		(void)buf_addf(&values, " AS v%zu", c);
		(void)buf_addf(&sql, "v%zu AS ", c);
		duck_ident(&sql, l->columns->v[c].name);
		(void)buf_adds(&sql, ", ");
	}
	add_unread(l, &sql);
	(void)buf_addf(&sql, " FROM (SELECT *%s FROM (SELECT %s FROM ", buf_cstr(&values),
	               buf_cstr(&texts));
	(l->parquet    ? parquet_source
	 : !l->json    ? csv_source
	 : computes(l) ? named_json_source
	               : json_source)(l, &sql);
	(void)buf_adds(&sql, "))");
	return duck_run(&l->t->session, buf_cstr(&sql), err);
}

/* options.where is a tree of SELECT <condition>: the condition's SQL, or "true". */
static int condition(const struct duck_load *l, struct buf *sql, struct err *err)
{
	const json_t *where = data_get(l->options, "where");
	if (!where || json_is_null(where))
		return buf_adds(sql, "true");
	autofree char *text = NULL;
	int rc = duck_task_sql(l->t, where, &text, err);
	if (rc < 0)
		return err_wrap(err, "options.where");
	/* As a scalar subquery it needs no cutting; unqualified names in it are the row's columns. */
	(void)buf_addf(sql, "coalesce((%s), false)", text);
	return 0;
}

/* What people must do about a file that is no UTF-8, which DuckDB's messages do not say. */
static int check_encoding(const char *path, struct err *err)
{
	unsigned char head[2] = { 0 };
	_cleanup_(fd_closep) int fd = open(path, O_RDONLY | O_CLOEXEC);
	if (fd < 0 || read(fd, head, sizeof(head)) < (ssize_t)sizeof(head))
		return 0;
	bool marked = (head[0] == 0xff && head[1] == 0xfe) || (head[0] == 0xfe && head[1] == 0xff);
	if (marked || !head[0] || !head[1])
		return err_set(err, -EINVAL, "the file is UTF-16: save it as UTF-8");
	return 0;
}

/* Where the file lies here is nobody's business. */
static int say_encoding(struct err *err)
{
	char *at = strstr(err->msg, " in file \""), *end = at ? strchr(at + 10, '"') : NULL;
	if (end)
		memmove(at, end + 1, strlen(end + 1) + 1);
	if ((at = strstr(err->msg, "Try setting format="))) /* DuckDB's option, not ours */
		*at = '\0';
	if (strstr(err->msg, "No magic bytes") || strstr(err->msg, "to be a Parquet file"))
		return err_set(err, -EINVAL, "the file is no Parquet file, or is cut off");
	if (strstr(err->msg, "state machine reached an invalid state"))
		return err_set(err, -EINVAL,
		               "the lines of the file end in different ways (\\n, \\r\\n, \\r): "
		               "save it with one");
	if (strstr(err->msg, "invalid UTF-8"))
		return err_wrap(err, "the file is not UTF-8: save it as UTF-8");
	return err->code;
}

/* Of all files; NULL among them, or none, is no file. */
static int check_files(struct duck_task *t, const json_t *path, struct err *err)
{
	size_t n = json_is_array(path) ? json_array_size(path) : 1;
	int rc = n ? 0 : err_set(err, -EINVAL, "no file to load");
	for (size_t i = 0; rc == 0 && i < n; i++) {
		const char *one =
			json_string_value(json_is_array(path) ? json_array_get(path, i) : path);
		struct stat st;
		if (!one || stat(one, &st) < 0)
			return err_set(err, -EINVAL, "no file to load");
		t->input_bytes += (uint64_t)st.st_size;
		rc = check_encoding(one, err);
	}
	return rc;
}

int duck_input_file(struct duck_task *t, const json_t *input, const struct duck_columns *columns,
                    struct err *err)
{
	const char *name = data_get_str(input, "name");
	const struct duck_load l = { t,
		                     input,
		                     data_get(input, "options"),
		                     columns,
		                     data_is(input, "format", "json"),
		                     data_is(input, "format", "parquet"),
		                     data_get_bool(input, "options.strict", false) };
	_cleanup_buf_ struct buf sql = BUF_INIT(DUCK_SQL_MAX), where = BUF_INIT(DUCK_SQL_MAX);
	int rc = check_files(t, json_object_get(input, "path"), err);
	if (rc == 0)
		rc = condition(&l, &where, err);
	if (rc == 0)
		rc = read_table(&l, err) < 0 ? say_encoding(err) : 0;
	(void)buf_adds(&sql,
	               "SELECT * EXCLUDE (" DUCK_LOAD_BAD ") FROM " DUCK_LOAD_TABLE " WHERE ");
	if (rc == 0)
		rc = duck_load_judge(&l, buf_cstr(&where), &sql, err);
	if (rc == 0)
		duck_task_input(t, name, buf_cstr(&sql), NULL);
	return rc;
}
