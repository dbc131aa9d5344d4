/* Finds labelled totals that fit no outline: those with a row for each period and those in a column
 * of text. A run of labelled rows must add up to the run of lines beside it. That does not prove each row, so the load stops. */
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

void import_runs_add(struct report *r, const struct str *fields, const __int128 *values)
{
	const enum import_word word = r->row.label.word;
	const bool total = word >= WORD_TOTAL || (word == WORD_RESULT && r->in_totals);
	/* The outlines judge a single row of numbers. In text, the vendor Total can close a journal entry. */
	const uint64_t others = (r->texts & ~r->strings) | ((1ULL << r->row.label.column) - 1);
	const bool posting = word < WORD_PHRASE && r->row.shape & others;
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
		runs->last[total].sum += value;
		runs->last[total].n++;
		runs->proven += agree(runs->last, text && !posting) ? runs->last[1].n : 0;
		r->proven = MAX(r->proven, runs->proven);
	}
	r->in_totals = total;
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
