/* Infers one schema for all files of a job. */
#include <float.h>

#include "engine/common/formats/field.h"
#include "engine/common/formats/parquet.h"
#include "engine/import/import_priv.h"
#include "engine/common/types/names.h"

enum { SAMPLE_BYTES = 2 << 20, PROGRESS_ROWS = 4096 };
/* In place of a separator: these formats say nothing about the locale of a CSV file. */
enum { JSON_FILE = '\n', WORKBOOK_FILE = '\r' };

int import_progress(const struct import *im, const char *phase, const struct import_input *in,
                    struct err *err)
{
	int64_t done = in->offset;
	for (const struct import_input *before = im->inputs; before < in; before++)
		done += before->size;
	return im->job->progress(im->job->arg, phase, done, im->bytes)
	               ? 0
	               : err_set(err, -ECANCELED, "cancelled");
}

const json_t *import_target(const struct import *im, struct str name)
{
	DATA_EACH(column, im->target)
		if (str_caseeqs(name, data_text(column, "0")))
			return column;
	return NULL;
}

void import_add_names(const struct import *im, struct buf *out)
{
	for (size_t i = 0, n = 0; i < im->columns.n; i++)
		if (!im->columns.v[i].omitted)
			(void)buf_addf(out, "%s%s", n++ ? "," : "", im->columns.v[i].quoted);
}

static char *declared_type(const struct import *im, struct str name)
{
	struct str last = { 0 };
	for (struct str rest = str_of(im->job->options.types), listed, type;
	     !im->target && import_next_type(&rest, &listed, &type);)
		if (str_caseeq(listed, name))
			last = type;
	return last.p ? str_dup(last) : NULL;
}

static bool stays_string(const struct import *im, struct str name, const char *type)
{
	for (struct str rest = str_of(im->job->options.strings), listed;
	     str_split(&rest, ',', &listed);)
		if (str_caseeq(str_trim(listed), name))
			return true;
	return import_is_one_of((struct str){ type, strcspn(type, "( ") },
	                        IMPORT_WORDS("varchar", "char", "string", "text"));
}

static bool is_number_type(const char *type)
{
	return import_stored_scale(type) >= 0 ||
	       import_is_one_of(str_of(type), IMPORT_WORDS("float", "double"));
}

int import_column_named(struct import *im, struct str name, size_t *ret, struct err *err)
{
	for (*ret = 0; *ret < im->columns.n; ++*ret)
		if (str_caseeqs(name, im->columns.v[*ret].name))
			return 0;
	if (im->decided)
		return IMPORT_MISFIT;
	if (im->columns.n == IMPORT_COLUMNS_MAX)
		return err_set(err, -E2BIG, "more than %d columns", IMPORT_COLUMNS_MAX);
	char *copy = str_dup(name), *declared = declared_type(im, name);
	const char *type = declared ? declared : data_text(import_target(im, name), "1");
	vec_push(&im->columns,
	         (struct import_column){
			 .name = copy,
			 .quoted = import_quote(copy),
			 .named = import_name_classify(copy),
			 .declared = declared,
			 .verbatim = stays_string(im, name, declared ? declared : ""),
			 .safe_digits = str_caseeqs(str_of(type), "float")    ? FLT_DIG
	                                : str_caseeqs(str_of(type), "double") ? DBL_DIG
	                                                                      : 0,
			 .has_stored_type = *type != 0,
			 .stored_as_number = is_number_type(type),
			 .stored_scale = import_stored_scale(type),
			 .stored_without_time = str_caseeqs(str_of(type), "date"),
			 .stored_as_date = strncasecmp(type, "date", 4) == 0,
			 .readings = stays_string(im, name, type) ? 0 : READ_SCALAR | READ_JSON });
	return 0;
}

