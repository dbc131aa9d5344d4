#include "engine/import/warnings.h"

enum {
	LISTED_MAX = 50,         /* line numbers in a message */
	SUBTOTAL_LINES_MAX = 32, /* that are added up to explain a mismatch */
	TOTALS_SHARE = 4,        /* totals amount to at least 1 / this of the other lines */
	DATE_SLOTS = 4096,       /* of the hash table that estimates the distinct dates */
};

struct labelled_row {
	int64_t line;
	double size;
	bool is_explicit; /* The label cannot be a name such as Total Energies. */
};

struct import_warnings {
	const struct report *report;
	const struct import_column *date; /* The first column of dates, or NULL. */
	VEC(struct labelled_row) labelled;
	int64_t unlabelled;
	double unlabelled_size;
	bool date_seen[DATE_SLOTS];
	int64_t distinct_dates;
	import_lines undated, subtotals;
	import_lines dateless; /* Like undated, with balances and labels in place of a date. */
	int64_t dated, first_dated, last_dated; /* The number of the other rows, and their lines. */
};

static bool has_dates(const struct import_column *c)
{
	/* The labels of totals make a column a string until they are skipped. */
	return c->type == IMPORT_DATE ||
	       (c->type == IMPORT_STRING && (c->named.date ? c->typed : c->dates) > c->untyped);
}

struct import_warnings *import_warnings_new(const struct report *report)
{
	struct import_warnings *w = xcalloc(1, sizeof(*w));
	w->report = report;
	for (size_t i = 0; !w->date && i < MIN(report->n_columns, IMPORT_KEY_COLUMNS); i++)
		if (has_dates(&report->columns[i]))
			w->date = &report->columns[i];
	return w;
}

void import_warnings_free(struct import_warnings *w)
{
	vec_free(&w->labelled);
	vec_free(&w->undated);
	vec_free(&w->dateless);
	vec_free(&w->subtotals);
	free(w);
}

static void remember(import_lines *lines, int64_t line)
{
	if (lines->n < IMPORT_TOTALS_MAX)
		vec_push(lines, line);
}

static bool is_date(const struct import_column *c, struct str field)
{
	struct import_value v;
	if (report_is_null(field) || c->type != IMPORT_STRING)
		return !report_is_null(field);
	field = import_trim(field);
	if (str_starts(field, "\""))
		field = (struct str){ field.p + 1, field.len - 2 };
	return import_parse(field, READ_YMD, &v) || import_parse(field, READ_DMY, &v) ||
	       import_parse(field, READ_MDY, &v) || import_parse_compact_date(field, &v);
}

static void observe_date(struct import_warnings *w, const struct report_row *row,
                         const struct str *fields)
{
	if (!w->date)
		return;
	const struct str field = fields[w->date - w->report->columns];
	if (is_date(w->date, field)) {
		w->first_dated = w->dated++ ? w->first_dated : row->line;
		w->last_dated = row->line;
		return;
	}
	remember(&w->dateless, row->line);
	if (report_is_null(field) && !row->label.opening && !row->label.balance)
		remember(&w->undated, row->line);
}

static void count_date(struct import_warnings *w, const struct str *fields)
{
	if (!w->date)
		return;
	const size_t slot = str_hash(fields[w->date - w->report->columns], 0) % DATE_SLOTS;
	w->distinct_dates += !w->date_seen[slot];
	w->date_seen[slot] = true;
}

static void observe_label(struct import_warnings *w, const struct report_row *row)
{
	const struct report *r = w->report;
	double size = 0;
	for (size_t i = 0; i < r->n_amounts; i++)
		if (r->amounts[i].measure)
			size += (double)report_abs(row->values[i]);
	if (row->label.word < WORD_TOTAL) {
		w->unlabelled++;
		w->unlabelled_size += size;
	} else if (w->labelled.n < IMPORT_TOTALS_MAX) {
		const bool phrase = row->label.word == WORD_PHRASE && !row->label.may_be_name;
		const bool names_section = import_label_names(row, row->name);
		vec_push(&w->labelled,
		         (struct labelled_row){ row->line, size, phrase || names_section });
	}
}

