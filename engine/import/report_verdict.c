/* Chooses the outline that holds for the whole file, reconciles it, and lists the totals and headings. */
#include <sys/param.h>

#include "engine/import/report.h"

enum {
	REPEATS_MAX = 5
}; /* groups of one line for each larger group, if nothing marks their totals */

static const char *unit_of(const struct report *r)
{
	return r->in->json ? "object" : r->in->workbook ? "row" : "line";
}

static void warn(const struct report *r, int64_t line, const char *text)
{
	(void)buf_addf(&r->in->warnings, "Warning: %s: %s %lld %s\n", r->in->name, unit_of(r),
	               (long long)line, text);
}

static char *describe(const struct report *r, struct report_difference d)
{
	const struct report_amount *a = &r->amounts[d.amount];
	char stated[IMPORT_VALUE_MAX], sum[IMPORT_VALUE_MAX];
	return xasprintf("%s: %s %lld has the total %s in column '%s', but its rows add up to %s",
	                 r->in->name, unit_of(r), (long long)d.line,
	                 import_format_units(d.stated, a->scale, stated), a->column->name,
	                 import_format_units(d.sum, a->scale, sum));
}

static void excuse(const struct report *r, struct report_difference d, const char *level,
                   const char *reason)
{
	autofree char *text = d.line ? describe(r, d) : NULL;
	if (text)
		(void)buf_addf(&r->in->warnings, "%s: %s; %s\n", level, text, reason);
}

static void reject(const struct report *r, struct report_difference d)
{
	if (d.line && !r->in->mismatch)
		r->in->mismatch = describe(r, d);
}

static bool ends_with_total(const struct report *r, const import_lines *totals)
{
	return totals->n && totals->v[totals->n - 1] >= r->last_line;
}

/* Counts the lines that no total includes, except opening balances. *ret_first may be one. */
static int64_t loose_lines(const struct report_outline *o, int64_t *ret_first)
{
	int64_t loose = 0;
	for (size_t i = o->n; i--;) {
		const struct report_item *item = &o->items[i];
		const int64_t lines = (i + 1 < o->n ? item[1].lines : o->lines) - item->lines;
		const bool opening =
			lines == 1 && i + 1 < o->n && o->common & o->previous & ~item->shape;
		if (item->kind == ITEM_LINE && lines) {
			loose += opening ? 0 : lines;
			*ret_first = item->line;
		}
	}
	return loose;
}

/* The vendor Total, in a list without totals. */
static bool is_list_entry(const struct report *r, const struct report_outline *o,
                          const struct report_claim *c)
{
	const struct report_difference *d = &c->difference;
	if (d->line == r->last_line && c->label.word == WORD_ALONE)
		return false;
	const __int128 others = o->sums[d->amount] - d->stated;
	const bool grand = r->in->skips_totals && d->stated == o->columns[d->amount].most &&
	                   3 * report_abs(d->stated - others) < others;
	return c->certain && c->only_label && !o->totals.n && !grand &&
	       !(o->common & o->previous & ~c->shape);
}

static bool is_failed_total(const struct report *r, const struct report_outline *o,
                            const struct report_claim *c)
{
	const bool last = c->difference.line == r->last_line, sparse = c->lacks & o->common;
	const struct report_difference *d = &c->difference;
	const bool near = d->stated == o->columns[d->amount].most &&
	                  3 * report_abs(d->stated - d->sum) < d->sum;
	if (c->certain ||
	    (last && near && r->in->skips_totals && c->label.word == WORD_TOTAL && !c->record))
		return true;
	if (c->label.word >= WORD_TOTAL)
		return (sparse && (last || o->totals.n) &&
		        ((!c->record && report_texts(r, c->shape) <= 2) || o->totals.n)) ||
		       (c->label.style == o->first_style &&
		        (!c->record || c->label.word >= o->label.word));
	if (c->label.word == WORD_RESULT && !c->record && c->after_group)
		return c->difference.stated;
	return sparse && ((last && c->after_group) ||
	                  (o->found.n && c->after_line && c->shape == o->found.shape));
}