static void describe_file(const struct import_rows *r, struct buf *out)
{
	const struct import_layout *l = &r->layout;
	char separator = *l->csv.separator.text;
	const char *format = r->in->json ? "JSON" : separator == '\t' ? "TSV" : "CSV";
	(void)buf_addf(out, "%s: %s", r->in->name, r->in->workbook ? "Excel workbook" : format);
	if (!r->in->workbook)
		(void)buf_addf(out, ", %s", r->in->encoding);
	if (!r->in->json && !r->in->workbook && separator != '\t')
		(void)buf_addf(out, ", separator '%c'", separator);
	if (l->skip)
		(void)buf_addf(out, ", %zu title row%s skipped", l->skip, l->skip == 1 ? "" : "s");
	(void)buf_adds(out, r->in->json ? "\n" : l->header ? ", with header\n" : ", no header\n");
}

static int scan(struct import *im, struct import_input *in, bool sample, char *separator,
                struct err *err)
{
	_cleanup_(import_rows_closep) struct import_rows *r = NULL;
	int rc = import_rows_open(im, in, &r, err);
	for (int64_t n = 0; rc == 0 && (rc = import_rows_next(r, err)) == 0; n++) {
		for (size_t i = 0; i < im->columns.n; i++)
			import_column_observe(&im->columns.v[i], r->cells[i], &r->place);
		if (sample && in->offset > SAMPLE_BYTES) {
			im->sampled = true;
			im->sampled_keys |= r->in->json;
			break;
		}
		if (n % PROGRESS_ROWS == 0)
			rc = import_progress(im, "Analyzing", in, err);
	}
	if (rc < 0)
		return rc;
	describe_file(r, &im->notes);
	(void)buf_adds(&im->notes, buf_cstr(&in->notes));
	if (rc == IMPORT_END)
		import_report_totals(im, in);
	import_report_stops(im, in);
	*separator = (char)(in->json       ? JSON_FILE
	                    : in->workbook ? WORKBOOK_FILE
	                                   : *r->layout.csv.separator.text);
	return 0;
}

static bool has_commas(char separator)
{
	return separator == ',' || separator == JSON_FILE || separator == WORKBOOK_FILE;
}

/* The last resort: 03.04.2025 has the day first, and JSON and comma-separated files have decimal points. */
static unsigned conventional(const struct import_column *c, bool commas)
{
	if (!c->ambiguous)
		return 0;
	bool date = c->readings & READ_DATE;
	char mark = c->ambiguous[strcspn(c->ambiguous, date ? "./-" : ".,")];
	return mark != '.' ? 0 : date ? READ_DMY : commas ? READ_POINT : 0;
}

/* The readings that some column leaves no alternative to. */
static unsigned certain_readings(const struct import *im)
{
	unsigned certain = 0;
	for (size_t i = 0; i < im->columns.n; i++)
		if (__builtin_popcount(im->columns.v[i].readings) == 1 &&
		    !im->columns.v[i].numeric_cells && !import_has_codes(&im->columns.v[i]))
			certain |= im->columns.v[i].readings;
	return certain;
}

static unsigned preferred(const struct import_column *c, unsigned certain, bool commas)
{
	return certain & c->readings ? certain : conventional(c, commas);
}

/* Another column's decimal mark only rules the convention out. It may be no amount: the outline number 1.1 would turn 48.000 into 48. */
static unsigned decisive(const struct import_column *c, unsigned certain, bool commas)
{
	if (!(c->readings & READ_NUMBER))
		return preferred(c, certain, commas);
	return certain & READ_COMMA ? 0 : conventional(c, commas);
}

