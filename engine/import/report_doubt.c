/* Finds rows that restate others, but fit no outline. Nothing proves each of them, so the load stops, and only the user can omit them. */
#include "engine/import/report.h"

enum { CHANCE_MAX = 99 };

struct run {
	__int128 sum;
	size_t n;
};

static bool agree(const struct run runs[2])
{
	return runs[0].sum == runs[1].sum && runs[0].n >= 2 * runs[1].n;
}

static bool is_labelled(const struct report_row *row, bool after_labelled)
{
	return row->label.word >= WORD_TOTAL || (row->label.word == WORD_RESULT && after_labelled);
}

/* With a row for each period, a run of labelled rows adds up the run beside it. In any order, totals add up all other rows. */
static size_t compare_runs(const struct report *r, size_t amount, bool *scattered)
{
	struct run last[2] = { 0 }, all[2] = { 0 };
	size_t proven = 0, undated = 0;
	bool total = false;
	for (size_t i = 0; i < r->n_rows; i++) {
		const struct report_row *row = r->rows[i];
		const bool phrase = row->label.word >= WORD_PHRASE;
		const __int128 value = row->values[amount];
		if (total != is_labelled(row, total))
			last[total ^= 1] = (struct run){ 0 };
		if (!value)
			continue;
		last[total] = (struct run){ last[total].sum + value, last[total].n + 1 };
		all[phrase] = (struct run){ all[phrase].sum + value, all[phrase].n + 1 };
		undated += phrase && !(row->shape & r->dates);
		/* The outline judges a single row of numbers. */
		const bool single = !r->amounts[amount].measure && !row->declared &&
		                    !r->in->totals.n && (phrase || !row->label.column);
		if (agree(last) && last[1].n > !single &&
		    import_significant_digits(last->sum) >= REPORT_DIGITS)
			proven += last[1].n;
	}
	*scattered |= agree(all) && (undated || all[1].n > 1) && r->amounts[amount].measure &&
	              report_abs(all->sum) > CHANCE_MAX;
	return proven;
}

static void list_restated(struct report *r, bool scattered)
{
	const struct report_row *parent = NULL;
	struct buf *list = &r->in->doubts;
	__int128 sums[REPORT_AMOUNTS] = { 0 };
	int64_t lines = 0;
	bool summary = false, statistic = false;
	for (size_t i = 0; i < r->n_rows; i++) {
		const struct report_row *row = r->rows[i], *next = r->rows[i + (i + 1 < r->n_rows)];
		const struct import_label *is = &row->label;
		bool shares = false, additive = false, mean = false;
		for (size_t k = 0; k < r->n_amounts; k++) {
			const struct report_amount *a = &r->amounts[k];
			const __int128 n = a->weight ? row->values[k] : 0;
			const bool open = n && (!row->grouped || a->difference.line);
			mean |= is->statistic && lines > 1 &&
			        report_abs(sums[k] / lines - n) <= 1 &&
			        import_significant_digits(n) >= REPORT_DIGITS;
			shares |= open && parent && parent->values[k];
			additive |= open && a->column->named.additive;
			sums[k] += n;
		}
		/* Max and Sum are also names. */
		const bool extreme =
			is->extreme && (statistic || (summary && parent && parent->level));
		const bool sum = is->sum && (next->label.statistic || next->label.extreme);
		statistic = lines && (extreme || sum || mean || (is->statistic && summary));
		summary = statistic || is->word == WORD_ALONE;
		const bool footer = r->ended && row->line == r->last_line && parent &&
		                    parent->shape & ~row->shape && report_texts(r, row->shape) == 1;
		const bool restates = ((statistic || is->part) && shares) ||
		                      (footer && (is->opening || is->balance) && additive) ||
		                      (scattered && is->word >= WORD_PHRASE);
		const bool derived = r->only_text && r->in->totals.n &&
		                     (is->word == WORD_RESULT || (row->ratio && !row->lines));
		if (row->line > r->fields.seen && (derived || (restates && row->kind == ROW_LINE)))
			(void)buf_addf(list, "%s%lld", list->len ? "," : "", (long long)row->line);
		if (is->balance && additive)
			r->warnings[WARN_BALANCE] = row->line;
		parent = is->part || statistic ? parent : row;
		lines += summary || is->statistic || is->extreme || is->sum ? 0 : row->lines;
	}
}

void import_find_doubts(struct report *r)
{
	struct import_input *in = r->in;
	size_t proven = 0, labelled = 0, totals = 0;
	bool scattered = false, total = false;
	for (size_t k = 0; k < r->n_amounts; k++) {
		const size_t n = compare_runs(r, k, &scattered);
		proven = MAX(proven, n);
	}
	for (size_t i = 0; i < r->n_rows; i++) {
		labelled += r->rows[i]->label.word >= WORD_TOTAL;
		totals += r->rows[i]->kind == ROW_TOTAL;
	}
	r->periodic |= proven > totals && 3 * proven >= labelled;
	if (r->periodic || (r->only_text && totals > in->formulas.n + !!in->last_total)) {
		free(in->mismatch);
		in->mismatch = xasprintf(
			"%s: some rows add up others, but cannot be checked one by one", in->name);
	}
	for (size_t i = 0; r->periodic && i < r->n_rows; i++) {
		total = is_labelled(r->rows[i], total);
		if (total && !r->rows[i]->grouped && in->totals.n <= IMPORT_TOTALS_MAX)
			vec_push(&in->totals, r->rows[i]->line);
		r->rows[i]->grouped = true;
		r->skims = false;
	}
	list_restated(r, scattered && !in->totals.n && !r->journal);
}
