/* Computes the column statistics (engine/common/colstats) and the sample of one rowset or object.
 *
 * At most LOOK_GROUPS evenly spaced row groups are read. Minimums and maximums of fixed-width types come from the file's metadata. */
#include <errno.h>
#include <inttypes.h>
#include <string.h>
#include <sys/stat.h>

#include "engine/executor/input/input.h"
#include "engine/executor/output/output.h"
#include "engine/executor/input/segments.h"
#include "engine/executor/output/stats.h"
#include "engine/common/colstats/colstats.h"
#include "lib/data/json.h"

enum { GROUP_ROWS = 122880, LOOK_GROUPS = 4, SAMPLE_FROM_ROWS = 100000, SAMPLE_TRIES = 4 };
/* The sample is sorted in memory, where whole strings of a megabyte would starve the queries. */
enum { SAMPLE_STRING_MAX = 1024 };

/* == roost_ndv(hash): a sketch as text ======================================================================== */
static idx_t ndv_size(duckdb_function_info info)
{
	(void)info;
	return sizeof(struct colstats_ndv);
}

static void ndv_init(duckdb_function_info info, duckdb_aggregate_state state)
{
	(void)info;
	colstats_ndv_init((struct colstats_ndv *)state);
}

static void ndv_update(duckdb_function_info info, duckdb_data_chunk input,
                       duckdb_aggregate_state *states)
{
	(void)info;
	duckdb_vector v = duckdb_data_chunk_get_vector(input, 0);
	const uint64_t *hash = duckdb_vector_get_data(v);
	uint64_t *valid = duckdb_vector_get_validity(v);
	idx_t rows = duckdb_data_chunk_get_size(input);
	for (idx_t i = 0; i < rows; i++)
		if (!valid || duckdb_validity_row_is_valid(valid, i))
			colstats_ndv_add((struct colstats_ndv *)states[i], hash[i]);
}

static void ndv_combine(duckdb_function_info info, duckdb_aggregate_state *source,
                        duckdb_aggregate_state *target, idx_t count)
{
	(void)info;
	for (idx_t i = 0; i < count; i++)
		colstats_ndv_merge((struct colstats_ndv *)target[i],
		                   (struct colstats_ndv *)source[i]);
}

static void ndv_finalize(duckdb_function_info info, duckdb_aggregate_state *source,
                         duckdb_vector result, idx_t count, idx_t offset)
{
	(void)info;
	for (idx_t i = 0; i < count; i++)
		duckdb_unsafe_vector_assign_string_element_len(
			result, offset + i, ((struct colstats_ndv *)source[i])->text,
			COLSTATS_NDV_LEN);
}

int duck_stats_register(duckdb_connection con, struct err *err)
{
	duckdb_aggregate_function f = duckdb_create_aggregate_function();
	duckdb_logical_type hash = duckdb_create_logical_type(DUCKDB_TYPE_UBIGINT);
	duckdb_logical_type text = duckdb_create_logical_type(DUCKDB_TYPE_VARCHAR);
	duckdb_aggregate_function_set_name(f, "roost_ndv");
	duckdb_aggregate_function_add_parameter(f, hash);
	duckdb_aggregate_function_set_return_type(f, text);
	duckdb_aggregate_function_set_functions(f, ndv_size, ndv_init, ndv_update, ndv_combine,
	                                        ndv_finalize);
	duckdb_destroy_logical_type(&hash);
	duckdb_destroy_logical_type(&text);
	duckdb_state state = duckdb_register_aggregate_function(con, f);
	duckdb_destroy_aggregate_function(&f);
	return state == DuckDBError ? err_set(err, -EIO, "cannot register roost_ndv") : 0;
}

/* == one file ================================================================================================= */
struct look {
	struct duck_task *task;
	const struct duck_columns *columns;
	const json_t *forms;           /* of an older file's columns, or NULL */
	struct buf from;               /* the file as a table */
	const char *segment;           /* its path, if it is one */
	const struct duck_input *lake; /* if it is of an external table */
	VEC(struct scan_unit) units;   /* all of its source */
	const char *row;               /* the number of a row in it; NULL: all rows are read */
	int64_t rows, seen;            /* of the file */
	int64_t picked;                /* rows, by pick_groups() */
	bool samples;                  /* the file's reader can leave out blocks by chance */
	json_t *made;                  /* [{name, type, nulls, min?, max?, ndv}…] */
};

static void look_clear(struct look *l)
{
	buf_free(&l->from);
	vec_free(&l->units);
	json_decref(l->made);
}

