/* What the user is told besides the schema: all problems of a job, or its control totals. */
#include <stdarg.h>
#include <sys/param.h>

#include "engine/common/import/tally.h"

enum { PROBLEMS_MAX = 50, SUM_MAX = 48, INTEGER_SUMS_MAX = 20, TEXT_MAX = 1 << 20 };

void import_problem(struct import *im, const char *option, const char *format, ...)
{
	char text[2 * ERR_MSG_MAX];
	va_list ap;
	va_start(ap, format);
	(void)vsnprintf(text, sizeof(text), format, ap);
	va_end(ap);
	im->problems = im->problems ? im->problems : json_array();
	if (json_array_size(im->problems) < PROBLEMS_MAX)
		json_array_append_new(im->problems,
		                      json_pack("{s:o, s:s*}", "text", data_json_string(text, "?"),
		                                "option", option));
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
		autofree char *line = xasprintf("Problem: %s\n", data_text(problem, "text"));
		im->job->report(im->job->arg, line);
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

/* The totals may as well be the lines of a journal. */
static bool is_ambiguous(const struct import_input *in)
{
	return in->repeats && in->totals.n && in->doubtful == in->totals.v[0];
}

void import_report_totals(struct import *im, const struct import_input *in)
{
	const long long n = in->skipped;
	if (n && in->skips_totals)
		(void)buf_addf(&im->notes, "%s: skipping %lld totals or footer row%s: %s\n",
		               in->name, n, n == 1 ? "" : "s", buf_cstr(&in->examples));
	else if (n && is_ambiguous(in))
		import_problem(
			im, NULL,
			"%s: %lld rows may be subtotals or journal lines: %s; --totals keep "
			"loads every row, so specify --totals skip only if they are subtotals",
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
		if (!in->doubtful)
			continue;
		if (is_ambiguous(in)) {
			autofree char *text = xasprintf(
				"Warning: %s: the skipped rows may be journal lines; if they are, "
				"load the file with --totals keep instead\n",
				in->name);
			im->job->report(im->job->arg, text);
			continue;
		}
		autofree char *text = xasprintf(
			"Warning: %s: %s %lld may be a total, but counts as data; %s\n", in->name,
			in->workbook ? "row" : "line", (long long)in->doubtful,
			in->repeats ? "it and other rows add up the amounts above them, as the "
				      "lines of a journal entry do"
			: in->totals.n
				? "it looks like the totals rows, but is not the sum of its group"
				: "if it is the sum of the rows above, --totals skip omits it");
		im->job->report(im->job->arg, text);
	}
}

static int check_file(struct import *im, struct import_input *in, struct err *err)
{
	_cleanup_(import_rows_closep) struct import_rows *r = NULL;
	_cleanup_buf_ struct buf row = BUF_INIT((size_t)3 * IMPORT_ROW_MAX);
	int rc = import_rows_open(im, in, &r, err);
	if (rc == 0)
		r->tally = import_tally_new(im, true);
	while (rc == 0 && (rc = import_rows_next(r, err)) == 0) {
		buf_reset(&row);
		rc = import_rows_write(r, &row, err);
		if (rc == 0)
			rc = import_progress(im, "Checking", in, err);
	}
	return rc == IMPORT_END ? import_tally_end(r->tally, in, err) : MIN(rc, 0);
}

int import_find_totals(struct import *im, struct err *err)
{
	for (struct import_input *in = im->inputs; in < im->inputs + im->job->n_files; in++) {
		if (in->checked)
			continue;
		if (check_file(im, in, err) < 0)
			return err->code;
		in->checked = true;
		im->found_totals |= in->totals.n || in->footer;
	}
	return 0;
}

static void add_sum(struct buf *out, const struct import_column *c)
{
	char digits[SUM_MAX], *p = digits + sizeof(digits);
	const int scale = c->type == IMPORT_DOUBLE ? IMPORT_REAL_SCALE : c->shape.scale;
	unsigned __int128 n = c->sum < 0 ? -(unsigned __int128)c->sum : (unsigned __int128)c->sum;
	*--p = '\0';
	for (int i = 0; n || i <= scale; i++, n /= 10) {
		if (i && i == scale)
			*--p = '.';
		*--p = (char)('0' + (int)(n % 10));
	}
	(void)buf_addf(out, "Sum of %s: %s%s\n", c->name,
	               c->sum < 0 && !c->sum_overflows ? "-" : "",
	               c->sum_overflows ? "more than 38 digits" : p);
}

void import_report_control_totals(const struct import *im, int64_t loaded)
{
	_cleanup_buf_ struct buf text = BUF_INIT(TEXT_MAX);
	int64_t skipped = 0, read = im->inputs->parquet ? loaded : im->sent;
	for (size_t i = 0; i < im->job->n_files; i++)
		skipped += im->inputs[i].skipped;
	(void)buf_addf(&text, "Rows: %lld read, %lld loaded, %lld skipped\n",
	               (long long)read + skipped, (long long)loaded,
	               (long long)read + skipped - loaded);
	for (size_t i = 0, integers = 0; i < im->columns.n; i++) {
		const struct import_column *c = &im->columns.v[i];
		const bool decimal = strncasecmp(data_text(import_target(im, str_of(c->name)), "1"),
		                                 "decimal", strlen("decimal")) == 0 ||
		                     strncasecmp(c->sql_type, "decimal", strlen("decimal")) == 0;
		if (c->type == IMPORT_EXACT ? decimal || integers++ < INTEGER_SUMS_MAX
		                            : c->type == IMPORT_DOUBLE && !c->shape.exponent)
			add_sum(&text, c);
	}
	im->job->report(im->job->arg, buf_cstr(&text));
}
