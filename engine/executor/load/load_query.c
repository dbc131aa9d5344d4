/* The inner query of a load, streamed on its own connection: reads Parquet or ORC and evaluates the expressions of `columns`.
 * It returns one value for each of the table's columns, then the row number.
 * Parquet and ORC files get a statement each, because a union would round their values to a common type. */
#include <errno.h>
#include <fcntl.h>
#include <strings.h>
#include <sys/stat.h>

#include "engine/common/formats/field.h"
#include "engine/common/formats/parquet.h"
#include "engine/executor/input/fallback.h"
#include "engine/executor/lake/lake.h"
#include "engine/executor/load/load_priv.h"
#include "engine/executor/types/nested.h"
#include "lib/base/fd.h"
#include "lib/data/json.h"

struct duck_load_query {
	struct duck_session session;
	struct buf values; /* SELECT … FROM */
	duckdb_prepared_statement statement;
	size_t file;                /* that the statement reads */
	struct scan_source *holder; /* of that file, for duck_fallback_value() */
	struct duck_columns columns;
	pthread_mutex_t lock;
	duckdb_result result;
	bool started, ended;
};

int duck_load_expression(const struct duck_load *l, const json_t *tree, struct buf *sql,
                         struct err *err)
{
	autofree char *text = NULL;
	_cleanup_json_ json_t *own = json_deep_copy(tree);
	/* As a subquery it would become a join, which reorders the rows. */
	(void)data_set(own, "statements.0.node.select_list.0.alias", json_string(""));
	int rc = duck_task_sql(l->task, own, &text, err);
	if (rc == 0 && !str_starts(str_of(text), "SELECT "))
		return err_set(err, -EINVAL, "an expression is expected");
	if (rc == 0)
		(void)buf_addf(sql, "(%s)", text + strlen("SELECT "));
	return rc;
}

/* NULL: DuckDB reports what is wrong with the file. */
static json_t *describe(const char *path)
{
	_cleanup_(fd_closep) int fd = open(path, O_RDONLY | O_CLOEXEC);
	_cleanup_buf_ struct buf footer = { 0 };
	struct stat st;
	json_t *fields = NULL;
	if (fd >= 0 && fstat(fd, &st) == 0 &&
	    parquet_footer_read(fd, st.st_size, &footer, NULL) == 0)
		(void)parquet_fields(buf_str(&footer), &fields, NULL);
	return fields;
}

/* The path of a loaded file does not identify its bytes, so nothing of it may stay cached. */
static void release_holder(struct duck_load_query *q)
{
	if (q->holder && q->holder->parts.v->file)
		scan_cache_forget(q->holder->parts.v->file->path);
	scan_source_releasep(&q->holder);
	q->holder = NULL;
}

/* Whether it holds numbers that a DOUBLE would round. or_double: or a DOUBLE, which DuckDB does not round correctly.
 * The depth of a type is limited where it is parsed. */
static bool has_long_numbers(const struct duck_target *t, bool or_double)
{
	bool any = t->type == XCHG_DECIMAL || t->type == XCHG_BIGINT || t->type == XCHG_HUGEINT ||
	           t->wide_precision || (or_double && t->type == XCHG_DOUBLE);
	for (size_t i = 0; !any && t->children && i < t->parts.of.n; i++)
		any = has_long_numbers(&t->children[i], or_double);
	return any;
}

static const struct duck_target *target_of(const struct duck_load *l, const char *name)
{
	for (const struct duck_load_column *c = l->table.columns; c < l->table.columns + l->table.n;
	     c++)
		if (strcasecmp(c->name, name) == 0)
			return &c->target;
	return NULL;
}