static size_t count_failed(const struct report *r, const struct report_outline *o)
{
	size_t n = o->forced.line != 0;
	for (size_t i = 0; i < o->claims.n; i++)
		n += o->claims.v[i].label.word && is_failed_total(r, o, &o->claims.v[i]);
	return n;
}

static bool explains_all(const struct report *r, const struct report_outline *o)
{
	return o->totals.n && !o->halved.line && !count_failed(r, o) &&
	       !loose_lines(o, &(int64_t){ 0 });
}

static bool has_negatives(const struct report *r)
{
	for (size_t i = 0; i < r->n_amounts; i++)
		if (r->amounts[i].negative)
			return true;
	return false;
}

/* Whether the totals without labels are a pattern, and no coincidence. */
static bool holds(const struct report *r, const struct report_outline *o)
{
	const int64_t loose = loose_lines(o, &(int64_t){ 0 });
	if (!o->found.n || report_is_journal(o) ||
	    count_failed(r, o) > count_failed(r, r->outlines))
		return false;
	if (o->convention == BY_SHAPE)
		return o->found.lack & o->common &&
		       (o->found.convincing ||
		        (o->found.sums ? 2 * loose <= o->lines : !loose && o->totals.n > 1));
	if (explains_all(r, r->outlines) ||
	    o->found.n - o->found.sums >
	            REPEATS_MAX * ((int64_t)o->totals.n - o->found.n + o->found.sums))
		return false;
	return loose ? o->found.convincing > 1 && 2 * loose <= o->lines
	             : o->found.convincing || o->label.word ||
	                       (o->found.sums > 1 && r->texts && !has_negatives(r));
}

/* The first or the last line may be the total of all others. Returns whether one is. */
static bool find_grand_total(struct report *r, struct report_outline *o)
{
	const struct report_row *first = &r->leading.first;
	__int128 sums[REPORT_AMOUNTS] = { 0 };
	for (size_t i = 0; i < r->n_amounts; i++)
		sums[i] = o->sums[i] - first->values[i];
	const struct report_match m = import_match(r, o, first, sums, o->lines - 1);
	const bool marked = first->declared || first->label.word >= WORD_TOTAL ||
	                    (uint64_t)(o->common & o->previous & ~first->shape) & r->texts;
	if (m.equal && !m.missing &&
	    (marked ? m.addends > !first->label.word
	            : !m.wrong && m.addends > 1 && m.digits > REPORT_DIGITS && !m.taxed)) {
		for (size_t i = 0; i < r->n_amounts;
		     i++) /* the total itself has widened the range of the lines */
			o->columns[i].most -= o->columns[i].most == first->values[i];
		import_match_record(r, o, first, sums, m.addends);
		vec_push(&o->totals, first->line);
		return true;
	}
	const bool possible = o->closing.addends > 1 && r->strings && !has_negatives(r);
	const bool balance = o->closing.addends > 1 && o->balance == r->last_line;
	if (balance || report_is_convincing(o->closing) || (possible && r->in->skips_totals)) {
		vec_push(&o->totals, r->last_line);
		if (o->closing.wrong)
			warn(r, r->last_line,
			     "is skipped as a total, but not all of its columns add up");
		return true;
	}
	if (possible)
		warn(r, r->last_line,
		     "may be a total, but counts as data; if it is the sum of the rows above, "
		     "--totals skip omits it");
	return false;
}