static void note_column(struct import *im, const struct import_column *c)
{
	const bool inferred = !im->target && !c->declared;
	const char *remedy =
		c->lakh ? "specify --decimal point if it is a number" : "correct the file";
	if (inferred && c->type == IMPORT_STRING && c->quoted_values)
		import_note(im,
		            "Note: column '%s' is a string because its numbers are quoted; specify "
		            "--types '%s=DECIMAL(18,2)' to convert them\n",
		            c->name, c->name);
	else if (inferred && c->outlier && import_has_text_amounts(c))
		import_problem(im, NULL,
		               "column '%s' would be a string because of %s, so sum() can miss its "
		               "amounts; %s, or specify --strings '%s' if it is text",
		               c->name, c->outlier, remedy, c->name);
	else if (inferred && c->readings & READ_NUMBER && import_has_text_amounts(c))
		import_problem(im, NULL,
		               "column '%s' would be a string because its numbers, from %s on, "
		               "need more than 38 "
		               "digits; specify --types '%s=DECIMAL(38,12)' --round, or --strings "
		               "'%s' if it is text",
		               c->name, c->amount, c->name, c->name);
	else if (inferred && c->outlier && c->typed >= c->untyped)
		import_note(im, "Note: column '%s' is a string because of %s\n", c->name,
		            c->outlier);
	if (inferred && c->type == IMPORT_DOUBLE)
		import_note(im,
		            "Note: column '%s' is DOUBLE, which is not exact, because it has "
		            "%s; for an amount, specify --types '%s=DECIMAL(38,12)' --round\n",
		            c->name,
		            c->shape.exponent ? "exponents" : "more than 10 decimal places",
		            c->name);
	if (inferred && c->compact_dates && c->type != IMPORT_DATE)
		import_note(
			im,
			"Note: column '%s' is BIGINT; if it has dates, specify --types '%s=DATE'\n",
			c->name, c->name);
	if (c->shape.percent && c->type != IMPORT_STRING)
		import_note(im, "Note: percentages in column '%s' become fractions: 19%% is 0.19\n",
		            c->name);
	if (c->missing && c->type != IMPORT_STRING)
		import_note(im, "Note: placeholders such as N/A in column '%s' become NULL\n",
		            c->name);
}

/* The word NULL is the file's marker if it also occurs among numbers or dates, fills a column, or lacks the quotes of strings. */
static void decide_marker(struct import *im)
{
	bool marker = false, noted[2] = { false };
	struct import_column *const end = im->columns.v + im->columns.n;
	for (const struct import_column *c = im->columns.v; c < end; c++)
		marker |= c->markers && (im->quotes_strings || c->type != IMPORT_STRING ||
		                         !(c->typed + c->untyped));
	for (struct import_column *c = im->columns.v; c < end; c++) {
		c->nulls = marker && !c->verbatim &&
		           !data_is(import_target(im, str_of(c->name)), "2", "NO");
		if (!c->markers || c->type != IMPORT_STRING || c->verbatim || noted[c->nulls])
			continue;
		noted[c->nulls] = true;
		import_note(im, "Note: the word NULL, as in column '%s', %s\n", c->name,
		            c->nulls ? "is a missing value; --strings keeps it as text"
		                     : "is stored as text");
	}
}

static int decide(struct import *im, bool commas, struct err *err)
{
	unsigned certain = certain_readings(im), asked = 0;
	size_t values = 0;
	for (const struct import_column *c = im->columns.v; c != vec_end(&im->columns); c++)
		values += (size_t)(c->typed + c->untyped + c->missing);
	if (!values && !im->target && !im->problems)
		return err_set(err, -EINVAL, "%s: the file has no data rows to infer types from",
		               im->inputs->name);
	for (size_t i = 0; i < im->columns.n; i++) {
		struct import_column *c = &im->columns.v[i];
		struct err why;
		if (import_column_decide(c, decisive(c, certain, commas), &why) < 0 &&
		    !(asked & c->readings)) {
			import_problem(im, NULL, "%s", why.msg);
			asked |= c->readings; /* one option settles all such columns */
		}
		note_column(im, c);
	}
	decide_marker(im);
	return 0;
}

static bool date_marks_differ(const struct import *all, const struct import *alone)
{
	for (size_t i = 0; i < alone->columns.n; i++)
		for (size_t j = 0; alone->columns.v[i].date_marks && j < all->columns.n; j++)
			if (all->columns.v[j].type == IMPORT_DATE &&
			    strcasecmp(all->columns.v[j].name, alone->columns.v[i].name) == 0 &&
			    all->columns.v[j].date_marks != alone->columns.v[i].date_marks)
				return true;
	return false;
}

