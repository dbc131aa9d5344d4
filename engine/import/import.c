#include "engine/import/keys.h"
#include "engine/common/types/names.h"

#include "lib/base/fd.h"

enum { TEXT_MAX = 16 << 20, STAGING_BYTES = 8, WIDENINGS_MAX = 3, CHECKED_FIRST_BYTES = 2 << 20 };

struct destination {
	const struct import_job *job;
	const char *db, *table; /* quoted; the table with its database */
	const char *staging;    /* with --replace, the rows are loaded into this table first */
	bool created_db, created_table;
	int64_t rows;
};

static void add_definition(const struct import *im, const struct destination *d, struct buf *out)
{
	(void)buf_addf(out, "CREATE TABLE %s (", d->table);
	for (size_t i = 0, n = 0; i < im->columns.n; i++)
		if (!im->columns.v[i].omitted)
			(void)buf_addf(out, "%s\n  %s %s", n++ ? "," : "", im->columns.v[i].quoted,
			               im->columns.v[i].sql_type);
	(void)buf_adds(out, "\n);\n");
}

static int create(struct destination *d, const struct buf *definition, struct err *err)
{
	if (import_sql(d->job, NULL, err, "SHOW TABLES FROM %s", d->db) < 0) {
		if (import_sql(d->job, NULL, err, "CREATE DATABASE %s", d->db) < 0)
			return err_wrap(err, "could not create database %s", d->job->db);
		d->created_db = true;
	}
	if (import_sql(d->job, NULL, err, "%s", buf_cstr(definition)) < 0)
		return err_wrap(err, "could not create table %s.%s", d->job->db, d->job->table);
	d->created_table = true;
	return 0;
}

/* Keeps anything that another session has started to use. */
static void undo(struct destination *d)
{
	struct err err = ERR_INIT;
	_cleanup_json_ json_t *foreign = NULL, *tables = NULL;
	if (d->created_table) {
		(void)import_sql(d->job, &foreign, NULL, IMPORT_SELECT "1 FROM %s LIMIT %lld, 1",
		                 d->table, (long long)d->rows);
		int rc = json_array_size(foreign)
		                 ? err_set(&err, -EBUSY, "it contains rows")
		                 : import_sql(d->job, NULL, &err, "DROP TABLE %s FORCE", d->table);
		if (rc < 0)
			import_say(d->job, "Warning: could not drop the new table: %s\n", err.msg);
	}
	if (d->created_db && import_sql(d->job, &tables, &err, "SHOW TABLES FROM %s", d->db) == 0 &&
	    !json_array_size(tables))
		(void)import_sql(d->job, NULL, &err, "DROP DATABASE %s FORCE", d->db);
	d->created_db = d->created_table = false;
}

/* Each Parquet file is a load of its own, so only the staging table shows that two of them share a key. */
static int compare_files_keys(const struct destination *d, struct err *err)
{
	_cleanup_json_ json_t *last = NULL;
	if (import_sql(d->job, &last, err, IMPORT_SELECT "1 FROM %s LIMIT %lld, 1", d->staging,
	               (long long)d->rows - 1) < 0)
		return err->code;
	return json_array_size(last)
	               ? 0
	               : err_set(err, -EINVAL,
	                         "a file repeats a key of another, and the table keeps one row for "
	                         "each key; correct the files, or specify --accept repeated-keys "
	                         "to keep the last row of each");
}

/* One statement replaces the rows, so that readers see either the old or the new ones. */
static int replace(struct import *im, struct destination *d, struct err *err)
{
	_cleanup_buf_ struct buf names = BUF_INIT(TEXT_MAX);
	struct err why = ERR_INIT;
	if (import_sql(d->job, NULL, err, "CREATE TABLE %s LIKE %s", d->staging, d->table) < 0)
		return err_wrap(err, "--replace could not create a staging table");
	import_add_names(im, &names);
	int rc = import_upload(im, &d->rows, err);
	if (rc == 0 && im->unique_keys && im->inputs->parquet && d->job->n_files > 1 && d->rows)
		rc = compare_files_keys(d, err);
	if (rc == 0)
		rc = import_sql(
			d->job, NULL, err,
			"INSERT /*+ SET_VAR(dynamic_overwrite = false, enable_insert_strict = "
			"true) */ OVERWRITE %s (%s) SELECT %s FROM %s",
			d->table, buf_cstr(&names), buf_cstr(&names), d->staging);
	if (import_sql(d->job, NULL, &why, "DROP TABLE %s FORCE", d->staging) < 0)
		import_say(d->job, "Warning: could not drop the table %s: %s\n", d->staging,
		           why.msg);
	return rc;
}

