/* Compares the amounts of a row with sums of other rows. */
#include <math.h>

#include "engine/import/report.h"

enum {
	ROUNDING_MAX = 5,    /* units in the last place, between a total and its rounded addends */
	ROUNDED_MIN = 10000, /* units; a smaller total must be exact */
	MARKED_MIN = 50,     /* the same, for a total that its level or another column marks */
	DOUBLE_BITS = 44,    /* that survive a long sum */
	WHOLE_BITS = 19,     /* that must agree, for a larger difference of rounded integers */
	MULTIPLE_MAX = 50,   /* units of one price */
};

bool import_adds_up(const struct report_amount *a, __int128 stated, __int128 sum, int64_t addends,
                    bool marked)
{
	const __int128 off = report_abs(stated - sum), size = report_abs(stated);
	if (off <= addends * a->noise ||
	    (a->column->type == IMPORT_DOUBLE && off <= addends + (size >> DOUBLE_BITS)))
		return true;
	if (stated && 2 * off <= a->cent && stated % a->cent == 0)
		return true;
	const bool whole = !a->scale && off <= size >> WHOLE_BITS;
	return a->measure && addends > 1 && size >= (marked ? MARKED_MIN : ROUNDED_MIN) &&
	       off <= (whole ? addends : MIN((addends + 1) / 2, ROUNDING_MAX));
}

__int128 import_common_divisor(__int128 a, __int128 b)
{
	for (__int128 rest; b; a = b, b = rest)
		rest = a % b;
	return report_abs(a);
}

int import_significant_digits(__int128 n)
{
	int digits = 0;
	for (; n; n /= 10)
		digits += digits || n % 10;
	return digits;
}

/* Whether one amount is the rounded tax on the other, at a rate such as 19% or 8.1%. */
static bool is_tax(__int128 a, __int128 b)
{
	const double tax = fmin(fabs((double)a), fabs((double)b)),
		     net = fmax(fabs((double)a), fabs((double)b));
	if ((a < 0) != (b < 0) || net < 1000) /* small amounts match by chance */
		return false;
	const double rate = round(tax / net * 1000) / 1000;
	return rate >= 0.01 && rate <= 0.3 &&
	       fabs(net * rate - tax) < 0.7; /* it may be rounded from the gross amount */
}

static void add_terms(struct report_outline *o, const size_t *edges, size_t terms, unsigned signs)
{
	const struct report *r = o->report;
	const struct report_row *row = o->row;
	/* Accounts often have their totals one column to the right. So has a journal its credits, but with names or dates. */
	const bool headed = o->items->kind == ROW_HEADING && !r->dates && !o->record;
	const bool outer =
		row->shape ? row->declared || (headed && o->word >= WORD_TOTAL) : o->lacks;
	for (size_t i = 0, n = r->n_amounts; i < n; i++) {
		__int128 *sum = &o->sums[i], *before = r->before + i;
		*sum = 0;
		for (size_t k = 0; k < terms; k++) {
			const __int128 term = before[edges[k] * n] - before[edges[k + 1] * n];
			*sum += signs >> k & 1 ? -term : term;
		}
		if (outer && i && !row->present[i - 1] && !r->amounts[i].column->named.additive &&
		    row->values[i] && row->values[i] == *sum + sum[-1]) {
			*sum += sum[-1];
			sum[-1] = 0;
		}
	}
	o->start = edges[terms];
}

struct report_match import_match(struct report_outline *o, const size_t *edges, size_t terms,
                                 unsigned signs, bool strict)
{
	add_terms(o, edges, terms, signs);
	const int64_t addends = strict ? 1 : o->items[o->n].lines - o->items[o->start].lines;
	const bool labelled = o->word || o->row->declared;
	/* A sum of many positive amounts is larger than any line. But length counts against one of many sums that are tried. */
	const bool many = !labelled && (o->ranked || o->mark + o->upward >= BY_SUM);
	const int size = many ? -(addends >= 10) : (int)MIN(MAX(addends - 2, 0), REPORT_DIGITS);
	struct report_match m = { .addends = addends };
	for (size_t i = 0; i < o->report->n_amounts; i++) {
		const struct report_amount *a = &o->report->amounts[i];
		const struct report_column *c = &o->columns[i];
		const __int128 value = o->row->values[i], last = c->last, sum = o->sums[i];
		const bool serial = !a->scale && value == last + 1; /* 3 after 1 and 2 */
		if (!o->row->present[i]) {
			m.missing += a->measure && sum && c->optional && !c->detail;
		} else if (((serial || !(a->weight || a->measure)) && !labelled) ||
		           !import_adds_up(a, value, sum, addends,
		                           o->ranked || (labelled && a->scale))) {
			m.missing += a->measure && !value;
			/* A balance repeats, and a ratio follows from other columns. */
			m.wrong += a->measure && value != last &&
			           !(m.equal > 1 && a->column->named.ratio);
			m.codes += !a->scale && !serial && value != last;
		} else if (!value) {
			m.zeros += a->measure;
		} else if (a->measure || addends > 1) {
			/* Small multiples of one price add up by chance, and so do the columns that derive from them. */
			const __int128 price = many ? import_common_divisor(value, last) : 0;
			const bool few =
				addends > 1 && last && report_abs(value) <= MULTIPLE_MAX * price;
			const bool priced = many || (o->mark == BY_RUN && !labelled);
			const __int128 n = (a->cent ? value : sum) / (priced ? MAX(a->step, 1) : 1);
			const int digits = import_significant_digits(few && !o->ranked ? 1 : n) -
			                   (value != sum) + (a->flows[1] ? MIN(size, 0) : size);
			m.multiples += few;
			m.digits = MAX(m.digits, digits) + (m.equal++ == 1);
			m.taxed |= addends == 2 && is_tax(last, value - last);
		}
	}
	m.taxed &= m.equal <= 3;
	m.exact = m.equal && !m.wrong && !m.missing;
	m.convincing = addends > 1 && m.digits >= REPORT_DIGITS;
	m.sums = m.equal && addends > 1 && o->start + 1 < o->n;
	return o->match = m;
}