static void reconcile_columns(const struct report *r, const struct report_outline *o)
{
	for (size_t i = 0; i < r->n_amounts; i++) {
		const struct report_column *c = &o->columns[i];
		if (c->carried && c->carried >= c->added) /* a running balance */
			continue;
		const struct report_difference *d = &c->difference;
		const bool near =
			d->stated > c->most && 3 * report_abs(d->stated - d->sum) < d->sum;
		if (c->added || (c->implausible && (r->amounts[i].measure || near)))
			reject(r, c->difference);
		else
			excuse(r, c->difference, "Warning",
			       "the column is taken for an average or a code, and is not "
			       "reconciled");
	}
	excuse(r, o->rounded, "Note", "the difference is taken for rounding");
	excuse(r, o->halved, "Warning", "it is taken for one side of a journal");
	if (o->unchecked && r->n_amounts)
		warn(r, o->unchecked, "is skipped as a total, but has no amount to reconcile");
}

static void reconcile_lines(const struct report *r, struct report_outline *o)
{
	int64_t loose = 0, doubtful = 0;
	const bool grand = ends_with_total(r, &o->totals) && o->label.word == WORD_ALONE;
	reject(r, o->forced);
	for (size_t i = 0; i < o->claims.n; i++) {
		const struct report_claim *c = &o->claims.v[i];
		const bool last = c->difference.line == r->last_line;
		if (is_list_entry(r, o, c)) {
			doubtful = doubtful ? doubtful : c->difference.line;
		} else if (is_failed_total(r, o, c)) {
			reject(r, c->difference);
			vec_push(&r->in->totals, c->difference.line);
		} else if (!doubtful && report_texts(r, c->shape) <= 1 &&
		           (c->lacks & o->common ? c->label.word || (last && !c->shape)
		                                 : last && c->label.word == WORD_TOTAL)) {
			doubtful = c->difference.line;
		}
	}
	if (doubtful)
		warn(r, doubtful,
		     "may be a total, but counts as data because it is not the sum of the rows "
		     "above");
	if (o->balance && !o->totals.n)
		warn(r, o->balance,
		     "is a closing balance, but counts as data; exclude it from sums");
	const int64_t lines = loose_lines(o, &loose);
	if (!o->totals.n || o->unchecked || r->in->mismatch || !loose)
		return;
	if (lines && (grand || o->found.n || (lines > 1 && loose < o->restart)))
		r->in->mismatch = xasprintf("%s: %s %lld is in none of the totals", r->in->name,
		                            unit_of(r), (long long)loose);
	else
		warn(r, loose, "is in none of the totals, and counts as data");
}

/* For line numbers, and for structs that begin with one. */
static int by_line(const void *a, const void *b)
{
	const int64_t x = *(const int64_t *)a, y = *(const int64_t *)b;
	return (x > y) - (x < y);
}

/* The columns to the left of all lines, if the first row has a value there. */
static uint64_t outer_columns(const struct report *r, report_shape lines)
{
	const uint64_t filled = (uint64_t)lines,
		       left = filled ? ((filled & -filled) - 1) & r->described : 0;
	return left & r->first_shape ? left : 0;
}

/* A name in a column of dates or account numbers. */
static bool interrupts_column(const struct report_outline *o, report_shape shape)
{
	return shape && !(shape & (shape - 1)) &&
	       o->common & o->previous & shape << IMPORT_KEY_COLUMNS;
}

/* A first row without amounts may be a void payment. If it shares fields with the lines, it must recur, and differ from a full line. */
static bool begins_with_key(const struct report *r, const struct report_outline *o)
{
	const uint64_t outer = outer_columns(r, o->inner),
		       shared = (uint64_t)(r->first_shape & o->inner);
	const bool record = shared & r->texts & ~r->strings || shared & (shared - 1);
	if (record && !(o->common & o->previous & ~r->first_shape))
		return false;
	for (size_t i = 0; i < o->blanks.n; i++) {
		const struct report_blank *b = &o->blanks.v[i];
		if (b->shape & outer && b->line > r->leading.first.line && b->line < r->last_line)
			return true;
	}
	return !shared;
}

