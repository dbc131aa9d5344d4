/* What the user is told besides the schema: all problems of a job, or its control totals. */
#include "engine/import/keys.h"

enum { PROBLEMS_MAX = 50, PREVIEW_ROWS = 10, PREVIEW_BYTES = 200, INTEGER_SUMS_MAX = 20 };
enum { LISTED_TOTALS_MAX = 20 };

/* A Parquet file is sent unchanged, so no option can omit its rows. */
#define PARQUET_REMEDY "remove any totals from the file, or specify --totals keep to load every row"

void import_add_problem(struct import *im, const char *option, char *text)
{
	im->problems = im->problems ? im->problems : json_array();
	if (json_array_size(im->problems) < PROBLEMS_MAX)
		json_array_append_new(im->problems,
		                      json_pack("{s:o, s:s*}", "text", data_json_string(text, "?"),
		                                "option", option));
	free(text);
}

void import_add_doubt(struct import_input *in, bool decided, const char *remedy, char *text)
{
	if (decided)
		(void)buf_addf(&in->remarks, "Note: %s: %s\n", in->name, text);
	else
		(void)buf_addf(&in->stops, "%s; %s\n", text, in->parquet ? PARQUET_REMEDY : remedy);
	free(text);
}

void import_report_stops(struct import *im, const struct import_input *in)
{
	for (struct str rest = buf_str(&in->stops), line;
	     str_split(&rest, '\n', &line) && line.len;)
		import_problem(im, NULL, "%s: %.*s", in->name, STR_ARG(line));
}

void import_report(const struct import_job *job, char *text)
{
	job->report(job->arg, text);
	free(text);
}

int import_execute(const struct import_job *job, char *statement, json_t **ret_rows,
                   struct err *err)
{
	_cleanup_json_ json_t *rows = NULL;
	autofree char *owned = statement;
	struct err ignored = ERR_INIT;
	return job->sql(job->arg, owned, ret_rows ? ret_rows : &rows, err ? err : &ignored);
}

char *import_quote(const char *name)
{
	struct buf quoted = BUF_INIT(IMPORT_ROW_MAX);
	buf_add_quoted(&quoted, name, '`');
	return buf_take(&quoted);
}

void import_add_literal(struct buf *sql, struct str text)
{
	(void)buf_addc(sql, '\'');
	for (size_t i = 0; i < text.len; i++) {
		if (text.p[i] == '\'' || text.p[i] == '\\')
			(void)buf_addc(sql, text.p[i]);
		(void)buf_addc(sql, text.p[i]);
	}
	(void)buf_addc(sql, '\'');
}

int import_fail_on_problems(const struct import *im, struct err *err)
{
	_cleanup_buf_ struct buf options = BUF_INIT(ERR_MSG_MAX);
	const size_t n = json_array_size(im->problems);
	const char *first = data_text(im->problems, "0.text");
	size_t solved = 0;
	if (!n)
		return 0;
	if (n == 1 && strlen(first) < ERR_MSG_MAX)
		return err_set(err, -EINVAL, "%s", first);
	DATA_EACH(problem, im->problems) {
		const char *option = data_get_str(problem, "option");
		import_say(im->job, "Problem: %s\n", data_text(problem, "text"));
		solved += option != NULL;
		if (option && !strstr(buf_cstr(&options), option))
			(void)buf_addf(&options, " %s", option);
	}
	return err_set(err, -EINVAL, "nothing was loaded because of %s%zu problem%s%s%s",
	               n == PROBLEMS_MAX ? "at least " : "", n, n == 1 ? "" : "s",
	               !solved       ? ""
	               : solved == n ? "; run it again with"
	                             : "; solve those without an option, and run it again with",
	               buf_cstr(&options));
}

static void report_headings(struct import *im, const struct import_input *in)
{
	if (in->keys)
		import_note(im,
		            "Note: %s: the values of each heading are repeated in the rows "
		            "below it; --totals keep loads the rows unchanged\n",
		            in->name);
	if (in->has_titles && im->titled)
		import_note(im,
		            "Note: %s: column '" IMPORT_HEADING "' has the headings of each row\n",
		            in->name);
	else if (in->has_titles)
		import_note(im,
		            "Warning: %s: to store the headings with their lines, add the "
		            "column " IMPORT_HEADING " STRING to the table\n",
		            in->name);
}