/* Whether the latest row is the sum of several rows directly above it, in every column of amounts. */
static bool adds_up_rows_above(const struct report *r)
{
	const size_t latest = r->n_rows - 1;
	uint64_t lengths = UINT64_MAX << 2; /* Bit n is set while n rows add up. */
	for (size_t i = 0; lengths && i < r->n_amounts; i++) {
		if (!r->amounts[i].measure)
			continue;
		uint64_t equal = 0;
		__int128 sum = 0;
		for (size_t n = 1; n <= MIN(latest, SUBTOTAL_LINES_MAX); n++) {
			const struct report_row *above = r->rows[latest - n];
			if (above->kind == ROW_HEADING)
				break;
			sum += above->values[i];
			if (sum == r->rows[latest]->values[i])
				equal |= 1ULL << n;
		}
		lengths &= equal;
	}
	return lengths != 0;
}

void import_warnings_observe(struct import_warnings *w, const struct str *fields)
{
	const struct report *r = w->report;
	const struct report_row *row = r->rows[r->n_rows - 1];
	if (!row->lines || r->only_codes)
		return;
	observe_date(w, row, fields);
	if (r->plain) /* The model merges these rows, and does not read their labels. */
		return;
	count_date(w, fields);
	observe_label(w, row);
	if (adds_up_rows_above(r))
		remember(&w->subtotals, row->line);
}

/* *at: a cursor, for ascending calls. */
static bool is_loaded(const struct import_input *in, size_t *at, int64_t line)
{
	return (!in->footer || line < in->footer) && !import_is_listed(&in->totals, at, line);
}

/* Lists those that are loaded, as in "lines 3, 5 and others". Returns NULL if there are none. */
static char *list_loaded(const struct import_input *in, const import_lines *lines)
{
	_cleanup_buf_ struct buf numbers = BUF_INIT(IMPORT_CHUNK);
	size_t n = 0, at = 0;
	for (size_t i = 0; i < lines->n; i++) {
		if (!is_loaded(in, &at, lines->v[i]))
			continue;
		if (n < LISTED_MAX)
			(void)buf_addf(&numbers, "%s%lld", n ? ", " : "", (long long)lines->v[i]);
		n++;
	}
	if (!n)
		return NULL;
	return xasprintf("%s%s %s%s", in->unit, n > 1 ? "s" : "", buf_cstr(&numbers),
	                 n > LISTED_MAX ? " and others" : "");
}

/* Payments to Total Energies are like the other lines, whereas totals are larger, and a good part of the file's sum. */
static bool labelled_rows_are_large(const struct import_warnings *w)
{
	size_t n = 0, at = 0;
	double size = 0;
	for (size_t i = 0; i < w->labelled.n; i++) {
		if (is_loaded(w->report->in, &at, w->labelled.v[i].line)) {
			n++;
			size += w->labelled.v[i].size;
		}
	}
	if (n < 2 || !w->unlabelled || (double)TOTALS_SHARE * size < w->unlabelled_size)
		return false;
	return size / (double)n > 1.5 * w->unlabelled_size / (double)w->unlabelled;
}

static void doubt_labelled_totals(const struct import_warnings *w)
{
	struct import_input *in = w->report->in;
	/* A total shares its period with at least two lines, whereas a short bank statement has a date for each. */
	const bool by_period = 2 * w->distinct_dates <= w->unlabelled;
	const bool large = by_period && labelled_rows_are_large(w);
	import_lines lines = { 0 };
	for (size_t i = 0; i < w->labelled.n; i++)
		if (large || w->labelled.v[i].is_explicit)
			vec_push(&lines, w->labelled.v[i].line);
	autofree char *list = list_loaded(in, &lines);
	vec_free(&lines);
	if (list)
		import_doubt(
			in, in->accepted & IMPORT_ACCEPT_ROWS,
			"specify --omit with those that are totals, or --accept rows to load them",
			"rows that are labelled as totals count as data: %s", list);
}

