/* Compares the amounts of a row with sums of other rows. */

#include <math.h>
#include <sys/param.h>

#include "engine/import/report.h"

enum {
	ROUNDING_MAX =
		5, /* units in the last place by which a total may differ from its rounded addends */
	ROUNDED_MIN = 10000, /* units; a smaller total must be exact */
	MARKED_MIN = 50,     /* the same, for a total that its level or another column marks */
	DOUBLE_BITS = 44,    /* that survive a long sum */
	MULTIPLE_MAX = 50,   /* units of one price */
};

static bool adds_up(const struct report_amount *a, __int128 stated, __int128 sum, int64_t addends,
                    bool marked)
{
	const __int128 off = report_abs(stated - sum), size = report_abs(stated);
	if (off <= addends * a->noise ||
	    (a->column->type == IMPORT_DOUBLE && off <= addends + (size >> DOUBLE_BITS)))
		return true;
	if (stated && 2 * off <= a->cent && stated % a->cent == 0)
		return true;
	return a->measure && addends > 1 && size >= (marked ? MARKED_MIN : ROUNDED_MIN) &&
	       off <= MIN((addends + 1) / 2, ROUNDING_MAX);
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

struct report_match import_match(const struct report *r, const struct report_outline *o,
                                 const struct report_row *row, const __int128 *sums,
                                 int64_t addends)
{
	const bool ranked = o->convention >= BY_FIELDS && o->convention < BY_SUM;
	struct report_match m = { .addends = addends };
	for (size_t i = 0; i < r->n_amounts; i++) {
		const struct report_amount *a = &r->amounts[i];
		const __int128 value = row->values[i], last = o->columns[i].last;
		const bool serial = !a->scale && value == last + 1 && !row->label.word &&
		                    !row->declared; /* 3 follows 1 and 2 */
		if (r->replays && a->code)
			continue;
		if (!row->present[i]) {
			m.missing += a->measure && sums[i] && o->columns[i].optional &&
			             !o->columns[i].detail;
		} else if (serial || !adds_up(a, value, sums[i], addends, ranked)) {
			m.missing += a->measure && !value;
			m.wrong +=
				a->measure && value != last; /* a balance or a rate is repeated */
			m.codes += !a->scale && !serial && value != last;
		} else if (!value) {
			m.zeros += a->measure;
		} else if (a->measure || addends > 1) {
			/* A sum of many positive amounts is larger than any line. A tree tries many sums, so length counts against it. */
			const int size = o->convention >= BY_FIELDS ? -(addends >= 10)
			                 : a->negative
			                         ? 0
			                         : (int)MIN(MAX(addends - 2, 0), REPORT_DIGITS);
			/* Small multiples of one price add up by chance, and so do the columns that derive from them. */
			const bool multiple =
				o->convention >= BY_PREFIX && addends > 1 && last &&
				report_abs(value) <=
					MULTIPLE_MAX * import_common_divisor(value, last);
			m.multiples += multiple;
			const int digits =
				import_significant_digits(
					multiple && !ranked ? 1
							    : (a->cent ? value : sums[i]) /
								      (r->replays ? a->step : 1)) -
				(value != sums[i]) + size;
			m.digits = MAX(m.digits, digits) + (m.equal++ == 1);
			m.taxed = m.equal <= 3 &&
			          (m.taxed || (addends == 2 && is_tax(last, value - last)));
		}
	}
	return m;
}

/* Its total is neither an average nor a running balance. Integers under Debit may be accounts. */
static bool is_additive(const struct report_amount *a)
{
	return a->scale && a->column->named.additive;
}

void import_match_record(const struct report *r, struct report_outline *o,
                         const struct report_row *row, const __int128 *sums, int64_t addends)
{
	for (size_t i = 0; i < r->n_amounts; i++) {
		const struct report_amount *a = &r->amounts[i];
		struct report_column *c = &o->columns[i];
		const __int128 value = row->values[i];
		const struct report_difference d = { row->line, i, value, sums[i] };
		c->detail |= !row->present[i] && sums[i] && row->label.word >= WORD_TOTAL;
		if (!row->present[i] || a->column->shape.percent || (r->replays && a->code))
			continue;
		if (adds_up(a, value, sums[i], addends, true)) {
			c->added += value && addends > 1;
			if (value != sums[i] && !o->rounded.line && a->column->type == IMPORT_EXACT)
				o->rounded = d;
		} else if (value == c->last && !is_additive(a)) {
			c->carried++;
		} else {
			c->difference = c->difference.line ? c->difference : d;
			/* A digit that is smaller than that of every line is a level. */
			const bool level =
				!a->scale && c->most < 10 && value >= 0 && value < c->least;
			c->implausible |= !level && !a->column->named.ratio && !a->code &&
			                  (is_additive(a) || c->optional || c->least <= 0 ||
			                   value < c->least || value > c->most);
		}
	}
}

struct report_difference import_match_difference(const struct report *r,
                                                 const struct report_row *row, const __int128 *sums)
{
	size_t at = 0;
	for (size_t i = r->n_amounts; i--;)
		if (r->amounts[i].measure && !r->amounts[i].code && row->present[i] &&
		    row->values[i] != sums[i])
			at = i;
	return (struct report_difference){ row->line, at, row->values[at], sums[at] };
}

/* Whether the amount i restates the sums in the way that the row's label announces. A ledger's balance is its debits less its credits. A
 * statement has a total for each sign. A journal without signs counts one side. */
bool import_match_restates(const struct report *r, const struct report_outline *o,
                           const __int128 *sums, size_t i)
{
	const __int128 *values = r->row.values, size = report_abs(values[i]);
	if (r->row.label.side && (size == o->columns[i].inflow || size == -o->columns[i].outflow))
		return true;
	for (size_t k = 1; r->row.label.balance && k < r->n_amounts; k++) {
		const __int128 net = sums[k - 1] - sums[k];
		if (!(values[k - 1] && values[k]) && values[k - 1] - values[k] == net &&
		    (sums[k - 1] || sums[k]) &&
		    (!size || size == report_abs(net) || size == report_abs(sums[i]) ||
		     size == report_abs(o->columns[i].last)))
			return true;
	}
	return !r->row.label.balance &&
	       (!size || (2 * values[i] == sums[i] && report_is_journal(&r->outlines[BY_AMOUNT])));
}

void import_match_keys(const struct report *r, struct report_outline *o)
{
	const struct report_row *row = &r->row;
	const report_shape key = r->first_shape & -r->first_shape;
	if (!o->keyed.any)
		memcpy(o->keyed.name, row->name, REPORT_NAME);
	if (row->shape & key) {
		const bool numbered = !(key & r->strings) || row->shape >> IMPORT_KEY_COLUMNS & key;
		o->keyed.varies |=
			o->keyed.any && (numbered || strcmp(o->keyed.name, row->name) != 0);
		o->keyed.any |= row->shape;
		return;
	}
	o->keyed.others |= row->has_amounts ? row->shape : 0;
	for (size_t i = 0; o->previous & key && i < r->n_amounts; i++)
		for (size_t k = 0; k < i; k++)
			o->keyed.opens |= row->values[k] && row->values[i] &&
			                  report_abs(row->values[i] - o->columns[i].last) ==
			                          report_abs(row->values[k]);
}

void import_match_add(const struct report *r, struct report_outline *o)
{
	const struct report_row *row = &r->row;
	for (size_t i = 0; i < r->n_amounts; i++) {
		struct report_column *c = &o->columns[i];
		o->sums[i] += row->values[i];
		c->last = row->present[i] ? row->values[i] : c->last;
		*(row->values[i] > 0 ? &c->inflow : &c->outflow) += row->values[i];
		c->optional |= !row->present[i];
		c->least = o->lines ? MIN(c->least, row->values[i]) : row->values[i];
		c->most = MAX(c->most, row->values[i]);
		if (row->label.balance && !row->label.word && row->values[i] &&
		    r->amounts[i].column->named.additive)
			o->balance = row->line;
	}
	o->lines += row->nonzero;
}