/* Other files must not turn this one's 950.125 into 950125. They may resolve an ambiguity, unless the separators of fields or dates
 * are `mixed`, which suggests another locale. */
static int check_alone(struct import *im, struct import_input *in, bool mixed, bool sample,
                       struct err *err)
{
	_cleanup_(import_schema_free) struct import alone = { .job = im->job,
		                                              .inputs = im->inputs,
		                                              .bytes = im->bytes,
		                                              .target = im->target,
		                                              .titled = im->titled,
		                                              .notes = BUF_INIT(SAMPLE_BYTES) };
	char separator = ',';
	if (scan(&alone, in, sample && !mixed, &separator, err) < 0)
		return err->code;
	if (!mixed && date_marks_differ(im, &alone))
		return check_alone(im, in, true, false, err);
	/* Beyond the sample, a 950.125 may contradict the other files' decimal comma. */
	const unsigned certain = certain_readings(&alone);
	if (alone.sampled && has_commas(separator) && certain_readings(im) & ~certain & READ_COMMA)
		return check_alone(im, in, mixed, false, err);
	for (size_t i = 0, at = 0; i < alone.columns.n; i++) {
		const struct import_column *c = &alone.columns.v[i];
		if (!c->ambiguous || !c->readings ||
		    import_column_named(im, str_of(c->name), &at, NULL) != 0 ||
		    im->columns.v[at].type == IMPORT_STRING)
			continue;
		unsigned own = c->readings & preferred(c, certain, has_commas(separator));
		own = own ? own : c->readings;
		if (!(own & im->columns.v[at].readings) || (mixed && __builtin_popcount(own) > 1))
			return err_set(err, -EINVAL,
			               "column '%s': %s may not have the format of the other "
			               "files; load them separately, or specify %s if it has",
			               c->name, c->ambiguous,
			               own & READ_NUMBER ? "--decimal" : "--date-order");
	}
	return 0;
}

static void add_parquet_type(const json_t *field, struct buf *out)
{
	static const char *const renamed[][2] = { { "VARCHAR", "VARCHAR(1048576)" },
		                                  { "BLOB", "VARBINARY" },
		                                  { "HUGEINT", "LARGEINT" },
		                                  { "TIMESTAMP", "DATETIME" },
		                                  { "INTEGER", "INT" } };
	const char *type = data_text(field, "type");
	bool is_struct = data_is(field, "kind", "struct");
	const struct types_type parsed = types_parse(type);
	if (parsed.kind == TYPES_DECIMAL256) {
		(void)buf_addf(out, "DECIMAL(%d,%d)", parsed.precision, parsed.scale);
		return;
	}
	if (!data_get(field, "kind")) {
		for (size_t i = 0; i < ARRAY_LEN(renamed); i++)
			type = strcmp(type, renamed[i][0]) == 0 ? renamed[i][1] : type;
		(void)buf_adds(out, type);
		return;
	}
	(void)buf_adds(out, is_struct                       ? "STRUCT<"
	                    : data_is(field, "kind", "map") ? "MAP<"
	                                                    : "ARRAY<");
	DATA_EACH(child, field_kids(field)) {
		(void)buf_adds(out, child_at ? ", " : "");
		if (is_struct) {
			buf_add_quoted(out, data_text(child, "name"), '`');
			(void)buf_addc(out, ' ');
		}
		add_parquet_type(child, out);
	}
	(void)buf_addc(out, '>');
}