/* Other members stay DOUBLEs: a supplied value is a text, which JSON would store as a string. */
static void keep_long_numbers(json_t *supplied, const struct duck_target *t)
{
	if (!t || !has_long_numbers(t, true))
		(void)json_object_del(supplied, "bytes_sql");
	const bool is_struct = data_is(supplied, "kind", "struct");
	if (t && t->children && is_struct != (t->parts.shape == TYPES_STRUCT)) {
		if (has_long_numbers(t, false))
			return; /* between a map and a struct, any member may need its digits */
		t = NULL;
	}
	DATA_EACH(kid, field_kids(supplied)) {
		const size_t i =
			t && is_struct ? types_find(&t->parts, data_text(kid, "name")) : kid_at;
		keep_long_numbers(kid,
		                  t && t->children && i < t->parts.of.n ? &t->children[i] : NULL);
	}
}

/* NOLINTNEXTLINE(misc-no-recursion): parquet_fields() limits the depth */
static int list_depth(const json_t *stored)
{
	int deepest = 0;
	DATA_EACH(kid, field_kids(stored)) {
		const int depth = list_depth(kid) + !data_is(stored, "kind", "struct");
		deepest = depth > deepest ? depth : deepest;
	}
	return deepest;
}

/* Returns true if the load must fail when a wide decimal is not supplied. A value nested too deeply for that is rounded if it becomes a
 * string. */
static bool needs_all_digits(const json_t *stored, const struct duck_target *target)
{
	if (!(target && target->children) && list_depth(stored) > FIELD_DEPTH_MAX)
		return false;
	return !target || has_long_numbers(target, false);
}

static char *nested_value(const json_t *stored, const struct duck_target *target,
                          const char *column, struct duck_fallback_row row)
{
	_cleanup_json_ json_t *supplied = json_deep_copy(stored);
	if (!duck_fallback_supply(supplied, row) && needs_all_digits(stored, target))
		return xasprintf("if(%1$s IS NULL, %1$s, " DUCK_LAKE_NESTED_WIDE ")", column);
	if (target)
		keep_long_numbers(supplied, target);
	return duck_lake_value(supplied, column,
	                       (struct duck_lake_source){ .stored = supplied, .only_wide = true });
}

static char *stored_value(const struct duck_load *l, const struct exec_file *file, const char *name)
{
	struct duck_load_query *q = l->query;
	const json_t *stored = field_by_name(file->fields, name);
	const struct duck_target *target = target_of(l, name);
	autofree char *quoted = duck_quoted(name, '"'), *column = xasprintf("f.%s", quoted);
	const bool nested = field_kids(stored) && field_has_mark(stored, "wide") &&
	                    (!target || has_long_numbers(target, true));
	if (!nested && !duck_fallback_misreads(stored))
		return duck_lake_guarded(stored, column);
	if (!q->holder)
		duck_fallback_hold(q->holder = scan_source_new(), l->paths.v[q->file]);
	autofree char *position = xasprintf("f.%s", duck_fallback_names(file).position);
	const struct duck_fallback_row row = { q->holder, "0", position };
	if (nested)
		return nested_value(stored, target, column, row);
	const bool real = target && (target->type == XCHG_DOUBLE || target->type == XCHG_FLOAT);
	if (real && json_object_get(stored, "wide") && !duck_fallback_decodes(q->holder, stored))
		return duck_lake_opaque(column); /* the column would round it in any case */
	autofree char *value = duck_fallback_value(stored, column, row);
	return json_object_get(stored, "wide") ? duck_lake_wide(stored, value) : TAKE_PTR(value);
}

/* The names of all fields if one hides DuckDB's row number; else NULL. SQL has no empty name. */
static json_t *hiding_names(const json_t *fields)
{
	json_t *names = field_by_name(fields, "file_row_number") ? json_array() : NULL;
	DATA_EACH(field, names ? fields : NULL)
		json_array_append_new(names, *data_text(field, "name")
		                                     ? json_incref(json_object_get(field, "name"))
		                                     : json_sprintf("C%zu", field_at));
	return names;
}

/* The expressions that report their failed conversions (load_check.c), or NULL. */
static json_t *checked_expressions(const struct duck_load *l)
{
	return l->on_invalid == DUCK_INVALID_IS_NULL ? NULL
	                                             : json_object_get(l->options, "checked");
}