void import_match_record(struct report_outline *o)
{
	struct report *r = o->report;
	for (size_t i = 0; i < r->n_amounts && !o->match.unchecked; i++) {
		struct report_amount *a = &r->amounts[i];
		struct report_column *c = &o->columns[i];
		const __int128 value = o->row->values[i];
		const struct report_difference d = { o->row->line, i, value, o->sums[i] };
		/* Its total is neither an average nor a running balance. Integers under Debit may be accounts. */
		const bool additive = a->scale && a->column->named.additive;
		const bool adds = import_adds_up(a, value, d.sum, o->match.addends, true);
		c->detail |= !o->row->present[i] && d.sum && o->word >= WORD_TOTAL;
		o->sums[i] = adds && !a->cent ? value : d.sum; /* outer totals add rounded ones */
		if (o->mode == READ_TRY || !o->row->present[i] || a->column->shape.percent ||
		    !a->weight || a->column->type == IMPORT_STRING)
			continue;
		if (adds) {
			a->added += value && o->match.addends > 1;
			if (value != d.sum && !r->rounded.line && a->column->type == IMPORT_EXACT)
				r->rounded = d;
		} else if (value == c->last && !additive) {
			a->carried++;
		} else {
			const bool level = c->most < 10 && value < c->least && !a->scale;
			const bool near = value > c->most && 3 * report_abs(value - d.sum) < d.sum;
			a->difference = a->difference.line ? a->difference : d;
			a->implausible |= !level && !a->column->named.ratio &&
			                  (a->measure || near) &&
			                  (additive || c->optional || c->least <= 0 ||
			                   value < c->least || value > c->most);
		}
	}
}

struct report_difference import_match_difference(const struct report_outline *o)
{
	const struct report_row *row = o->row;
	size_t at = 0;
	for (size_t i = o->report->n_amounts; i--;)
		if (o->report->amounts[i].measure && row->present[i] &&
		    row->values[i] != o->sums[i])
			at = i;
	return (struct report_difference){ row->line, at, row->values[at], o->sums[at] };
}

/* Whether each amount restates the sums in the way that the row's label announces. A ledger's balance is its debits less its credits. A
 * statement has a total for each sign. A journal without signs counts one side. */
bool import_restates(struct report_outline *o, size_t start)
{
	struct report *r = o->report;
	const __int128 *values = o->row->values, *sums = o->sums;
	const bool total = o->word >= WORD_TOTAL, side = o->row->label.side;
	__int128 net = -1;
	(void)import_match_from(o, start);
	for (size_t k = 1; k < r->n_amounts && net < 0; k++)
		if (!(values[k - 1] && values[k]) && (sums[k - 1] || sums[k]) &&
		    values[k - 1] - values[k] == sums[k - 1] - sums[k])
			net = report_abs(sums[k - 1] - sums[k]);
	for (size_t i = 0; i < r->n_amounts; i++) {
		const __int128 size = report_abs(values[i]), *flows = r->amounts[i].flows;
		const bool half = (side && (size == flows[0] || size == -flows[1])) ||
		                  (r->journal && 2 * values[i] == sums[i]);
		const bool balance = size == net || size == report_abs(sums[i]) ||
		                     size == report_abs(o->columns[i].last);
		if (r->amounts[i].measure && size && !(total ? half : balance))
			return false;
	}
	r->halved = total && !side && o->mode != READ_TRY ? import_match_difference(o) : r->halved;
	o->match = (struct report_match){ .unchecked = true };
	return total || net >= 0;
}

void import_differs(const struct report *r, struct report_difference d, const char *excuse)
{
	const struct report_amount *a = &r->amounts[d.amount];
	char stated[IMPORT_VALUE_MAX], sum[IMPORT_VALUE_MAX];
	if (!d.line)
		return;
	autofree char *text = xasprintf(
		"%s %lld has the total %s in column '%s', but its rows add up to %s", r->in->unit,
		(long long)d.line, import_format_units(d.stated, a->scale, stated), a->column->name,
		import_format_units(d.sum, a->scale, sum));
	const bool rounded = d.line == r->rounded.line && d.amount == r->rounded.amount;
	if (excuse)
		import_doubt(r->in, rounded || r->forces, REPORT_FORCE, "%s; %s", text, excuse);
	else if (!r->in->mismatch)
		r->in->mismatch = xasprintf("%s: %s", r->in->name, text);
}
