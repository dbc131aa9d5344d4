/* Computes the column statistics (engine/common/colstats) and the sample of one rowset or object.
 *
 * Of a large file, only evenly spaced row groups are read. The bounds of fixed-width columns cover all rows, and come from zone maps where possible. */
#include <errno.h>
#include <inttypes.h>
#include <string.h>
#include <sys/param.h>
#include <sys/stat.h>

#include "engine/executor/output/output.h"
#include "engine/executor/output/stats_direct.h"
#include "engine/executor/scan/cursor.h"
#include "engine/executor/output/stats.h"
#include "engine/common/colstats/colstats.h"
#include "lib/data/json.h"

enum { HALF_ROWS = 15 * SEGMENT_GROUP_ROWS, EXTERNAL_HALF_ROWS = HALF_ROWS / 4, SAMPLE_TRIES = 4 };
/* Up to this size, reading all rows directly costs less than two halves cost DuckDB. */
enum { DIRECT_ROWS = 4 * HALF_ROWS };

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
	const struct duck_input *input;
	bool bounded;                /* nothing uses the bounds of an external table */
	struct scan_source *source;  /* NULL: DuckDB reads the file */
	VEC(struct scan_unit) units; /* all of the source */
	struct buf from;             /* the picked rows, with the columns c0, c1, … */
	int64_t rows, seen, picked;
	json_t *made; /* [{name, type, nulls, min?, max?, ndv}…] */
};

static void look_clear(struct look *l)
{
	buf_free(&l->from);
	vec_free(&l->units);
	json_decref(l->made);
}

static int open_file(struct look *l, struct err *err)
{
	l->source = l->input->source;
	/* After a schema change, SQL may convert the rows of a source. */
	if (!l->source && l->bounded && l->task->sources.n == 1 && l->task->sources.v[0]->units.n)
		l->source = l->task->sources.v[0];
	if (!l->source) {
		autofree char *count = xasprintf("SELECT count(*) FROM (%s)", l->input->select);
		return duck_number(&l->task->session, count, &l->rows, err);
	}
	for (size_t i = 0; i < l->source->units.n; i++)
		vec_push(&l->units, l->source->units.v[i]);
	l->rows = (int64_t)l->source->rows;
	return 0;
}

/* rows 0: all. Only the scan can skip rows; other readers return their first. */
static void pick_rows(struct look *l, uint64_t rows, unsigned half)
{
	struct scan_source *s = l->source;
	buf_reset(&l->from);
	(void)buf_addf(&l->from, "(SELECT * FROM (%s)", l->input->select);
	l->picked = l->rows;
	for (size_t i = 0; s && i < l->units.n; i++)
		s->units.v[i] = l->units.v[i];
	if (s)
		s->units.n = l->units.n;
	if (s && rows) {
		scan_source_sample(s, rows, half);
		l->picked = (int64_t)s->estimate;
	} else if (rows) {
		(void)buf_addf(&l->from, " LIMIT %" PRIu64 " OFFSET %" PRIu64, rows, half * rows);
		l->picked = (int64_t)rows;
	}
	for (size_t i = 0; i < l->columns->n; i++)
		(void)buf_addf(&l->from, "%sc%zu", i ? ", " : ") AS picked(", i);
	(void)buf_addc(&l->from, ')');
}

