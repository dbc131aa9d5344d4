/* Keeps a window of a file's rows. When it is full, grouped rows leave it, and runs of similar rows become one. */
#include "engine/import/report.h"

#include <ctype.h>
#include <float.h>
#include <math.h>

enum { RUN_HEAD = 4, FILE_HEAD = 32 }; /* rows that stay apart, because they may be totals */

static void add_column(struct report *r, size_t i)
{
	const struct import_column *c = &r->columns[i];
	const uint64_t bit = i < IMPORT_KEY_COLUMNS ? 1ULL << i : 0;
	const bool string = c->type == IMPORT_STRING, real = c->type == IMPORT_DOUBLE;
	const bool number = (real || c->type == IMPORT_EXACT) && !c->compact_dates;
	/* One cell such as #DIV/0! makes a column of amounts a string. */
	const bool spoiled = string && r->strings && !c->named.code &&
	                     ((c->typed > c->untyped && c->shape.digits) || c->amounts > c->words);
	const int scale = real ? REPORT_REAL_SCALE : number ? c->shape.scale : 2;
	const bool decimals = number && !c->shape.percent && (scale || c->shape.currencies);
	const bool binary = scale > 4 && scale <= 18 && c->shape.significant >= DBL_DIG - 1;
	const int other = !scale ? 2 : string && c->named.additive && c->scales ? 3 : 1;
	if (string && bit && (!r->strings || (i <= r->key_columns + 1 && c->untyped > c->typed)))
		r->key_columns = i + 1;
	r->strings |= string ? bit : 0;
	r->texts |= string || c->type == IMPORT_DATE || c->compact_dates ? bit : 0;
	r->described |= decimals ? 0 : bit;
	r->spoiled |= spoiled ? bit : 0;
	if ((number || spoiled) && r->n_amounts < REPORT_AMOUNTS)
		r->amounts[r->n_amounts++] = (struct report_amount){
			.column = c,
			.scale = scale,
			.weight = c->named.identifier ? 0
			          : decimals          ? 4 - 2 * c->named.ratio
			                              : other,
			.noise = binary ? import_power(MIN(c->digits - DBL_DIG, -4) + scale) : 0,
			.cent = scale > 2 ? import_power(scale - 2) : 0
		};
}

struct report *import_model_new(const struct import *im, struct import_input *in)
{
	struct report *r = xcalloc(1, sizeof(*r));
	int most = 0;
	r->in = in;
	r->columns = im->columns.v;
	r->forces = im->job->options.totals == IMPORT_TOTALS_FORCE;
	r->omits = im->job->options.omit;
	r->above.max = IMPORT_CHUNK;
	while (r->n_columns < im->columns.n)
		add_column(r, r->n_columns++);
	const struct import_column *text = r->columns + MAX(ffsll((int64_t)r->strings) - 1, 0);
	struct report_amount *const end = r->amounts + r->n_amounts;
	for (struct report_amount *a = r->amounts; a < end; a++) {
		if (a->column < text && text < end[-1].column && !a->column->named.amount &&
		    !a->scale)
			a->weight = 0; /* a code before the names */
		most = MAX(most, a->weight);
	}
	r->only_text = r->spoiled && (most == 1 || most == 3);
	r->only_codes = !most || r->only_text;
	for (struct report_amount *a = r->amounts; a < end; a++) {
		const bool string = a->column->type == IMPORT_STRING;
		a->measure = a->weight == most && (string || !a->column->shape.percent);
		r->only_codes &= !string || !a->column->amounts;
	}
	r->texts &= r->only_text ? ~r->spoiled : r->texts;
	r->strings &= r->texts;
	r->before = xcalloc((REPORT_WINDOW + 1) * r->n_amounts + 1, sizeof(*r->before));
	return r;
}

void import_model_free(struct report *r)
{
	while (r->n_rows)
		free(r->rows[--r->n_rows]);
	if (!r->ended) { /* the file is read again, with other types */
		r->in->totals.n = r->in->headings.n = 0;
		r->in->totals_lead = r->in->may_be_journal = false;
		buf_reset(&r->in->doubts);
		free(TAKE_PTR(r->in->mismatch));
	}
	buf_free(&r->above);
	free(r->before);
	free(r);
}

static report_shape shape_of(const struct report *r, const struct str *fields)
{
	uint64_t filled = 0, digit = 0;
	for (size_t i = 0; i < MIN(r->n_columns, IMPORT_KEY_COLUMNS); i++) {
		const char first = *fields[i].p;
		const bool empty = first == '\\' || (first == ' ' && !str_trim(fields[i]).len) ||
		                   (first == '-' && import_is_missing(fields[i]));
		filled |= (uint64_t)!empty << i;
		digit |= (uint64_t)((unsigned)(first - '0') < 10) << i;
	}
	return (report_shape)(digit & r->strings) << IMPORT_KEY_COLUMNS | (filled & r->described);
}

static __int128 cents_in(struct str text)
{
	struct import_value v;
	double n = 0;
	while (text.len && isalpha((uint8_t)text.p[text.len - 1]))
		text.len--;
	text = import_trim(text);
	if (import_parse(text, READ_NUMBER, &v) && !v.shape.percent)
		(void)str_to_double((struct str){ v.text, v.len }, &n);
	return fabs(n) < 1e15 ? llround(n * 100) : 0;
}