/* An external file is read through its input, which maps the columns. Only the scan can skip rows; other readers give their first. */
static void pick_lake_rows(struct look *l, uint64_t rows, int half)
{
	struct scan_source *s = l->lake->source;
	buf_reset(&l->from);
	(void)buf_addf(&l->from, "(SELECT * FROM (%s)", l->lake->select);
	l->picked = l->rows;
	for (size_t i = 0; s && i < l->units.n; i++)
		s->units.v[i] = l->units.v[i];
	if (s)
		s->units.n = l->units.n;
	if (s && rows) {
		scan_source_sample(s, rows, (unsigned)half);
		l->picked = (int64_t)s->estimate;
	} else if (rows) {
		(void)buf_addf(&l->from, " LIMIT %" PRIu64 " OFFSET %" PRIu64, rows,
		               half ? rows : 0);
		l->picked = (int64_t)rows;
	}
	(void)buf_addc(&l->from, ')');
}

static int open_lake_file(struct look *l, struct err *err)
{
	l->lake = &l->task->inputs.v[0];
	const struct scan_source *s = l->lake->source;
	if (!s) {
		autofree char *count = xasprintf("SELECT count(*) FROM (%s)", l->lake->select);
		return duck_number(&l->task->session, count, &l->rows, err);
	}
	for (size_t i = 0; i < s->units.n; i++)
		vec_push(&l->units, s->units.v[i]);
	l->rows = (int64_t)s->rows;
	return 0;
}

/* A segment has no row numbers to filter by: it is opened again with some of its row groups, or all if rows is 0. */
static int pick_groups(struct look *l, uint64_t rows, int half, struct err *err)
{
	struct scan_source *s = NULL;
	if (l->lake)
		pick_lake_rows(l, rows, half);
	int rc = l->segment ? duck_segment_open(l->task, l->segment, &s, err) : 0;
	if (rc < 0 || !s)
		return rc;
	if (rows)
		scan_source_sample(s, rows, (unsigned)half);
	autofree char *table = duck_source_table(s);
	buf_reset(&l->from);
	(void)buf_adds(&l->from, table);
	l->rows = (int64_t)s->rows;
	l->picked = (int64_t)s->estimate;
	return 0;
}

static int open_file(struct look *l, const json_t *input, struct err *err)
{
	if (json_array_size(data_get(input, "files")) != 1)
		return err_set(err, -EINVAL, "statistics are made of one file");
	if (data_is(input, "kind", "lake"))
		return open_lake_file(l, err);
	struct exec_file file;
	if (exec_file_decode(data_get(input, "files.0"), &file, err) < 0)
		return err->code;
	l->forms = duck_file_forms(input, &file);
	l->segment = file.is_segment ? file.path : NULL;
	if (l->segment)
		return 0;
	l->samples = l->task->attached.n > 0; /* a native file; the other kind is Parquet */
	if (l->samples) {
		(void)buf_addf(&l->from, "%s.main.t", duck_attached_name(l->task->attached.v[0]));
		l->row = "rowid";
	} else {
		(void)buf_adds(&l->from, "read_parquet(");
		duck_literal(&l->from, file.path);
		(void)buf_adds(&l->from, ")");
		l->row = "file_row_number";
	}
	/* A stored column, even a dropped one, hides DuckDB's virtual column of the same name. */
	autofree char *hiding = xasprintf("SELECT count(*) FROM (DESCRIBE SELECT * FROM %s) "
	                                  "WHERE lower(column_name) = '%s'",
	                                  buf_cstr(&l->from), l->row);
	int64_t hidden = 0;
	if (duck_number(&l->task->session, hiding, &hidden, err) < 0)
		return err->code;
	if (hidden)
		l->row = NULL;
	autofree char *count = xasprintf("SELECT count(*) FROM %s", buf_cstr(&l->from));
	return duck_number(&l->task->session, count, &l->rows, err);
}

/* (SELECT CAST("a" AS INTEGER) AS c0, … FROM file WHERE these rows) */
static void add_rows(const struct look *l, bool named, const char *where, struct buf *sql)
{
	(void)buf_adds(sql, "(SELECT ");
	for (size_t i = 0; i < l->columns->n; i++) {
		(void)buf_adds(sql, i ? ", " : "");
		enum xchg_type type = l->columns->v[i].type;
		bool cut = named && (type == XCHG_VARCHAR || type == XCHG_BLOB);
		(void)buf_adds(sql, !cut ? "" : type == XCHG_BLOB ? "array_slice(" : "substring(");
		duck_file_value(sql, l->columns, i, l->forms);
		if (cut)
			(void)buf_addf(sql, ", 1, %d)", SAMPLE_STRING_MAX);
		(void)buf_adds(sql, " AS ");
		if (named)
			duck_ident(sql, l->columns->v[i].name);
		else
			(void)buf_addf(sql, "c%zu", i);
	}
	(void)buf_addf(sql, " FROM %s%s)", buf_cstr(&l->from), where);
}

