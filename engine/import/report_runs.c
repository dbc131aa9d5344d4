/* Finds labelled totals that fit no outline: those with a row for each period and those in a column
 * of text. A run of labelled rows must add up to the run of lines beside it. That does not prove each row, so the load stops.
 * It also stops at rows that restate others, such as an average. Only the user can omit those. */
#include <ctype.h>
#include <math.h>
#include <sys/param.h>

#include "engine/import/report.h"

static __int128 cents_in(struct str text)
{
	struct import_value v;
	double n = 0;
	while (text.len && isalpha((uint8_t)text.p[text.len - 1]))
		text.len--;
	text = import_trim(text);
	if (text.len && (import_parse(text, READ_POINT, &v) || import_parse(text, READ_COMMA, &v)))
		(void)str_to_double((struct str){ v.text, v.len }, &n);
	return fabs(n) < 1e15 ? llround(n * 100) : 0;
}

static bool agree(const struct report_run run[2], bool single)
{
	return run[0].sum == run[1].sum && run[1].n > !single && run[0].n >= 2 * run[1].n &&
	       import_significant_digits(run[0].sum) >= REPORT_DIGITS;
}

static void extend(struct report_run *run, __int128 value)
{
	run->first = run->n++ ? run->first : value;
	run->sum += value;
}

static void doubt(struct report *r, int64_t line, enum report_doubt_kind kind)
{
	if (r->doubts.n < IMPORT_TOTALS_MAX)
		vec_push(&r->doubts, (struct report_doubt){ line, kind });
}

struct evidence { /* the columns in which a row has: */
	uint64_t amounts, additive, means;
	uint64_t results, ratios; /* both in text */
};

static bool is_statistic(const struct report *r, struct evidence e)
{
	const struct report_row *row = &r->row;
	if (!r->details) /* a table of statistics restates nothing */
		return false;
	if (!row->label.extreme)
		return row->label.statistic && (r->in_summary || e.means);
	for (size_t i = 0; r->in_summary && i < r->n_amounts; i++) {
		const struct report_column *c = &r->outlines->columns[i];
		if (r->amounts[i].measure && row->values[i] &&
		    (row->values[i] == c->least || row->values[i] == c->most))
			return true;
	}
	return r->after_statistic;
}

static void add_doubts(struct report *r, struct evidence e)
{
	const struct report_row *row = &r->row;
	const struct import_label *is = &row->label;
	const bool statistic = is_statistic(r, e);
	const bool result = is->word == WORD_RESULT && e.results & (e.results - 1);
	if (statistic && r->sum_line)
		doubt(r, r->sum_line, DOUBT_MEMO);
	if ((statistic || is->part) && e.amounts & r->parent)
		doubt(r, row->line, DOUBT_MEMO);
	else if (is->word >= WORD_PHRASE)
		doubt(r, row->line, DOUBT_TOTAL);
	else if (is->word == WORD_RESULT || (e.ratios && !(e.amounts & r->strings & ~e.ratios)))
		doubt(r, row->line, DOUBT_DERIVED);
	else if ((is->opening || is->balance) && e.additive && report_texts(r, row->shape) == 1 &&
	         r->outlines->common & r->outlines->previous & ~row->shape)
		doubt(r, row->line, DOUBT_BALANCE);
	r->text_result |= result;
	r->parent = is->part || statistic ? r->parent : e.amounts;
	r->sum_line = is->sum ? row->line : 0;
	r->after_statistic = statistic || is->sum;
	r->in_summary = r->after_statistic || is->word == WORD_ALONE;
	r->details += e.amounts && !r->in_summary && !is->statistic && !is->extreme;
}