static int row_of(struct look *l, struct buf *sql, duckdb_result *ret, struct err *err)
{
	duckdb_prepared_statement statement = NULL;
	(void)buf_addf(sql, " FROM %s", buf_cstr(&l->from));
	if (sql->overflow || l->from.overflow)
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

static bool is_text(const struct xchg_column *c)
{
	return c->type == XCHG_VARCHAR || c->type == XCHG_BLOB || c->type == XCHG_NESTED;
}

static void select_bounds(size_t column, struct buf *sql)
{
	(void)buf_addf(
		sql, ", left(CAST(min(c%zu) AS VARCHAR), %d), left(CAST(max(c%zu) AS VARCHAR), %d)",
		column, COLSTATS_TEXT_MAX, column, COLSTATS_TEXT_MAX);
}

/* Only text is bounded more than once. */
static void take_bounds(json_t *column, duckdb_result *r, idx_t *at)
{
	for (int sign = -1; sign <= 1; sign += 2) {
		const char *key = sign < 0 ? "min" : "max", *old = data_get_str(column, key);
		_cleanup_json_ json_t *value = text_at(r, (*at)++);
		const int order = value && old ? strcmp(data_str(value).p, old) : sign;
		if (value && sign * order > 0)
			(void)json_object_set(column, key, value);
	}
}

static int look_half(struct look *l, struct err *err)
{
	_cleanup_buf_ struct buf sql = BUF_INIT(DUCK_SQL_MAX);
	duckdb_result r;
	idx_t at = 0;
	(void)buf_adds(&sql, "SELECT count(*)");
	for (size_t i = 0; i < l->columns->n; i++) {
		(void)buf_addf(&sql, ", count(*) - count(c%zu), roost_ndv(hash(c%zu))", i, i);
		if (l->bounded && is_text(&l->columns->v[i]))
			select_bounds(i, &sql);
	}
	int rc = row_of(l, &sql, &r, err);
	if (rc < 0)
		return rc;
	l->seen += duckdb_value_int64(&r, at++, 0);
	DATA_EACH(c, l->made) {
		int64_t nulls = data_get_int(c, "nulls", 0) + duckdb_value_int64(&r, at++, 0);
		(void)json_object_set_new(c, "nulls", json_integer((json_int_t)nulls));
		(void)json_array_append_new(json_object_get(c, "ndv"), text_at(&r, at++));
		if (l->bounded && is_text(&l->columns->v[c_at]))
			take_bounds(c, &r, &at);
	}
	duckdb_destroy_result(&r);
	return 0;
}

static void select_stored(const struct scan_column *c, int64_t value, struct buf *sql)
{
	if (c->type.id == XCHG_DATE)
		(void)buf_addf(sql, ", CAST(DATE '1970-01-01' + %" PRId64, value);
	else if (c->type.id == XCHG_TIMESTAMP)
		(void)buf_addf(sql, ", CAST(make_timestamp(%" PRId64 ")", value);
	else if (c->type.scale)
		(void)buf_addf(sql,
		               ", CAST(CAST(CAST(%" PRId64
		               " AS DECIMAL(19, 0)) * CAST('0.%0*d' AS DECIMAL(38, %u)) AS %s)",
		               value, (int)c->type.scale, 1, c->type.scale, c->type_name);
	else
		(void)buf_addf(sql, ", CAST(%" PRId64, value);
	(void)buf_adds(sql, " AS VARCHAR)");
}

/* False: the column must be read. A zone map at the limit of its type may only mean that nothing is known. */
static bool select_zone_bounds(const struct look *l, size_t column, struct buf *sql)
{
	const struct scan_source *s = l->input->source;
	const struct scan_column *c = s ? &s->columns.v[column] : NULL;
	if (!c || scan_source_stored(s, c->name) != column ||
	    !(c->type.digits || c->type.id == XCHG_DATE || c->type.id == XCHG_TIMESTAMP))
		return false;
	const int64_t limit = INT64_MAX >> (64 - 8 * MIN(c->type.width, 8));
	int64_t min = INT64_MAX, max = INT64_MIN;
	for (size_t i = 0; i < l->units.n; i++) {
		const struct segment_page_info z = scan_unit_zone(s, &l->units.v[i], column);
		if (z.unknown)
			return false;
		if (z.nulls == l->units.v[i].size)
			continue;
		min = MIN(min, z.min);
		max = MAX(max, z.max);
	}
	if (min > max || min <= -limit || max >= limit)
		return false;
	select_stored(c, min, sql);
	select_stored(c, max, sql);
	return true;
}

static int bound_fixed_columns(struct look *l, struct err *err)
{
	_cleanup_buf_ struct buf sql = BUF_INIT(DUCK_SQL_MAX);
	duckdb_result r;
	idx_t at = 1;
	(void)buf_adds(&sql, "SELECT count(*)");
	for (size_t i = 0; i < l->columns->n; i++)
		if (!is_text(&l->columns->v[i]) && !select_zone_bounds(l, i, &sql))
			select_bounds(i, &sql);
	pick_rows(l, 0, 0);
	int rc = row_of(l, &sql, &r, err);
	if (rc < 0)
		return rc;
	DATA_EACH(c, l->made)
		if (!is_text(&l->columns->v[c_at]))
			take_bounds(c, &r, &at);
	duckdb_destroy_result(&r);
	return 0;
}

/* In random order, so that the first rows are a sample too. The filter leaves few rows to sort, but more than are wanted.
 * Whole strings of a megabyte would take the queries' memory in that sort. */
static char *sample_query(const struct look *l, int64_t rows)
{
	struct buf sql = BUF_INIT(DUCK_SQL_MAX);
	for (size_t i = 0; i < l->columns->n; i++) {
		const enum xchg_type type = l->columns->v[i].type;
		(void)buf_adds(&sql, i ? ", " : "SELECT * FROM (SELECT ");
		if (type == XCHG_VARCHAR || type == XCHG_BLOB)
			(void)buf_addf(&sql, "%s(c%zu, 1, %d) AS ",
			               type == XCHG_BLOB ? "array_slice" : "substring", i,
			               DUCK_STATS_STRING_MAX);
		else
			(void)buf_addf(&sql, "c%zu AS ", i);
		duck_ident(&sql, l->columns->v[i].name);
	}
	(void)buf_addf(&sql, " FROM %s WHERE random() < %.9f) ORDER BY random() LIMIT %" PRId64,
	               buf_cstr(&l->from), 4 * (double)rows / (double)l->picked, rows);
	return buf_take(&sql);
}

static int sample(struct look *l, const json_t *output, struct err *err)
{
	const char *path = data_get_str(output, "path");
	int64_t rows = COLSTATS_SAMPLE_ROWS;
	for (int attempt = 0; attempt < SAMPLE_TRIES && rows > 0; attempt++, rows /= 8) {
		_cleanup_json_ json_t *ignored = json_object();
		struct stat st;
		free(l->task->fragment);
		l->task->fragment = sample_query(l, rows);
		json_object_set_new(l->task->form, "limit", json_true());
		int rc = duck_output_exchange(l->task, output, ignored, err);
		if (rc < 0)
			return rc;
		if (stat(path, &st) == 0 && st.st_size <= COLSTATS_SAMPLE_BYTES)
			return 0;
	}
	return 0;
}

static int look_with_queries(struct look *l, const json_t *output, struct err *err)
{
	const uint64_t half_rows = l->bounded ? HALF_ROWS : EXTERNAL_HALF_ROWS;
	int rc = 0;
	for (unsigned half = 0; rc == 0 && half < 2; half++) {
		pick_rows(l, half_rows, half);
		rc = look_half(l, err);
	}
	if (rc == 0 && l->bounded)
		rc = bound_fixed_columns(l, err);
	pick_rows(l, l->seen < l->rows ? 2 * half_rows : 0, 0);
	return rc == 0 && l->rows ? sample(l, output, err) : rc;
}

static int look_directly(struct look *l, const json_t *output, struct err *err)
{
	const struct duck_stats_request request = { l->input->source, l->columns,
		                                    data_get_str(output, "path"), l->bounded };
	if (!request.source || !l->input->direct || !request.sample_path)
		return DUCK_STATS_DECLINED;
	/* One thread reads all rows, and would wait for each part of a large object. */
	const bool has_parquet = request.source->parts.n && request.source->parts.v->is_parquet;
	if (l->rows > (has_parquet || !l->bounded ? EXTERNAL_HALF_ROWS : DIRECT_ROWS))
		return DUCK_STATS_DECLINED;
	const int rc = duck_stats_direct(&request, l->made, err);
	l->seen = rc == 0 ? l->rows : 0;
	return rc;
}

int duck_output_stats(struct duck_task *t, const json_t *request, json_t *reply, struct err *err)
{
	_cleanup_columns_ struct duck_columns columns = { 0 };
	const json_t *input = data_get(request, "inputs.0");
	int rc = duck_columns_parse(data_get(input, "columns"), &columns, err);
	if (rc < 0)
		return rc;
	if (json_array_size(data_get(input, "files")) != 1)
		return err_set(err, -EINVAL, "statistics are made of one file");
	_cleanup_(look_clear) struct look l = { t,
		                                &columns,
		                                t->inputs.v,
		                                !data_is(input, "kind", "lake"),
		                                .from = BUF_INIT(DUCK_SQL_MAX),
		                                .made = json_array() };
	for (size_t i = 0; i < columns.n; i++) {
		json_t *c = json_deep_copy(json_array_get(data_get(input, "columns"), i));
		(void)json_object_set_new(c, "ndv", json_array());
		(void)json_array_append_new(l.made, c);
	}
	rc = open_file(&l, err);
	if (rc == 0)
		rc = look_directly(&l, data_get(request, "output"), err);
	if (rc == DUCK_STATS_DECLINED)
		rc = look_with_queries(&l, data_get(request, "output"), err);
	if (rc < 0)
		return rc;
	(void)json_object_set_new(reply, "rows", json_integer((json_int_t)l.rows));
	(void)json_object_set_new(reply, "seen", json_integer((json_int_t)l.seen));
	(void)json_object_set(reply, "columns", l.made);
	return 0;
}
