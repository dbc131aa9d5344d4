/* Chooses the outline that holds for the whole file, reconciles it, and lists the totals and headings. */
#include <sys/param.h>

#include "engine/import/report.h"

enum {
	REPEATS_MAX =
		5, /* groups of one line for each larger group, if nothing marks their totals */
	SPLIT_LINES = 3, /* into which a list commonly splits an amount */
	FEW_LINES = 8,   /* whose sum one payment can reach */
};

static void warn(const struct report *r, int64_t line, const char *text)
{
	(void)buf_addf(&r->in->warnings, "Warning: %s: %s %lld %s\n", r->in->name, r->in->unit,
	               (long long)line, text);
}

static char *describe(const struct report *r, struct report_difference d)
{
	const struct report_amount *a = &r->amounts[d.amount];
	char stated[IMPORT_VALUE_MAX], sum[IMPORT_VALUE_MAX];
	return xasprintf("%s: %s %lld has the total %s in column '%s', but its rows add up to %s",
	                 r->in->name, r->in->unit, (long long)d.line,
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

int64_t import_loose_lines(const struct report_outline *o, int64_t *ret_first)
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

/* Whether the row is the largest, and within a third of the sum. */
static bool is_near(const struct report_outline *o, const struct report_difference *d, __int128 sum)
{
	return d->stated >= o->columns[d->amount].most && 3 * report_abs(d->stated - sum) < sum;
}

/* The vendor Total, in a list without totals. */
static bool is_list_entry(const struct report *r, const struct report_outline *o,
                          const struct report_claim *c)
{
	const struct report_difference *d = &c->difference;
	if (d->line == r->last_line && c->label.word == WORD_ALONE)
		return false;
	const bool grand = r->in->skips_totals && is_near(o, d, o->sums[d->amount] - d->stated);
	return c->certain && c->only_label && !o->totals.n && !grand &&
	       !(o->common & o->previous & ~c->shape);
}

static bool is_failed_total(const struct report *r, const struct report_outline *o,
                            const struct report_claim *c)
{
	const bool last = c->difference.line == r->last_line, sparse = c->lacks & o->common;
	const struct report_difference *d = &c->difference;
	const bool near = (r->in->skips_totals && is_near(o, d, d->sum)) ||
	                  (o->lines > FEW_LINES && is_near(o, d, o->sums[d->amount] - d->stated));
	if (c->certain || (last && c->label.word == WORD_TOTAL &&
	                   ((near && !c->record) || (r->in->mismatch && !(c->shape & r->dates)))))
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
	       !import_loose_lines(o, &(int64_t){ 0 });
}

/* Whether the totals without labels are a pattern, and no coincidence. */
static bool holds(const struct report *r, const struct report_outline *o)
{
	const int64_t loose = import_loose_lines(o, &(int64_t){ 0 });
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
	                       (o->found.sums > 1 && r->texts && !r->negative);
}

/* The first or the last line may be the total of all others. Returns whether one is. */
static bool find_grand_total(struct report *r, struct report_outline *o)
{
	const struct report_row *first = &r->first;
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
	const bool possible = o->closing.addends > 1 && r->strings && !r->negative;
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
		const bool near = d->stated > c->most && is_near(o, d, d->sum);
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

static void report_loose(const struct report *r, int64_t line, bool stops)
{
	if (!r->in->mismatch && stops)
		r->in->mismatch = xasprintf("%s: %s %lld is in none of the totals, and may be one",
		                            r->in->name, r->in->unit, (long long)line);
	else if (!r->in->mismatch)
		warn(r, line, "is in none of the totals, and counts as data");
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
	const int64_t lines = import_loose_lines(o, &loose);
	if (o->totals.n && !o->unchecked && loose)
		report_loose(r, loose,
		             lines && (grand || o->found.n || (lines > 1 && loose < o->restart)));
}

int import_by_line(const void *a, const void *b)
{
	const int64_t x = *(const int64_t *)a, y = *(const int64_t *)b;
	return (x > y) - (x < y);
}

/* The columns to the left of all lines. */
static uint64_t outer_columns(const struct report *r, report_shape lines)
{
	const uint64_t filled = (uint64_t)lines;
	return filled ? ((filled & -filled) - 1) & r->described : 0;
}

/* A name in a column of dates or account numbers. */
static bool interrupts_column(const struct report_outline *o, report_shape shape)
{
	return shape && !(shape & (shape - 1)) &&
	       o->common & o->previous & shape << IMPORT_KEY_COLUMNS;
}

/* It has a date and a number where the lines have theirs, as a void cheque does. */
static bool is_document(const struct report *r, const struct report_outline *o, report_shape shape)
{
	const uint64_t shared = (uint64_t)(shape & o->inner);
	return shared & r->texts & ~r->strings && shared & ~r->texts;
}

/* The columns whose values apply to the rows below. A status or a project of one line does not, so the outline must prove it: the rows
 * with such a value are no lines, or they begin the groups that the totals add up. */
static uint64_t key_columns(const struct report *r, const struct report_outline *o)
{
	const uint64_t dates = r->texts & ~r->strings,
		       shared = (uint64_t)(r->first_shape & o->inner);
	uint64_t outer = outer_columns(r, o->inner);
	if (o->keyed.opens && o->keyed.varies && o->keyed.others & dates & ~o->keyed.any)
		return outer_columns(r, o->keyed.others);
	if (!(outer & r->first_shape))
		return 0;
	outer &= (uint64_t)(~o->any | o->named | (outer & ~o->unkeyed ? o->again : 0));
	if (!o->blanks.n || o->blanks.v->line > r->first.line)
		return o->totals.n > 1 ? outer : 0;
	if (!shared || outer & o->named)
		return outer;
	const bool record = shared & dates || shared & (shared - 1);
	if (is_document(r, o, r->first_shape) ||
	    (record && o->totals.n < 2 && !(o->common & o->previous & ~r->first_shape)))
		return 0;
	return o->keyed.varies ? outer : 0;
}

static void list_headings(const struct report *r, struct report_outline *o)
{
	struct import_input *in = r->in;
	const bool titled = o->blanks.n && o->blanks.v->line < r->first.line;
	const uint64_t outer = key_columns(r, o);
	uint64_t filled = 0;
	if (o->blanks.n)
		qsort(o->blanks.v, o->blanks.n, sizeof(*o->blanks.v), import_by_line);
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
			(b->end && o->totals.n > 1 && !is_document(r, o, b->shape) &&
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
	if (!(in->keys & 1) && !in->has_titles &&
	    (r->columns->type == IMPORT_DATE || o->keyed.varies || o->totals.n > 1) &&
	    r->first_shape & 1 && o->undated > 2 && 2 * o->undated >= o->lines)
		(void)buf_addf(&in->warnings,
		               "Warning: %s: column '%s' is empty in most rows; if a value also "
		               "applies to the rows below it, fill it down in the file\n",
		               in->name, r->columns->name);
}

static void add_totals(struct import_input *in, const struct report_outline *o)
{
	for (size_t i = 0; i < o->totals.n; i++)
		vec_push(&in->totals, o->totals.v[i]);
	if (in->totals.n)
		qsort(in->totals.v, in->totals.n, sizeof(*in->totals.v), import_by_line);
}

/* A total above its lines is also their heading, unless the outline is incomplete. */
static void accept_tree(struct report *r, struct report_outline *o)
{
	struct import_input *in = r->in;
	qsort(o->blanks.v, o->blanks.n, sizeof(*o->blanks.v), import_by_line);
	reject(r, o->forced);
	reconcile_columns(r, o);
	add_totals(in, o);
	in->totals_lead = o->upward && !in->json &&
	                  (o->convention < BY_SUM || import_loose_lines(o, &(int64_t){ 0 }) <= 1);
	in->keys = in->totals_lead ? outer_columns(r, o->inner) : 0;
	for (size_t i = 0; in->totals_lead && o->convention != BY_FIELDS &&
	                   o->convention != BY_WORD && i < o->blanks.n;
	     i++) {
		const struct report_blank *b = &o->blanks.v[i];
		if (b->shape & r->strings & ~in->keys && (i || b->end < r->last_line))
			vec_push(&in->headings, (struct import_heading){ b->line, b->end, true });
	}
	in->has_titles = in->headings.n;
	import_tree_summarize(r, r->outlines);
}

/* A list can have an amount beside its parts, as an allocation or a payslip does. Sums alone do not tell it from a flat report. */
static bool may_be_list(const struct report *r, const struct report_outline *tree)
{
	const int64_t loose = import_loose_lines(tree, &(int64_t){ 0 });
	size_t columns = 0;
	if (tree->convention == BY_PREFIX || tree->convention == BY_ZEROS)
		return loose && tree->totals.n == 1 && tree->found.shares;
	for (size_t i = 0; i < tree->n; i++)
		if (tree->items[i].level)
			return false;
	for (size_t i = 0; i < r->n_amounts; i++)
		columns += tree->columns[i].added > 0;
	return tree->convention >= BY_SUM && columns == 1 &&
	       tree->lines - loose <= SPLIT_LINES * (int64_t)tree->totals.n;
}

/* Whether a tree explains the file better than the outline. */
static bool prefers_tree(struct report *r, const struct report_outline *o)
{
	const import_lines *totals = &r->tree.totals;
	if (explains_all(r, o) || !import_tree_find(r, false) ||
	    totals->n + (o->convention == BY_AMOUNT) + o->n_forced <= o->totals.n)
		return false;
	if (o->totals.n || r->labelled.n || r->in->formulas.n ||
	    r->job->options.totals == IMPORT_TOTALS_FORCE || !may_be_list(r, &r->tree))
		return true;
	warn(r, MIN(totals->v[0], totals->v[totals->n - 1]),
	     "is the sum of adjacent rows, but counts as data; if such rows are totals, --totals "
	     "force omits them");
	return false;
}

int import_model_end(struct report *r, struct err *err)
{
	struct import_input *in = r->in;
	struct report_outline *o = r->outlines;
	int64_t loose = 0;
	for (size_t i = BY_SHAPE; i < ARRAY_LEN(r->outlines); i++)
		if (holds(r, &r->outlines[i]) &&
		    (o == r->outlines ||
		     (r->outlines[i].totals.n > o->totals.n && import_loose_lines(o, &loose))))
			o = &r->outlines[i];
	/* The last line of a balance sheet resembles a result: it is the other side less the lines above. */
	struct report_outline *strict = &r->outlines[BY_ONLY_LABEL];
	if (!strict->abandoned && !explains_all(r, o) && explains_all(r, strict))
		o = strict;
	const bool tree = prefers_tree(r, o);
	if (o->abandoned || o->blanks.n >= (size_t)2 * IMPORT_TOTALS_MAX ||
	    r->tree.totals.n > IMPORT_TOTALS_MAX ||
	    (3 * r->proven > r->labelled.n && r->labelled.n > IMPORT_TOTALS_MAX))
		(void)err_set(&r->err, -E2BIG, "it has more than %d totals rows or headings",
		              IMPORT_TOTALS_MAX);
	if (tree) {
		accept_tree(r, &r->tree);
		o = r->outlines;
	}
	if (r->err.code)
		return err_set(
			err, r->err.code,
			"could not check the totals of %s: %s; --totals keep loads every row",
			in->name, r->err.msg);
	const bool grand = find_grand_total(r, o);
	const bool complete =
		grand || explains_all(r, o) || (tree && !import_loose_lines(&r->tree, &loose));
	if (tree && !complete)
		report_loose(r, loose, r->tree.convention >= BY_SUM);
	if (!grand)
		reconcile_lines(r, o);
	reconcile_columns(r, o);
	if (!in->json && !tree)
		list_headings(r, o);
	in->may_be_journal = o->found.named > 1 && 2 * o->found.named > (int64_t)o->totals.n;
	import_runs_end(r, o->totals.n + (tree ? r->tree.totals.n : 0));
	add_totals(in, o);
	if (r->last_line && ends_with_total(r, &in->totals))
		in->footer = MAX(in->totals.v[in->totals.n - 1], o->last_record) + 1;
	if (!complete || in->mismatch)
		import_runs_list_doubts(r);
	return 0;
}
