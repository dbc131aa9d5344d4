/* Compares the amounts of a row with sums of other rows. */
#include <ctype.h>
#include <math.h>
#include <sys/param.h>

#include "engine/import/report.h"

enum {
	ROUNDING_MAX =
		5, /* units in the last place by which a total may differ from its rounded addends */
	ROUNDED_MIN = 10000, /* units; a smaller total must be exact */
	DOUBLE_BITS = 44,    /* that survive a long sum */

};

static bool adds_up(const struct report_amount *a, __int128 stated, __int128 sum, int64_t addends)
{
	const __int128 off = report_abs(stated - sum), size = report_abs(stated);
	if (!off || (a->column->type == IMPORT_DOUBLE && off <= addends + (size >> DOUBLE_BITS)))
		return true;
	if (stated && 2 * off <= a->cent && stated % a->cent == 0)
		return true;
	return a->measure && addends > 1 && size >= ROUNDED_MIN &&
	       off <= MIN((addends + 1) / 2, ROUNDING_MAX);
}

static int significant_digits(__int128 n)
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
	struct report_match m = { .addends = addends };
	for (size_t i = 0; i < r->n_amounts; i++) {
		const struct report_amount *a = &r->amounts[i];
		const __int128 value = row->values[i], last = o->columns[i].last;
		const bool serial = !a->scale && value == last + 1 && !row->label.word &&
		                    !row->declared; /* 3 follows 1 and 2 */
		if (!row->present[i]) {
			m.missing += a->measure && sums[i] && o->columns[i].optional;
		} else if (serial || !adds_up(a, value, sums[i], addends)) {
			m.missing += a->measure && !value;
			m.wrong +=
				a->measure && value != last; /* a balance or a rate is repeated */
			m.codes += !a->scale && !serial && value != last;
		} else if (!value) {
			m.zeros += a->measure;
		} else if (a->measure || addends > 1) {
			/* A sum of many positive amounts is larger than any line. */
			const int size =
				a->negative ? 0 : (int)MIN(MAX(addends - 2, 0), REPORT_DIGITS);
			const int digits = significant_digits(a->cent ? value : sums[i]) -
			                   (value != sums[i]) + size;
			m.digits = MAX(m.digits, digits) + (m.equal++ == 1);
			m.taxed |= addends == 2 && is_tax(last, value - last);
		}
	}
	return m;
}

static bool is_named_as_ratio(const char *name)
{
	static const char *const words[] = { "%",    "pct",    "percent", "ratio",
		                             "rate", "margin", "avg",     "average" };
	for (size_t i = 0; i < ARRAY_LEN(words); i++) {
		const char *at = strcasestr(name, words[i]);
		if (at && (at == name || !islower((uint8_t)at[-1]) || !islower((uint8_t)*at)))
			return true;
	}
	return false;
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
		if (!row->present[i] || a->column->shape.percent)
			continue;
		if (adds_up(a, value, sums[i], addends)) {
			c->added += value && addends > 1;
			if (value != sums[i] && !o->rounded.line && a->column->type == IMPORT_EXACT)
				o->rounded = d;
		} else if (value == c->last && !is_additive(a)) {
			c->carried++;
		} else {
			c->difference = c->difference.line ? c->difference : d;
			c->implausible |= !is_named_as_ratio(a->column->name) &&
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
		if (r->amounts[i].measure && row->present[i] && row->values[i] != sums[i])
			at = i;
	return (struct report_difference){ row->line, at, row->values[at], sums[at] };
}