static void report_restated(struct import *im, const struct import_input *in)
{
	const bool fits = in->doubts.len < ERR_MSG_MAX / 4;
	const char *force = in->skipped ? "--totals force to omit only the other totals, or " : "";
	if (!fits)
		import_say(im->job, "%s: --omit %s\n", in->name, buf_cstr(&in->doubts));
	import_problem(
		im, NULL,
		"%s: some rows seem to restate others, as a total, part, average, ratio or "
		"balance; check them and specify --omit %s, or %s--totals keep to load every row",
		in->name, fits ? buf_cstr(&in->doubts) : "as above", force);
}

void import_report_totals(struct import *im, const struct import_input *in)
{
	const long long n = in->skipped;
	const bool forced = im->job->options.totals == IMPORT_TOTALS_FORCE;
	report_headings(im, in);
	if (in->doubts.len && !forced)
		report_restated(im, in);
	else if (in->mismatch && !forced)
		import_problem(im, NULL,
		               "%s, so --totals skip cannot reconcile the file; correct it, or "
		               "specify --totals force to omit %s, or --omit N,N with the rows "
		               "that are no data, or --totals keep to load every row",
		               in->mismatch, buf_cstr(&in->examples));
	else if (n && (forced || (in->skips_totals && !in->may_be_journal)))
		import_note(im, "%s: skipping %lld totals or footer row%s: %s\n", in->name, n,
		            n == 1 ? "" : "s", buf_cstr(&in->examples));
	else if (n && in->may_be_journal)
		import_problem(
			im, NULL,
			"%s: %lld rows may be subtotals or journal lines: %s; --totals keep "
			"loads every row, so specify --totals force only if they are subtotals",
			in->name, n, buf_cstr(&in->examples));
	else if (n)
		import_problem(
			im, "--totals skip",
			"%s: %lld row%s like a total of other rows, or a footer: %s; specify "
			"--totals skip or --totals keep",
			in->name, n, n == 1 ? " looks" : "s look", buf_cstr(&in->examples));
}

void import_report_doubts(const struct import *im)
{
	for (const struct import_input *in = im->inputs; in < im->inputs + im->job->n_files; in++) {
		if (in->mismatch)
			import_say(im->job, "Note: %s\n", in->mismatch);
		if (in->doubts.len)
			import_say(im->job,
			           "Note: %s: rows that seem to restate others count as data; "
			           "--omit %s omits them\n",
			           in->name, buf_cstr(&in->doubts));
		import_say(im->job, "%s", buf_cstr(&in->remarks));
	}
}

static json_t *preview_value(const struct import_column *c, struct import_cell cell)
{
	char out[2 * PREVIEW_BYTES + IMPORT_VALUE_MAX];
	cell.text = import_clip(cell.text, PREVIEW_BYTES);
	const char *end = import_column_write(c, &cell, out);
	if (end && *out == '\\')
		return json_null();
	autofree char *text =
		str_dup(end && *out != '"' ? (struct str){ out, (size_t)(end - out) } : cell.text);
	return data_json_string(text, "?");
}

void import_preview(struct import *im)
{
	_cleanup_(import_rows_closep) struct import_rows *r = NULL;
	struct err ignored = ERR_INIT; /* the load reports it */
	json_t *rows = im->job->preview;
	if (!rows || im->inputs->parquet || import_rows_open(im, im->inputs, &r, &ignored) != 0)
		return;
	json_array_clear(rows);
	for (size_t n = 0; n <= PREVIEW_ROWS && (!n || import_rows_next(r, &ignored) == 0); n++) {
		json_t *row = json_array();
		for (size_t i = 0; i < im->columns.n; i++) {
			const struct import_column *c = &im->columns.v[i];
			if (!c->omitted)
				json_array_append_new(row, n ? preview_value(c, r->cells[i])
				                             : data_json_string(c->name, "?"));
		}
		json_array_append_new(rows, row);
	}
}

static int check_file(struct import *im, struct import_input *in, struct err *err)
{
	_cleanup_(import_rows_closep) struct import_rows *r = NULL;
	_cleanup_buf_ struct buf row = BUF_INIT((size_t)3 * IMPORT_ROW_MAX);
	int rc = import_rows_open(im, in, &r, err);
	while (rc == 0 && (rc = import_rows_convert(r, &row, err)) == 0) {
		buf_reset(&row);
		rc = import_progress(im, "Checking", in, err);
	}
	im->found_totals |= rc == IMPORT_TOTALS;
	return rc;
}