static int add_file(const struct duck_load *l, size_t at, struct buf *sql, struct err *err)
{
	const json_t *values =
		json_object_get(json_array_get(data_get(l->options, "files"), at), "values");
	bool orc = data_is(l->input, "format", "orc");
	_cleanup_json_ json_t *fields = orc ? NULL : describe(l->paths.v[at]);
	_cleanup_json_ json_t *names = hiding_names(fields);
	const struct exec_file file = { .fields = fields, .stored = names };
	release_holder(l->query);
	(void)buf_addf(sql, "(SELECT %s AS " DUCK_LOAD_ROW,
	               json_object_size(checked_expressions(l)) ? "row_number() OVER ()"
	                                                        : "0::BIGINT");
	for (size_t i = 0; i < l->fields.n; i++) {
		const char *constant =
			json_string_value(json_object_get(values, l->fields.v[i].name));
		autofree char *name = duck_quoted(l->fields.v[i].name, '"');
		autofree char *value = i < l->stored_fields
		                               ? stored_value(l, &file, l->fields.v[i].name)
		                       : constant ? duck_quoted(constant, '\'')
		                                  : xstrdup("NULL");
		/* Expressions were typed for fields that are strings. */
		(void)buf_addf(sql,
		               ", %1$s AS __roost_field%2$zu, CASE WHEN typeof(%1$s) = 'BLOB' THEN "
		               "decode(%1$s::VARCHAR::BLOB) ELSE %1$s::VARCHAR END AS %3$s",
		               value, i, name);
	}
	autofree char *path = duck_quoted(l->paths.v[at], '\''), *paths = xasprintf("[%s]", path);
	(void)buf_adds(sql, " FROM ");
	if (!orc)
		duck_fallback_parquet(sql, &file, paths);
	else if (duck_lake_orc_file(l->paths.v[at], data_get(l->options, "zone"), sql, err) < 0)
		return err->code;
	(void)buf_adds(sql, " f)");
	return 0;
}

static const json_t *expression_in(json_t *all, const char *column)
{
	for (void *at = json_object_iter(all); at; at = json_object_iter_next(all, at))
		if (strcasecmp(json_object_iter_key(at), column) == 0)
			return json_object_iter_value(at);
	return NULL;
}

static int add_values(struct duck_load *l, struct buf *sql, struct err *err)
{
	(void)buf_adds(sql, "SELECT ");
	for (size_t i = 0; i < l->table.n; i++) {
		struct duck_load_column *c = &l->table.columns[i];
		const json_t *tree = expression_in(checked_expressions(l), c->name);
		tree = tree ? tree
		            : expression_in(json_object_get(l->options, "expressions"), c->name);
		if (tree) {
			if (duck_load_expression(l, tree, sql, err) < 0)
				return err_wrap(err, "columns: %s", c->name);
		} else if (c->field == DUCK_NO_FIELD) {
			(void)buf_adds(sql, "NULL");
		} else if (l->columnar) {
			(void)buf_addf(sql, "__roost_field%zu", c->field);
		} else {
			const struct duck_load_field *f = &l->fields.v[c->field];
			duck_ident(sql, f->typed_name ? f->typed_name : f->name);
		}
		(void)buf_addf(sql, " AS __roost_value%zu, ", i);
		if (tree || l->columnar)
			c->encoding = DUCK_TEXT;
		c->field = tree || c->field != DUCK_NO_FIELD ? i : DUCK_NO_FIELD;
	}
	(void)buf_addf(sql, DUCK_LOAD_ROW " FROM (SELECT '%s' AS __roost_load, * FROM ",
	               l->table.token);
	return 0;
}