/* Finds every problem that shows without the server. Totals in a large text file are left to the upload, which reads it anyway. */
static int examine(struct import *im, bool sample, struct err *err)
{
	if (import_infer(im, sample, err) < 0)
		return err->code;
	import_find_misfits(im);
	const bool stops = im->problems || im->misfits;
	if (im->sampled && stops)
		return examine(im, false, err);
	const bool upload_checks = !im->inputs->parquet && im->bytes > CHECKED_FIRST_BYTES;
	if (!im->sampled && (stops || im->job->dry_run || !upload_checks) &&
	    import_find_totals(im, err) < 0)
		return err->code;
	if (im->found_totals) /* their labels must not decide the types */
		return examine(im, false, err);
	import_plan_widening(im, NULL);
	return im->problems ? import_find_repeated_keys(im, err) : 0;
}

static int attempt(struct import *im, struct destination *d, bool sample, struct err *err)
{
	const struct import_job *job = im->job;
	_cleanup_buf_ struct buf definition = BUF_INIT(TEXT_MAX);
	if (examine(im, sample, err) < 0)
		return err->code;
	job->report(job->arg, buf_cstr(&im->notes));
	import_preview(im);
	if (import_fail_on_problems(im, err) < 0)
		return err->code;
	add_definition(im, d, &definition);
	job->report(job->arg, !im->target            ? buf_cstr(&definition)
	                      : job->options.replace ? "Replacing the rows of the existing table\n"
	                                             : "Appending to the existing table\n");
	if (job->dry_run)
		return 0;
	if (im->misfits)
		return IMPORT_INEXACT;
	d->rows = 0;
	if (im->target && job->options.replace)
		return replace(im, d, err);
	int rc = im->target ? 0 : create(d, &definition, err);
	if (rc == 0)
		rc = import_upload(im, &d->rows, err);
	if (rc != 0)
		undo(d);
	return rc;
}

static int infer_and_load(struct import *im, struct destination *d, struct err *err)
{
	const struct import_job *job = im->job;
	int rc = attempt(im, d, !job->dry_run, err);
	if (rc == IMPORT_MISFIT && im->sampled) {
		job->report(job->arg, "A later row does not fit these types; restarting with types "
		                      "inferred from all rows\n");
		rc = attempt(im, d, false, err);
	}
	if (rc == IMPORT_TOTALS && (rc = import_infer(im, false, err)) == 0 &&
	    (rc = import_find_totals(im, err)) == 0)
		rc = attempt(im, d, false, err);
	return rc;
}

/* A view whose result type changes fails only at its next refresh, and then keeps its old rows. */
static void warn_of_views(const struct import_job *job)
{
	_cleanup_json_ json_t *rows = NULL;
	(void)import_sql(job, &rows, NULL,
	                 IMPORT_SELECT
	                 "object_database, object_name, ref_object_database, ref_object_name FROM "
	                 "sys.object_dependencies WHERE object_type = 'MATERIALIZED_VIEW'");
	DATA_EACH(row, rows) {
		if (!data_is(row, "2", job->db) || !data_is(row, "3", job->table))
			continue;
		import_say(job,
		           "Warning: materialized view %s.%s stops refreshing if this changes its "
		           "column types; check with REFRESH MATERIALIZED VIEW\n",
		           data_text(row, "0"), data_text(row, "1"));
	}
}

static int widen(struct import *im, struct destination *d, struct err *err)
{
	_cleanup_buf_ struct buf changes = BUF_INIT(TEXT_MAX);
	import_plan_widening(im, NULL);
	if (import_fail_on_problems(im, err) < 0)
		return err->code;
	import_plan_widening(im, &changes);
	if (!changes.len)
		return err_set(err, -ERANGE,
		               "values would be rounded or truncated; specify --round");
	if (import_sql(d->job, NULL, err, "ALTER TABLE %s%s", d->table, buf_cstr(&changes)) < 0)
		return err_wrap(err, "could not widen the columns");
	warn_of_views(d->job);
	json_decref(TAKE_PTR(im->target));
	return import_sql(d->job, &im->target, err, "SHOW COLUMNS FROM %s", d->table);
}