void import_runs_add(struct report *r, const struct str *fields, const __int128 *values)
{
	const enum import_word word = r->row.label.word;
	const bool total = word >= WORD_TOTAL || (word == WORD_RESULT && r->in_totals);
	/* The outlines judge a single row of numbers. In text, the vendor Total can close a journal entry. */
	const uint64_t others = (r->texts & ~r->strings) | ((1ULL << r->row.label.column) - 1);
	const bool posting = word < WORD_PHRASE && r->row.shape & others;
	struct evidence e = { 0 };
	r->labelled_shape |= total ? r->row.shape : 0;
	if (total && r->labelled.n <= IMPORT_TOTALS_MAX)
		vec_push(&r->labelled, r->row.line);
	for (size_t i = 0; i < MIN(r->n_columns, IMPORT_KEY_COLUMNS); i++) {
		const struct import_column *c = &r->columns[i];
		struct report_runs *runs = &r->runs[i];
		const bool text = c->type == IMPORT_STRING && !c->named.code &&
		                  (c->typed > c->untyped || c->amounts > c->words);
		const __int128 value = text ? cents_in(fields[i]) : values[i];
		if (total != r->in_totals)
			runs->last[total] = (struct report_run){ 0 };
		if (!value)
			continue;
		const struct report_run *lines = runs->last;
		const uint64_t bit = c->named.identifier ? 0 : 1ULL << i;
		e.amounts |= bit;
		e.additive |= c->named.additive ? bit : 0;
		e.ratios |= text && str_ends(fields[i], "%") ? bit : 0;
		if ((word || r->row.label.statistic) && lines->n > 1 &&
		    import_significant_digits(value) >= REPORT_DIGITS) {
			e.means |= report_abs(lines->sum / (int64_t)lines->n - value) <= 1 &&
			                           value != lines->first
			                   ? bit
			                   : 0;
			e.results |= text && (value == lines->sum ||
			                      value == 2 * lines->first - lines->sum)
			                     ? bit
			                     : 0;
		}
		extend(&runs->last[total], value);
		extend(&runs->all[word >= WORD_PHRASE], value);
		runs->proven += agree(runs->last, text && !posting) ? runs->last[1].n : 0;
		r->proven = MAX(r->proven, runs->proven);
	}
	r->in_totals = total;
	add_doubts(r, e);
}

/* In any order, totals add up to all other rows. So does one side of a journal. */
static bool has_scattered_totals(const struct report *r)
{
	enum { CHANCE_MAX = 99 };
	uint64_t others = 0; /* such as quantities beside amounts */
	for (const struct report_amount *a = r->amounts; a < r->amounts + r->n_amounts; a++)
		others |= !a->measure && a->index < IMPORT_KEY_COLUMNS ? 1ULL << a->index : 0;
	if (r->labelled.n == 1 && r->dates & r->labelled_shape)
		return false; /* a payment to Total */
	for (const struct report_runs *c = r->runs; c < r->runs + IMPORT_KEY_COLUMNS;
	     c++, others >>= 1)
		if ((!(others & 1) || import_significant_digits(c->all[0].sum) >= REPORT_DIGITS) &&
		    c->all[0].sum == c->all[1].sum && c->all[0].n >= 2 * c->all[1].n &&
		    report_abs(c->all[0].sum) > CHANCE_MAX)
			return !r->in->totals.n && !report_is_journal(&r->outlines[BY_AMOUNT]);
	return false;
}

void import_runs_list_doubts(const struct report *r)
{
	struct import_input *in = r->in;
	const bool scattered = has_scattered_totals(r);
	for (size_t i = 0, next = 0; i < r->doubts.n; i++) {
		const struct report_doubt d = r->doubts.v[i];
		const bool holds[] = { [DOUBT_MEMO] = true,
			               [DOUBT_BALANCE] = d.line == r->last_line,
			               [DOUBT_TOTAL] = scattered,
			               [DOUBT_DERIVED] = r->text_result };
		if (holds[d.kind] && !import_is_listed(&in->totals, &next, d.line) &&
		    (!in->footer || d.line < in->footer))
			(void)buf_addf(&in->doubts, "%s%lld", in->doubts.len ? "," : "",
			               (long long)d.line);
	}
}

void import_runs_end(struct report *r, size_t outlined)
{
	struct import_input *in = r->in;
	if (r->proven <= outlined || 3 * r->proven < r->labelled.n)
		return;
	free(in->mismatch);
	in->mismatch = xasprintf("%s: rows with the label of a total add up other rows, but cannot "
	                         "be checked one by one",
	                         in->name);
	buf_reset(&in->warnings);
	for (size_t i = 0; i < r->labelled.n; i++)
		vec_push(&in->totals, r->labelled.v[i]);
}