static void list_headings(const struct report *r, struct report_outline *o)
{
	struct import_input *in = r->in;
	const bool titled = o->blanks.n && o->blanks.v->line < r->leading.first.line;
	const uint64_t outer = (titled && begins_with_key(r, o)) || o->totals.n > 1
	                               ? outer_columns(r, o->inner)
	                               : 0;
	uint64_t filled = 0;
	if (o->blanks.n)
		qsort(o->blanks.v, o->blanks.n, sizeof(*o->blanks.v), by_line);
	for (size_t i = 0; i < o->blanks.n; i++) {
		const struct report_blank *b = &o->blanks.v[i];
		/* Totals list it again. */
		for (; i + 1 < o->blanks.n && o->blanks.v[i + 1].line == b->line; i++)
			if (!b->end || o->blanks.v[i + 1].named > b->named)
				b = &o->blanks.v[i + 1];
		const bool sparse = (uint64_t)(o->common & o->previous & ~b->shape) & r->texts;
		const bool keyed = b->shape & outer && (sparse || !(o->any & outer));
		const bool closed =
			b->named ||
			(b->end && o->totals.n > 1 &&
		         (report_texts(r, b->shape) == 1 ? sparse || titled : sparse && titled));
		if (!closed && (b->line > r->last_line ||
		                !(keyed || (titled && interrupts_column(o, r->first_shape) &&
		                            b->shape == r->first_shape))))
			continue;
		vec_push(&in->headings,
		         (struct import_heading){ b->line,
		                                  b->named || (closed && !keyed) ? b->end : 0,
		                                  b->is_line });
		filled |= b->is_line ? 0 : (uint64_t)b->shape;
	}
	in->keys = outer ? outer | (filled & ~(uint64_t)o->any) : 0;
	in->has_titles = filled & ~in->keys;
	if (!in->keys && r->columns->type == IMPORT_DATE && r->first_shape & 1 && o->undated > 2 &&
	    2 * o->undated >= o->lines)
		(void)buf_addf(&in->warnings,
		               "Warning: %s: column '%s' is empty in most rows; if a date also "
		               "applies to the rows below it, "
		               "fill it down in the file\n",
		               in->name, r->columns->name);
}

int import_model_end(struct report *r, struct err *err)
{
	struct import_input *in = r->in;
	struct report_outline *o = r->outlines;
	for (size_t i = BY_SHAPE; i < REPORT_CONVENTIONS; i++)
		if (holds(r, &r->outlines[i]) &&
		    (o == r->outlines ||
		     (r->outlines[i].totals.n > o->totals.n && loose_lines(o, &(int64_t){ 0 }))))
			o = &r->outlines[i];
	if (o->abandoned || o->blanks.n >= (size_t)2 * IMPORT_TOTALS_MAX)
		return err_set(err, -E2BIG,
		               "%s has more than %d totals rows or headings; remove them, or "
		               "specify --totals keep",
		               in->name, IMPORT_TOTALS_MAX);
	const bool leading = import_leading_end(r) && r->leading.totals.n > MAX(o->totals.n, 1);
	const import_lines *totals = leading ? &r->leading.totals : &o->totals;
	if (leading) {
		reject(r, r->leading.difference);
		in->keys = in->json ? 0 : outer_columns(r, r->leading.any);
		in->totals_lead = true;
	} else {
		if (!find_grand_total(r, o))
			reconcile_lines(r, o);
		reconcile_columns(r, o);
		if (!in->json)
			list_headings(r, o);
		in->may_be_journal =
			o->found.named > 1 && 2 * o->found.named > (int64_t)o->totals.n;
	}
	for (size_t i = 0; i < totals->n; i++)
		vec_push(&in->totals, totals->v[i]);
	if (in->totals.n)
		qsort(in->totals.v, in->totals.n, sizeof(*in->totals.v), by_line);
	if (r->last_line && ends_with_total(r, &in->totals))
		in->footer = MAX(in->totals.v[in->totals.n - 1], o->last_record) + 1;
	return 0;
}