/* Values that already have the column's type are copied. All others are converted from their text. */
static void add_cast(struct duck_load *l, size_t i, struct buf *sql)
{
	struct duck_load_column *c = &l->table.columns[i];
	if (c->encoding == DUCK_TYPED) {
		(void)buf_addf(sql, "__roost_value%zu, ", i);
		return;
	}
	const struct xchg_column *from = &l->query->columns.v[i];
	duckdb_logical_type type =
		duckdb_prepared_statement_column_logical_type(l->query->statement, i);
	duckdb_type id = duckdb_get_type_id(type);
	duckdb_destroy_logical_type(&type);
	bool nested = id == DUCKDB_TYPE_LIST || id == DUCKDB_TYPE_MAP || id == DUCKDB_TYPE_STRUCT;
	bool same = c->target.width && from->type == c->target.type && c->field != DUCK_NO_FIELD &&
	            i != l->table.op &&
	            (from->type != XCHG_DECIMAL ||
	             (from->scale == c->target.scale &&
	              from->precision == duckdb_decimal_width(c->target.logical)));
	enum duck_encoding text = c->encoding == DUCK_CSV ? DUCK_CSV : DUCK_TEXT;
	c->encoding = same ? DUCK_NATIVE : from->type == XCHG_BLOB ? DUCK_BYTES : text;
	autofree char *name = xasprintf("__roost_value%zu", i),
		      *decimal = duck_decimal256_text(from, name);
	if (decimal)
		(void)buf_addf(sql, "%s, ", decimal);
	else if (c->encoding != text ||
	         (from->type == XCHG_NESTED && c->target.type == XCHG_NESTED))
		(void)buf_addf(sql, "__roost_value%zu, ", i);
	else
		(void)buf_addf(sql, "%s(__roost_value%zu)::VARCHAR, ", nested ? "to_json" : "", i);
}

static int prepare(struct duck_load_query *q, const struct buf *sql, struct err *err)
{
	duckdb_destroy_prepare(&q->statement);
	duck_columns_clear(&q->columns);
	if (duck_prepare(&q->session, buf_cstr(sql), &q->statement, err) == 0) {
		(void)duck_columns_of(q->statement, &q->columns);
		return 0;
	}
	return err->code;
}

/* DuckDB's message has the path of the local copy, or none. */
static int name_file(const struct duck_load *l, struct err *err)
{
	size_t i = l->query->file;
	const char *shown = data_get_str(json_array_get(data_get(l->options, "files"), i), "shown");
	if (strstr(err->msg, "No magic bytes") || strstr(err->msg, "to be a Parquet file"))
		(void)err_set(err, -EINVAL,
		              "the file is not a Parquet file, or is truncated; check the format");
	if (!shown || (!l->columnar && l->paths.n > 1))
		return err->code;
	const char *at = strstr(err->msg, l->paths.v[i]);
	return at ? err_set(err, err->code, "%.*s%s%s", (int)(at - err->msg), err->msg, shown,
	                    at + strlen(l->paths.v[i]))
	          : err_wrap(err, "%s", shown);
}

static int prepare_file(struct duck_load *l, size_t file, struct err *err)
{
	_cleanup_buf_ struct buf values = BUF_INIT(DUCK_SQL_MAX), sql = BUF_INIT(DUCK_SQL_MAX);
	struct duck_load_query *q = l->query;
	q->file = file;
	(void)buf_adds(&values, buf_cstr(&q->values));
	if (!l->columnar)
		(void)buf_addf(&values, "roost_load('%s')", l->strings.token);
	if (l->columnar && add_file(l, file, &values, err) < 0)
		return err->code;
	(void)buf_adds(&values, ") __roost");
	if (prepare(q, &values, err) < 0)
		return err->code;
	(void)buf_adds(&sql, "SELECT ");
	for (size_t i = 0; i < l->table.n; i++)
		add_cast(l, i, &sql);
	(void)buf_addf(&sql, DUCK_LOAD_ROW " FROM (%s)", buf_cstr(&values));
	return prepare(q, &sql, err);
}

int duck_load_query_open(struct duck_load *l, struct err *err)
{
	struct duck_load_query *q = l->query = xcalloc(1, sizeof(*q));
	q->values.max = DUCK_SQL_MAX;
	(void)pthread_mutex_init(&q->lock, NULL);
	if (duck_session_open(l->task->session.duck, &q->session, err) < 0 ||
	    add_values(l, &q->values, err) < 0)
		return err->code;
	return prepare_file(l, 0, err) < 0 ? name_file(l, err) : 0;
}