static int scan_parquet(struct import *im, const struct import_input *in, struct err *err)
{
	_cleanup_buf_ struct buf footer = BUF_INIT(0), type = BUF_INIT(FIELD_TYPE_MAX);
	_cleanup_json_ json_t *fields = NULL;
	const struct import_options *o = &im->job->options;
	bool text_dates = false;
	if (o->encoding || o->strings || o->separator || o->excluded & READ_NUMBER || o->has_skip ||
	    o->has_header || o->unquoted || o->backslash || o->ragged || o->types)
		return err_set(err, -EINVAL, "%s: format options do not apply to Parquet",
		               in->name);
	if (o->omit || in->skips_totals)
		return err_set(
			err, -EINVAL,
			"%s: cannot omit rows of a Parquet file; remove them from the file, or "
			"export it as CSV",
			in->name);
	if (parquet_footer_read(in->fd, in->size, &footer, err) < 0 ||
	    parquet_fields(buf_str(&footer), &fields, err) < 0)
		return err_wrap(err, "%s", in->name);
	DATA_EACH(field, fields) {
		size_t at = 0;
		if (import_column_named(im, str_of(data_text(field, "name")), &at, err) < 0)
			return err->code;
		struct import_column *c = &im->columns.v[at];
		c->text_dates = c->stored_as_date &&
		                (types_kind_of(data_text(field, "type")) == TYPES_VARCHAR ||
		                 types_kind_of(data_text(field, "type")) == TYPES_VARBINARY);
		text_dates |= c->text_dates;
		buf_reset(&type);
		add_parquet_type(field, &type);
		const bool first = in == im->inputs && !c->sql_type,
			   guessed = data_get(field, "untyped") || data_get(field, "empty"),
			   fits = guessed || c->guessed ||
		                  str_eq(buf_str(&type), str_of(c->sql_type));
		if (!first && (!fits || json_array_size(fields) != im->columns.n))
			return err_set(
				err, -EINVAL,
				"%s: the columns differ from those of %s, or a name occurs twice",
				in->name, im->inputs->name);
		if (first || c->guessed) {
			free(c->sql_type);
			c->sql_type = buf_take(&type);
			c->guessed = guessed;
		}
	}
	if (o->excluded && !text_dates && im->job->sql)
		return err_set(err, -EINVAL,
		               "%s: in Parquet, --date-order applies only to strings for the DATE "
		               "and DATETIME columns of an existing table",
		               in->name);
	import_note(im, "%s: Parquet\n", in->name);
	return 0;
}

/* In double quotes such a name is a string constant, which gives a wrong result without an error. */
static void note_quoting(struct import *im)
{
	size_t i = 0;
	while (i < im->columns.n && !strpbrk(im->columns.v[i].name, " -"))
		i++;
	if (i < im->columns.n && !im->target)
		import_note(
			im,
			"Note: in SQL, quote names such as %s with backticks, not double quotes\n",
			im->columns.v[i].quoted);
}

/* Returns whether the files lack a column. A row of target has the name at 0, the type at 1, the default at 4 and Extra at 5. */
static bool report_missing(struct import *im)
{
	const struct import_options *o = &im->job->options;
	size_t at = 0, missing = 0;
	DATA_EACH(column, im->target) {
		const char *name = data_text(column, "0");
		if (data_is(column, "5", "auto_increment") ||
		    data_is(column, "5", "STORED GENERATED") ||
		    (import_column_named(im, str_of(name), &at, NULL) == 0 &&
		     !im->columns.v[at].omitted))
			continue;
		const bool is_summed =
			is_number_type(data_text(column, "1")) && !data_get_str(column, "4");
		const bool erases = (im->keyed || data_is(column, "5", "REPLACE")) && !o->replace;
		missing++;
		if ((erases || is_summed) && !(o->accepted & IMPORT_ACCEPT_MISSING_COLUMNS))
			import_problem(im, "--accept missing-columns",
			               "column '%s' is not in the file, so %s; add it, or specify "
			               "--accept missing-columns",
			               name,
			               erases ? "each row with an existing key would lose its value"
			                      : "its sum would miss these rows");
		else
			import_note(im,
			            "Note: column '%s' is not in the file, and gets its default or "
			            "NULL\n",
			            name);
	}
	return missing;
}