/* Every second of the row groups that are looked at, from the first or the second on. */
static void where_half(const struct look *l, int half, struct buf *out)
{
	int64_t groups = (l->rows + GROUP_ROWS - 1) / GROUP_ROWS;
	int64_t looked = groups < LOOK_GROUPS ? groups : LOOK_GROUPS;
	(void)buf_adds(out, l->segment || l->lake || (!l->row && !half) ? " WHERE (true"
	                                                                : " WHERE (false");
	for (int64_t i = half; l->row && i < looked; i += 2) {
		int64_t first = i * groups / looked * GROUP_ROWS;
		(void)buf_addf(out, " OR %s BETWEEN %" PRId64 " AND %" PRId64, l->row, first,
		               first + GROUP_ROWS - 1);
	}
	(void)buf_adds(out, ")");
}

static void where_looked(const struct look *l, struct buf *out)
{
	_cleanup_buf_ struct buf a = BUF_INIT(DUCK_SQL_MAX), b = BUF_INIT(DUCK_SQL_MAX);
	where_half(l, 0, &a);
	where_half(l, 1, &b);
	(void)buf_addf(out, " WHERE (%s OR %s)", strchr(buf_cstr(&a), '('),
	               strchr(buf_cstr(&b), '('));
}

static int row_of(struct look *l, const struct buf *sql, duckdb_result *ret, struct err *err)
{
	duckdb_prepared_statement statement = NULL;
	if (sql->overflow)
		return err_set(err, -E2BIG, "statistics: too many columns");
	int rc = duck_prepare(&l->task->session, buf_cstr(sql), &statement, err);
	if (rc < 0)
		return rc;
	if (duckdb_execute_prepared(statement, ret) == DuckDBError) {
		rc = duck_fail(&l->task->session, duckdb_result_error_type(ret),
		               duckdb_result_error(ret), err);
		duckdb_destroy_result(ret);
	}
	duckdb_destroy_prepare(&statement);
	return rc;
}

static json_t *text_at(duckdb_result *r, idx_t column)
{
	char *text = duckdb_value_varchar(r, column, 0);
	json_t *j = text ? json_string(text) : NULL;
	duckdb_free(text);
	return j;
}

static int look_half(struct look *l, int half, struct err *err)
{
	_cleanup_buf_ struct buf sql = BUF_INIT(DUCK_SQL_MAX), where = BUF_INIT(DUCK_SQL_MAX);
	duckdb_result r;
	(void)buf_adds(&sql, "SELECT count(*)");
	for (size_t i = 0; i < l->columns->n; i++)
		(void)buf_addf(&sql, ", count(*) - count(c%zu), roost_ndv(hash(c%zu))", i, i);
	(void)buf_adds(&sql, " FROM ");
	where_half(l, half, &where);
	add_rows(l, false, buf_cstr(&where), &sql);
	int rc = row_of(l, &sql, &r, err);
	if (rc < 0)
		return rc;
	l->seen += duckdb_value_int64(&r, 0, 0);
	for (size_t i = 0; i < l->columns->n; i++) {
		json_t *c = json_array_get(l->made, i);
		int64_t nulls = data_get_int(c, "nulls", 0) + duckdb_value_int64(&r, 1 + 2 * i, 0);
		(void)json_object_set_new(c, "nulls", json_integer((json_int_t)nulls));
		(void)json_array_append_new(json_object_get(c, "ndv"), text_at(&r, 2 + 2 * i));
	}
	duckdb_destroy_result(&r);
	return 0;
}

static bool is_text(const struct xchg_column *c)
{
	return c->type == XCHG_VARCHAR || c->type == XCHG_BLOB || c->type == XCHG_NESTED;
}