static void add_amounts(struct report *r, struct report_row *row, const struct str *fields,
                        const __int128 *values)
{
	const bool restates =
		row->label.side || row->label.balance || row->label.word >= WORD_PHRASE;
	bool nonzero = false;
	for (size_t i = 0; i < r->n_amounts; i++) {
		struct report_amount *a = &r->amounts[i];
		const ptrdiff_t at = a->column - r->columns;
		const bool text = a->column->type == IMPORT_STRING;
		const __int128 value = text && !r->plain ? cents_in(fields[at]) : values[at];
		row->values[i] += value;
		row->present[i] |= text ? value && a->measure : !report_is_null(fields[at]);
		row->ratio |= text && str_ends(fields[at], "%");
		row->kind = a->measure && row->present[i] ? ROW_LINE : row->kind;
		nonzero |= a->measure && value;
		r->negative |= value < 0;
		a->flows[value < 0] += restates ? 0 : value;
		a->open += value;
		if (!r->skims && a->step != 1)
			a->step = import_common_divisor(a->step, value);
	}
	row->lines += nonzero;
}

static void retire(struct report *r, struct report_row *row)
{
	const bool line = row->kind != ROW_HEADING, first = row->line < r->first_line;
	const bool unusual = first || r->usual & ~row->shape || row->shape & ~r->fields.inner;
	const struct import_heading h = { row->line, row->end, row->shape, line, row->named };
	if ((row->end || (!line && unusual && r->n_amounts)) &&
	    r->in->headings.n <= IMPORT_HEADINGS_MAX)
		vec_push(&r->in->headings, h);
	free(row);
}

static void compact(struct report *r, bool all)
{
	size_t n = 0;
	for (size_t i = 0, run = 0; i < r->n_rows; i++) {
		struct report_row *row = r->rows[i], *last = r->rows[n - (n > 0)];
		const bool old = i + REPORT_EDGE + REPORT_EDGE < r->n_rows;
		if (old && row->grouped) {
			retire(r, row);
			continue;
		}
		const bool heads = row->kind == ROW_HEADING && r->usual & ~row->shape;
		const bool alike = n && last->level == row->level && !heads;
		run = alike && !row->pinned ? run + 1 : 0;
		if (!old || (all ? n < FILE_HEAD : run <= RUN_HEAD)) {
			r->rows[n++] = row;
			continue;
		}
		for (size_t k = 0; k < r->n_amounts; k++)
			last->values[k] += row->values[k];
		last->lines += row->lines;
		last->kind = last->kind == ROW_HEADING ? row->kind : last->kind;
		retire(r, row);
	}
	r->n_rows = n;
}

static void make_room(struct report *r)
{
	import_settle(r);
	import_find_doubts(r);
	import_survey_fields(r);
	compact(r, false);
	if (r->n_rows > REPORT_WINDOW / 2) {
		(void)import_outline(r, 0, READ_JUDGE);
		compact(r, true);
	}
	for (size_t i = 0; i < r->n_rows; i++) {
		const struct report_row *row = r->rows[i];
		for (struct report_amount *a = r->amounts; a < r->amounts + r->n_amounts; a++)
			a->open = row->level || row->pinned
			                  ? 0
			                  : (i ? a->open : 0) + row->values[a - r->amounts];
	}
}

void import_model_add(struct report *r, const struct str *fields, const __int128 *values,
                      int64_t line)
{
	struct import_input *in = r->in;
	const report_shape shape = shape_of(r, fields);
	const bool declared =
		line == in->last_total || import_is_listed(&in->formulas, &r->next_formula, line);
	const size_t bytes = sizeof(**r->rows) + (r->n_amounts + 1) * sizeof(*values);
	if (r->n_rows == REPORT_WINDOW)
		make_room(r);
	r->skims &= !declared && in->size - in->offset >= IMPORT_CHUNK / 4;
	for (const struct report_amount *a = r->amounts; a < r->amounts + r->n_amounts; a++)
		r->skims &= !a->open || !import_adds_up(a, values[a->column - r->columns], a->open,
		                                        REPORT_EDGE, false);
	/* The plain rows of a long list are only added up. */
	r->plain = r->skims && !(r->usual & ~shape) ? r->plain + 1 : 0;
	if (r->plain <= 2)
		r->rows[r->n_rows++] = xcalloc(1, bytes);
	struct report_row *row = r->rows[r->n_rows - 1];
	row->shape |= shape;
	row->declared = declared;
	row->after_gap = !r->plain && line > r->line + 1;
	row->line = r->line = line;
	if (r->plain <= 2)
		import_label_read(r, row, fields);
	add_amounts(r, row, fields, values);
	r->last_line = row->kind == ROW_LINE ? line : r->last_line;
	r->first_line = r->first_line ? r->first_line : r->last_line;
}

void import_model_end(struct report *r)
{
	struct import_input *in = r->in;
	r->ended = true;
	import_settle(r);
	import_find_doubts(r);
	import_reconcile(r);
	import_survey_fields(r);
	while (r->n_rows)
		retire(r, r->rows[--r->n_rows]);
	import_sort_lines(&in->totals);
	if (in->headings.n <= IMPORT_HEADINGS_MAX)
		import_list_headings(r);
	if (r->last_line && in->totals.n && in->totals.v[in->totals.n - 1] >= r->last_line)
		in->footer = MAX(in->totals.v[in->totals.n - 1], r->fields.last_record) + 1;
}