void duck_load_query_rewind(struct duck_load_query *q)
{
	duckdb_destroy_result(&q->result);
	q->started = q->ended = false;
}

void duck_load_query_free(struct duck_load_query *q)
{
	if (!q)
		return;
	duck_load_query_rewind(q);
	duckdb_destroy_prepare(&q->statement);
	duck_session_close(&q->session);
	release_holder(q);
	duck_columns_clear(&q->columns);
	buf_free(&q->values);
	free(q);
}

static int start_file(struct duck_load *l, size_t file, struct err *err)
{
	struct duck_load_query *q = l->query;
	duckdb_destroy_result(&q->result);
	q->started = q->ended = true;
	if (file != q->file && prepare_file(l, file, err) < 0)
		return err->code;
	(void)pthread_mutex_lock(&l->lock);
	if (l->columnar && file == l->origins.n)
		vec_push(&l->origins,
		         (struct duck_load_origin){ .first_row = l->rows_before + l->total + 1,
		                                    .file = file });
	(void)pthread_mutex_unlock(&l->lock);
	q->ended = duckdb_execute_prepared_streaming(q->statement, &q->result) == DuckDBError;
	return 0;
}

static int fetch(struct duck_load_query *q, struct duck_load_batch *b, struct err *err)
{
	b->chunk = q->ended ? NULL : duckdb_fetch_chunk(q->result);
	q->ended = !b->chunk;
	const char *error = duckdb_result_error(&q->result);
	return error ? duck_fail(&q->session, duckdb_result_error_type(&q->result), error, err) : 0;
}

int duck_load_query_next(struct duck_load *l, struct duck_load_batch *b, struct err *err)
{
	struct duck_load_query *q = l->query;
	duckdb_destroy_data_chunk(&b->chunk);
	(void)pthread_mutex_lock(&q->lock);
	int rc = q->started ? 0 : start_file(l, 0, err);
	while (rc == 0 && (rc = fetch(q, b, err)) == 0 && q->ended && l->columnar &&
	       q->file + 1 < l->paths.n)
		rc = start_file(l, q->file + 1, err);
	b->n = b->chunk ? duckdb_data_chunk_get_size(b->chunk) : 0;
	if (b->n)
		memcpy(b->rows,
		       duckdb_vector_get_data(duckdb_data_chunk_get_vector(b->chunk, l->table.n)),
		       b->n * sizeof(*b->rows));
	memcpy(b->lines, b->rows, b->n * sizeof(*b->rows));
	for (size_t i = 0; l->columnar && i < b->n; i++)
		b->rows[i] = l->rows_before + ++l->total;
	(void)pthread_mutex_unlock(&q->lock);
	return rc < 0 ? name_file(l, err) : 0;
}

void duck_load_query_row(struct duck_load *l, struct duck_load_batch *b, size_t i)
{
	for (size_t c = 0; c < l->table.n; c++) {
		duckdb_vector v = duckdb_data_chunk_get_vector(b->chunk, c);
		size_t width = l->table.columns[c].target.width;
		if (!duckdb_validity_row_is_valid(duckdb_vector_get_validity(v), i)) {
			b->values[c] = (struct str){ 0 };
		} else if (l->query->columns.nested[c]) {
			buf_reset(&b->scratch[c]);
			duck_nested_text(l->query->columns.nested[c], v, i, &b->scratch[c]);
			b->values[c] = buf_str(&b->scratch[c]);
		} else if (l->table.columns[c].encoding == DUCK_NATIVE) {
			b->values[c] = (struct str){ (char *)duckdb_vector_get_data(v) + i * width,
				                     width };
		} else {
			duckdb_string_t *s = (duckdb_string_t *)duckdb_vector_get_data(v) + i;
			b->values[c] =
				(struct str){ duckdb_string_t_data(s), duckdb_string_t_length(*s) };
		}
	}
}