/* Of texts: what was looked at; a file knows only how its least one begins. */
static int look_ends(struct look *l, bool texts, struct err *err)
{
	_cleanup_buf_ struct buf sql = BUF_INIT(DUCK_SQL_MAX), where = BUF_INIT(DUCK_SQL_MAX);
	duckdb_result r;
	size_t n = 0;
	for (size_t i = 0; i < l->columns->n; i++)
		n += is_text(&l->columns->v[i]) == texts;
	if (n == 0 || l->lake) /* nothing uses an external table's */
		return 0;
	(void)buf_adds(&sql, "SELECT 0");
	for (size_t i = 0; i < l->columns->n; i++)
		if (is_text(&l->columns->v[i]) == texts)
			(void)buf_addf(&sql,
			               ", left(CAST(min(c%zu) AS VARCHAR), %d), "
			               "left(CAST(max(c%zu) AS VARCHAR), %d)",
			               i, COLSTATS_TEXT_MAX, i, COLSTATS_TEXT_MAX);
	(void)buf_adds(&sql, " FROM ");
	if (texts)
		where_looked(l, &where);
	add_rows(l, false, buf_cstr(&where), &sql);
	int rc = row_of(l, &sql, &r, err);
	if (rc < 0)
		return rc;
	idx_t at = 1;
	for (size_t i = 0; i < l->columns->n; i++) {
		if (is_text(&l->columns->v[i]) != texts)
			continue;
		json_t *min = text_at(&r, at++), *max = text_at(&r, at++);
		if (min)
			(void)json_object_set_new(json_array_get(l->made, i), "min", min);
		if (max)
			(void)json_object_set_new(json_array_get(l->made, i), "max", max);
	}
	duckdb_destroy_result(&r);
	return 0;
}

/* Blocks are left out by chance, then rows; what is left comes in random order, so that its beginning is a sample. */
static int sample(struct look *l, const json_t *output, struct err *err)
{
	const char *path = data_get_str(output, "path");
	int64_t rows = COLSTATS_SAMPLE_ROWS;
	for (int attempt = 0; attempt < SAMPLE_TRIES && rows > 0; attempt++, rows /= 8) {
		_cleanup_buf_ struct buf sql = BUF_INIT(DUCK_SQL_MAX),
					 where = BUF_INIT(DUCK_SQL_MAX);
		_cleanup_json_ json_t *ignored = json_object();
		struct stat st;
		bool some = l->samples && l->rows > SAMPLE_FROM_ROWS;
		double from = some ? (double)SAMPLE_FROM_ROWS
		                   : (double)(l->segment || l->lake ? l->picked : l->seen);
		if (some)
			(void)buf_addf(&where, " TABLESAMPLE SYSTEM(%.6f%%)",
			               100 * from / (double)l->rows);
		else
			where_looked(l, &where);
		/* Few rows for the sort, more than are wanted. */
		(void)buf_addf(&where, " %s random() < %.9f", some ? "WHERE" : "AND",
		               4 * (double)rows / from);
		(void)buf_adds(&sql, "SELECT * FROM ");
		add_rows(l, true, buf_cstr(&where), &sql);
		(void)buf_addf(&sql, " ORDER BY random() LIMIT %" PRId64, rows);
		free(l->task->fragment);
		l->task->fragment = buf_take(&sql);
		json_object_set_new(l->task->form, "limit", json_true());
		int rc = duck_output_exchange(l->task, output, ignored, err);
		if (rc < 0)
			return rc;
		if (stat(path, &st) == 0 && st.st_size <= COLSTATS_SAMPLE_BYTES)
			return 0;
	}
	return 0;
}

int duck_output_stats(struct duck_task *t, const json_t *request, json_t *reply, struct err *err)
{
	_cleanup_columns_ struct duck_columns columns = { 0 };
	const json_t *input = data_get(request, "inputs.0");
	int rc = duck_columns_parse(data_get(input, "columns"), &columns, err);
	if (rc < 0)
		return rc;
	__attribute__((cleanup(look_clear))) struct look l = {
		.task = t, .columns = &columns, .from = BUF_INIT(DUCK_SQL_MAX), .made = json_array()
	};
	for (size_t i = 0; i < columns.n; i++) {
		json_t *c = json_deep_copy(json_array_get(data_get(input, "columns"), i));
		(void)json_object_set_new(c, "ndv", json_array());
		(void)json_array_append_new(l.made, c);
	}
	rc = open_file(&l, input, err);
	const uint64_t looked = (uint64_t)(l.lake ? 1 : LOOK_GROUPS) * GROUP_ROWS;
	for (int half = 0; rc == 0 && half < 2; half++) {
		rc = pick_groups(&l, looked / 2, half, err);
		rc = rc < 0 ? rc : look_half(&l, half, err);
	}
	if (rc == 0)
		rc = pick_groups(&l, 0, 0, err);
	if (rc == 0)
		rc = look_ends(&l, false, err);
	if (rc == 0 && l.seen < l.rows)
		rc = pick_groups(&l, looked, 0, err);
	if (rc == 0)
		rc = look_ends(&l, true, err);
	if (rc == 0 && l.rows)
		rc = sample(&l, data_get(request, "output"), err);
	if (rc < 0)
		return rc;
	(void)json_object_set_new(reply, "rows", json_integer((json_int_t)l.rows));
	(void)json_object_set_new(reply, "seen", json_integer((json_int_t)l.seen));
	(void)json_object_set(reply, "columns", l.made);
	return 0;
}