static int check_names(struct import *im, struct err *err)
{
	struct str rest = str_of(im->job->options.strings), name;
	size_t at;
	while (rest.len && str_split(&rest, ',', &name))
		if (import_column_named(im, str_trim(name), &at, err) != 0)
			return err_set(err, -EINVAL, "--strings: the file has no column '%.*s'",
			               STR_ARG(name));
	rest = str_of(im->job->options.types);
	for (struct str type; import_next_type(&rest, &name, &type);) {
		if (import_column_named(im, name, &at, err) != 0)
			return err_set(err, -EINVAL, "--types: the file has no column '%.*s'",
			               STR_ARG(name));
		import_check_declared(im, &im->columns.v[at], type);
	}
	for (const struct import_column *c = im->columns.v; c != vec_end(&im->columns); c++)
		if (im->target && !c->omitted && !import_target(im, str_of(c->name)))
			import_problem(im, NULL,
			               "table %s.%s has no column '%s'; load into a new table, or "
			               "run: ALTER TABLE %s ADD COLUMN %s %s",
			               im->job->db, im->job->table, c->name, im->quoted, c->quoted,
			               c->sql_type);
	return 0;
}

/* A later number may not survive as FLOAT or DOUBLE. */
static bool needs_all_rows(const struct import_column *c)
{
	return c->type == IMPORT_EXACT && c->safe_digits &&
	       c->digits + c->shape.scale > c->safe_digits;
}

int import_infer(struct import *im, bool sample, struct err *err)
{
	bool mixed = false, parquet = im->inputs->parquet;
	char separator = ',';
	import_schema_free(im);
	im->titled = false;
	for (size_t i = 0; i < im->job->n_files; i++)
		im->titled |= im->target ? im->inputs[i].headings.n &&
		                                   import_target(im, STR_LIT(IMPORT_HEADING))
		                         : im->inputs[i].has_titles;
	for (struct import_input *in = im->inputs; in < im->inputs + im->job->n_files; in++) {
		if (in->parquet != parquet)
			return err_set(err, -EINVAL, "cannot load Parquet and text files together");
		char own = ',';
		if ((parquet ? scan_parquet(im, in, err) : scan(im, in, sample, &own, err)) < 0)
			return err->code;
		mixed |= in > im->inputs && own != separator;
		separator = own;
	}
	if (!im->columns.n)
		return err_set(err, -EINVAL, "%s: the file has no columns", im->inputs->name);
	im->decided = true;
	int rc = parquet ? 0 : decide(im, has_commas(separator) && !mixed, err);
	const size_t texts = parquet ? 0 : im->job->n_files;
	for (size_t i = 0; rc == 0 && !im->problems && texts > 1 && i < texts; i++)
		rc = check_alone(im, &im->inputs[i], mixed, im->sampled, err);
	/* Later rows may resolve an ambiguity, or have a missing key. */
	bool doubt = rc < 0 || (report_missing(im) && im->sampled_keys) || im->problems;
	for (size_t i = 0; i < im->columns.n; i++)
		doubt |= needs_all_rows(&im->columns.v[i]);
	if (im->sampled && doubt)
		return import_infer(im, false, err);
	note_quoting(im);
	return rc < 0 ? rc : check_names(im, err);
}

int import_infer_from_values(struct import *im, bool sample, struct err *err)
{
	struct err ambiguity; /* The column takes one of its readings. */
	import_schema_free(im);
	if (scan(im, im->inputs, sample, &(char){ 0 }, err) < 0)
		return err->code;
	im->decided = true;
	for (size_t i = 0; i < im->columns.n; i++)
		(void)import_column_decide(&im->columns.v[i], READ_POINT, &ambiguity);
	return 0;
}

void import_schema_free(struct import *im)
{
	for (size_t i = 0; i < im->columns.n; i++) {
		const struct import_column *c = &im->columns.v[i];
		char *const owned[] = { c->name,      c->quoted,        c->sql_type,   c->declared,
			                c->ambiguous, c->outlier,       c->amount,     c->formatted,
			                c->rounded,   c->comma_rounded, c->short_date, c->padded,
			                c->misfit };
		for (size_t k = 0; k < ARRAY_LEN(owned); k++)
			free(owned[k]);
	}
	vec_free(&im->columns);
	buf_free(&im->notes);
	json_decref(TAKE_PTR(im->problems));
	im->misfits = im->found_totals = im->decided = im->sampled = im->sampled_keys = false;
}
