#include "engine/import/tally.h"

#include <sys/param.h>

#include "engine/import/report.h"

enum { FRACTION_PLACES = 36, WHOLE_DIGITS = 37, COMPARED_DIGITS = 27 };

struct import_tally {
	struct import *im;
	struct import_input *in;
	struct report *report;
	__int128 powers[WHOLE_DIGITS + 1];
	__int128 values[]; /* by column */
};

struct import_tally *import_tally_new(struct import *im, struct import_input *in)
{
	struct import_tally *t = xcalloc(1, sizeof(*t) + im->columns.n * sizeof(*t->values));
	t->im = im;
	t->in = in;
	t->report = in->checked ? NULL : import_model_new(im, in);
	for (int i = 0; i <= WHOLE_DIGITS; i++)
		t->powers[i] = import_power(i);
	return t;
}

void import_tally_free(struct import_tally *t)
{
	if (t && t->report)
		import_model_free(t->report);
	free(t);
}

/* Adds the digits as they are written, and returns the value in units of REPORT_REAL_SCALE. */
static __int128 add_real(const struct import_tally *t, struct import_column *c, struct str text)
{
	const int sign = *text.p == '-' ? -1 : 1;
	const char *p = text.p + (sign < 0), *end = p, *last = text.p + text.len;
	const __int128 one = t->powers[FRACTION_PLACES];
	__int128 whole = 0, fraction = 0;
	while (end < last && (*end | ' ') != 'e')
		end++;
	const char *point = memchr(p, '.', (size_t)(end - p));
	long place = (point ? point : end) - p + (end < last ? strtol(end + 1, NULL, 10) : 0);
	for (; p < end; p++) {
		place -= *p != '.';
		if (*p == '.' || *p == '0')
			continue;
		if (place >= WHOLE_DIGITS || place < -FRACTION_PLACES)
			c->sum_overflows = true;
		else if (place >= 0)
			whole += (*p - '0') * t->powers[place];
		else
			fraction += (*p - '0') * t->powers[FRACTION_PLACES + place];
	}
	c->fraction += sign * fraction;
	const int carry = (c->fraction >= one) - (c->fraction < 0);
	c->fraction -= carry * one;
	c->sum_overflows |= __builtin_add_overflow(c->sum, sign * whole + carry, &c->sum);
	if (whole >= t->powers[COMPARED_DIGITS])
		return 0;
	const __int128 unit = t->powers[FRACTION_PLACES - REPORT_REAL_SCALE];
	return sign * (whole * t->powers[REPORT_REAL_SCALE] + (fraction + unit / 2) / unit);
}

/* Returns the value in units of the column's last decimal place. */
static inline __int128 add_exact(struct import_column *c, struct str text)
{
	const char *p = text.p + (*text.p == '-'), *end = text.p + text.len;
	unsigned __int128 n = 0;
	for (; p < end && *p != '.'; p++)
		n = n * 10 + (unsigned)(*p - '0');
	for (int scale = c->shape.scale; scale > 0; scale--)
		n = n * 10 + (++p < end ? (unsigned)(*p - '0') : 0);
	const __int128 value = (__int128)(*text.p == '-' ? -n : n);
	c->sum_overflows |= __builtin_add_overflow(c->sum, value, &c->sum);
	return value;
}

void import_tally_add(struct import_tally *t, const struct str *fields, int64_t line)
{
	const __int128 limit = t->powers[COMPARED_DIGITS]; /* the model's sums cannot overflow */
	for (size_t i = 0; i < t->im->columns.n; i++) {
		struct import_column *c = &t->im->columns.v[i];
		if (c->type != IMPORT_EXACT && c->type != IMPORT_DOUBLE)
			continue;
		const __int128 value = report_is_null(fields[i]) ? 0
		                       : c->type == IMPORT_EXACT ? add_exact(c, fields[i])
		                                                 : add_real(t, c, fields[i]);
		t->values[i] = value < limit && value > -limit ? value : 0;
	}
	if (t->report)
		import_model_add(t->report, fields, t->values, line);
}

int import_tally_end(struct import_tally *t, struct err *err)
{
	struct import_input *in = t->in;
	if (!t->report)
		return 0;
	in->checked = true;
	if (import_model_end(t->report, err) < 0)
		return err->code;
	return in->totals.n || in->footer || in->skipped || in->headings.n || in->keys
	               ? IMPORT_TOTALS
	               : 0;
}

void import_add_sum(struct buf *out, const struct import_column *c)
{
	char text[IMPORT_VALUE_MAX];
	if (c->sum_overflows || c->type == IMPORT_EXACT || !c->fraction) {
		(void)buf_adds(out, c->sum_overflows
		                            ? "more than 38 digits"
		                            : import_format_units(
						      c->sum,
						      c->type == IMPORT_EXACT ? c->shape.scale : 0,
						      text));
		return;
	}
	const bool negative = c->sum < 0;
	(void)buf_addf(out, "%s%s", negative ? "-" : "",
	               import_format_units(negative ? -(c->sum + 1) : c->sum, 0, text));
	struct str places = str_of(
		1 + import_format_units(negative ? import_power(FRACTION_PLACES) - c->fraction
	                                         : c->fraction,
	                                FRACTION_PLACES, text));
	while (str_ends(places, "0"))
		places.len--;
	(void)buf_add(out, places.p, places.len);
}