/* Only the server converts the values of a Parquet file. */
static void report_stored_sums(const struct import *im, const struct destination *d)
{
	_cleanup_buf_ struct buf query = BUF_INIT(TEXT_MAX);
	_cleanup_json_ json_t *names = json_array(), *rows = NULL;
	for (size_t i = 0; i < im->columns.n; i++) {
		if (types_kind_of(im->columns.v[i].sql_type) != TYPES_DECIMAL)
			continue;
		(void)buf_addf(&query, "%sCAST(sum(%s) AS STRING)",
		               query.len ? ", " : IMPORT_SELECT, im->columns.v[i].quoted);
		json_array_append_new(names, data_json_string(im->columns.v[i].name, "?"));
	}
	struct err err = ERR_INIT;
	if (query.len && import_sql(d->job, &rows, &err, "%s FROM %s", query.p, d->table) < 0)
		import_say(im->job, "Note: could not sum the DECIMAL columns: %s\n", err.msg);
	DATA_EACH(sum, json_array_get(rows, 0))
		import_say(im->job, "Sum of %s%s: %s\n", data_str(json_array_get(names, sum_at)).p,
		           im->target && !im->job->options.replace ? " in the whole table" : "",
		           json_is_string(sum) ? json_string_value(sum) : "NULL");
}

static bool is_view(struct destination *d)
{
	_cleanup_json_ json_t *tables = NULL;
	(void)import_sql(d->job, &tables, NULL,
	                 "SHOW FULL TABLES FROM %s WHERE Table_type = 'VIEW'", d->db);
	DATA_EACH(table, tables)
		if (data_is(table, "0", d->job->table) && data_is(table, "1", "VIEW"))
			return true;
	return false;
}

static int load(struct import *im, struct destination *d, struct err *err)
{
	const struct import_job *job = im->job;
	char staging[] = "roost_import_0123456789abcdef";
	if (job->options.omit && job->n_files > 1)
		return err_set(err, -EINVAL, "--omit applies to one file; load them separately");
	if (job->options.widen && job->options.round)
		return err_set(err, -EINVAL, "specify either --widen or --round");
	if (job->sql)
		(void)import_sql(d->job, &im->target, err, "SHOW COLUMNS FROM %s", d->table);
	if (im->target && is_view(d))
		return err_set(err, -EINVAL,
		               "cannot load into %s.%s, which is a view; load into a table",
		               job->db, job->table);
	if (im->target && import_read_table_model(im, err) < 0)
		return err->code;
	if (im->target && im->inputs->parquet && job->n_files > 1 && !job->options.replace)
		return err_set(
			err, -EINVAL,
			"cannot append several Parquet files atomically; load them one at a time");
	fd_random_hex(staging + strlen("roost_import_"), STAGING_BYTES);
	autofree char *qualified = xasprintf("%s.%s", d->db, staging);
	d->staging = qualified;
	im->table = im->target && job->options.replace ? staging : job->table;
	int rc = infer_and_load(im, d, err);
	for (int i = 0; rc == IMPORT_INEXACT && i < WIDENINGS_MAX; i++) {
		rc = widen(im, d, err);
		if (rc == 0)
			rc = infer_and_load(im, d, err);
	}
	im->table = d->staging = NULL;
	if (rc == 0)
		import_report_doubts(im);
	if (rc == 0 && !job->dry_run)
		import_report_control_totals(im, d->rows);
	if (rc == 0 && !job->dry_run && im->inputs->parquet)
		report_stored_sums(im, d);
	return rc > 0 ? err_set(err, -EIO, "a file changed during the load") : rc;
}

int import_run(const struct import_job *job, int64_t *ret_rows, struct err *err)
{
	autofree struct import_input *inputs = xcalloc(job->n_files, sizeof(*inputs));
	autofree char *db = import_quote(job->db), *name = import_quote(job->table);
	autofree char *table = xasprintf("%s.%s", db, name);
	struct import im = { .job = job, .inputs = inputs, .quoted = table, .notes.max = TEXT_MAX };
	struct destination d = { .job = job, .db = db, .table = table };
	size_t opened = 0;
	int rc = 0;
	for (; rc == 0 && opened < job->n_files; im.bytes += inputs[opened++].size)
		if (import_input_open(job, &job->files[opened], &inputs[opened], err) < 0)
			rc = err_wrap(err, "%s", job->files[opened].name);
	if (rc == 0 && (rc = load(&im, &d, err)) == 0)
		*ret_rows = d.rows;
	while (opened)
		import_input_close(&inputs[--opened]);
	import_schema_free(&im);
	json_decref(im.target);
	return rc;
}