static bool first_column_is_sparse(const struct report *r)
{
	const struct report_fields *f = &r->fields;
	const struct import_input *in = r->in;
	if (in->keys & 1 || in->has_titles || in->json || r->only_text)
		return false;
	const bool names_groups = r->columns->type == IMPORT_DATE || f->varies || in->totals.n > 1;
	return names_groups && f->first & 1 && f->undated > 2 && 2 * f->undated >= f->lines;
}

static void doubt_empty(struct import_input *in, const struct import_column *c, const char *rows)
{
	if (in->parquet) /* Its NULLs are explicit, unlike the blank cells of a report. */
		return;
	import_doubt(in, in->accepted & IMPORT_ACCEPT_EMPTY,
	             "if a value also applies to the rows below it, fill it down in the file, or "
	             "else specify --accept empty",
	             "column '%s' is empty in %s", c->name, rows);
}

static void doubt_sparse_column(const struct report *r)
{
	if (first_column_is_sparse(r))
		doubt_empty(r->in, r->columns, "most rows");
}

static bool expects_dates(const struct import_warnings *w)
{
	const struct report *r = w->report;
	if (!w->date || r->in->json || r->in->keys >> (w->date - r->columns) & 1)
		return false;
	return w->date != r->columns || !first_column_is_sparse(r);
}

static void doubt_missing_dates(const struct import_warnings *w)
{
	autofree char *list = expects_dates(w) ? list_loaded(w->report->in, &w->undated) : NULL;
	if (list)
		doubt_empty(w->report->in, w->date, list);
}

/* In any language, an amount without a date before or after all dated rows may be a balance or a total. */
static bool doubt_dateless_ends(const struct import_warnings *w)
{
	struct import_input *in = w->report->in;
	_cleanup_buf_ struct buf omit = BUF_INIT(IMPORT_CHUNK);
	int64_t n = 0;
	for (size_t i = 0, at = 0; expects_dates(w) && i < w->dateless.n; i++) {
		const int64_t line = w->dateless.v[i];
		if (!is_loaded(in, &at, line))
			continue;
		if ((line > w->first_dated && line < w->last_dated) ||
		    ++n > MIN(w->dated, LISTED_MAX))
			return false;
		(void)buf_addf(&omit, "%s%lld", omit.len ? "," : "", (long long)line);
	}
	if (!n)
		return false;
	autofree char *list = list_loaded(in, &w->dateless);
	autofree char *remedy = xasprintf(
		"specify --omit %s if that is a balance or a total, or --accept rows to load it",
		buf_cstr(&omit));
	import_doubt(in, in->accepted & IMPORT_ACCEPT_ROWS, remedy,
	             "unlike in the other rows, an amount has no date in column '%s': %s",
	             w->date->name, list);
	return true;
}

static void explain_mismatch(const struct import_warnings *w)
{
	struct import_input *in = w->report->in;
	autofree char *list = list_loaded(in, &w->subtotals);
	if (!in->mismatch || !list)
		return;
	autofree char *mismatch = in->mismatch;
	in->mismatch = xasprintf("%s (a possible subtotal counts as data: %s)", mismatch, list);
}

static void doubt_separator(struct import_input *in, char other)
{
	if (!other)
		return;
	autofree char *remedy = xasprintf(
		"if they are padding, specify --separator '%c', and otherwise --separator tab",
		other);
	import_doubt(
		in, false, remedy,
		"from line 1 on, tabs count as separators, but occur only after closing quotes");
}

void import_warnings_write(const struct import_warnings *w, const struct import_layout *layout)
{
	doubt_separator(w->report->in, layout->other_separator);
	doubt_labelled_totals(w);
	if (!doubt_dateless_ends(w))
		doubt_missing_dates(w);
	doubt_sparse_column(w->report);
	explain_mismatch(w);
}