static void report_parquet_totals(struct import *im, const struct import_input *in)
{
	_cleanup_buf_ struct buf rows = BUF_INIT(ERR_MSG_MAX);
	const size_t n = in->totals.n;
	for (size_t i = 0; i < MIN(n, LISTED_TOTALS_MAX); i++)
		(void)buf_addf(&rows, "%s%lld", i ? ", " : "", (long long)in->totals.v[i]);
	if (n && in->may_be_journal)
		import_problem(
			im, NULL,
			"%s: %zu rows may be subtotals or journal lines: rows %s%s; --totals keep "
			"loads every row, so remove them from the file only if they are subtotals",
			in->name, n, buf_cstr(&rows), n > LISTED_TOTALS_MAX ? " and others" : "");
	else if (n)
		import_problem(im, NULL,
		               "%s: %zu row%s like a total of other rows: %s %s%s; " PARQUET_REMEDY,
		               in->name, n, n == 1 ? " looks" : "s look", n == 1 ? "row" : "rows",
		               buf_cstr(&rows), n > LISTED_TOTALS_MAX ? " and others" : "");
	else if (in->mismatch)
		import_problem(im, NULL, "%s; " PARQUET_REMEDY, in->mismatch);
	if (in->doubts.len)
		import_problem(im, NULL,
		               "%s: some rows seem to restate others, as a total, part, average, "
		               "ratio or balance: %.*s; " PARQUET_REMEDY,
		               in->name, PREVIEW_BYTES, buf_cstr(&in->doubts));
	import_report_stops(im, in);
}

/* The model of a report needs the columns that the values would have as text, whereas the table gets the file's own types. */
static int check_parquet(struct import *im, struct import_input *in, struct err *err)
{
	_cleanup_(import_schema_free) struct import values = {
		.job = im->job, .inputs = in, .bytes = in->size, .notes = BUF_INIT(IMPORT_CHUNK)
	};
	int rc = IMPORT_MISFIT;
	for (int pass = 0; pass < 2 && rc == IMPORT_MISFIT; pass++)
		if ((rc = import_infer_from_values(&values, pass == 0, err)) == 0 &&
		    values.columns.n) /* A file may have only columns that are not decoded. */
			rc = check_file(&values, in, err);
	if (rc == IMPORT_MISFIT)
		rc = err_set(err, -EIO, "%s: the file changed during the load", in->name);
	if (rc < 0)
		return rc == -ECANCELED ? rc
		                        : err_wrap(err, "could not check for totals (--totals keep "
		                                        "loads without this check)");
	report_parquet_totals(im, in);
	return 0;
}

int import_find_totals(struct import *im, struct err *err)
{
	for (struct import_input *in = im->inputs; in < im->inputs + im->job->n_files; in++)
		if (!in->checked && (in->parquet ? check_parquet : check_file)(im, in, err) < 0)
			return err->code;
	return 0;
}

int import_find_repeated_keys(struct import *im, struct err *err)
{
	_cleanup_(import_keys_freep) struct import_keys *keys = import_keys_new(im);
	int rc = IMPORT_END;
	im->keys = keys;
	for (size_t i = 0; keys && rc == IMPORT_END && i < im->job->n_files; i++)
		rc = check_file(im, &im->inputs[i], err);
	im->keys = NULL;
	if (keys && rc >= 0)
		import_keys_check(keys);
	return rc < 0 ? rc : 0;
}

void import_report_control_totals(const struct import *im, int64_t loaded)
{
	int64_t skipped = 0, read = im->inputs->parquet ? loaded : im->sent;
	for (size_t i = 0; i < im->job->n_files; i++)
		skipped += im->inputs[i].skipped + im->inputs[i].skipped_headings;
	import_say(im->job, "Rows: %lld read, %lld loaded, %lld skipped\n",
	           (long long)read + skipped, (long long)loaded,
	           (long long)read + skipped - loaded);
	for (size_t i = 0, integers = 0; i < im->columns.n; i++) {
		const struct import_column *c = &im->columns.v[i];
		const char *stored = data_text(import_target(im, str_of(c->name)), "1");
		const bool decimal =
			strcasestr(stored, "decimal") || strcasestr(c->sql_type, "decimal");
		if (c->type == IMPORT_EXACT ? !decimal && integers++ >= INTEGER_SUMS_MAX
		                            : c->type != IMPORT_DOUBLE)
			continue;
		char text[TYPES_BIG_TEXT];
		struct str sum =
			c->type == IMPORT_DOUBLE
				? types_big_text(&c->sum.real, text)
				: str_of(import_format_units(c->sum.units, c->shape.scale, text));
		while (c->type == IMPORT_DOUBLE && memchr(sum.p, '.', sum.len) &&
		       strchr("0.", sum.p[sum.len - 1]))
			sum.len--;
		sum = c->sum.overflows ? STR_LIT("more than 38 digits") : sum;
		import_say(im->job, "Sum of %s: %.*s\n", c->name, STR_ARG(sum));
	}
}
