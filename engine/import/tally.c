/* Converts rows for Stream Load, and adds them up exactly. */
#include "engine/import/keys.h"
#include "engine/import/warnings.h"

enum { COMPARED_DIGITS = 27, COPY_PAUSE = 16 };

/* Adds the digits as they are written, and returns the value in units of REPORT_REAL_SCALE. */
static __int128 add_real(struct import_column *c, struct str text)
{
	struct types_big v = { .n = 0 };
	__int128 units = 0;
	c->sum.overflows |=
		!types_big_parse(text, &v) || v.scale > TYPES_DECIMAL_MAX ||
		v.n - v.scale > TYPES_DECIMAL_MAX ||
		!types_big_compute('+', &c->sum.real, &v, MAX(v.scale, c->sum.real.scale));
	(void)types_big_rescale(&v, REPORT_REAL_SCALE, TYPES_HALF_UP);
	return types_big_integer(&v, &units) ? units : 0;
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
	c->sum.overflows |= __builtin_add_overflow(c->sum.units, value, &c->sum.units);
	return value;
}

static void add_row(struct import_rows *r, int64_t line)
{
	const struct str *fields = r->written;
	const __int128 limit = import_power(COMPARED_DIGITS); /* the model's sums cannot overflow */
	for (size_t i = 0; i < r->im->columns.n; i++) {
		struct import_column *c = &r->im->columns.v[i];
		if (c->type != IMPORT_EXACT && c->type != IMPORT_DOUBLE)
			continue;
		const __int128 value = report_is_null(fields[i]) ? 0
		                       : c->type == IMPORT_EXACT ? add_exact(c, fields[i])
		                                                 : add_real(c, fields[i]);
		r->values[i] = value < limit && value > -limit ? value : 0;
	}
	r->im->sent++;
	import_repeat_sample(r);
	if (r->im->keys)
		import_keys_add(r->im->keys, r, line);
	if (r->report) {
		import_model_add(r->report, fields, r->values, line);
		import_warnings_observe(r->warnings, fields);
	}
}

static int write_row(struct import_rows *r, struct buf *body, struct err *err)
{
	const size_t n = r->im->columns.n;
	char *start = buf_reserve(body, 2 * r->bytes + (n + 1) * IMPORT_VALUE_MAX), *out = start;
	if (!out)
		return err_set(err, -E2BIG, "%s: a row exceeds %d MiB", r->in->name,
		               IMPORT_ROW_MAX >> 20);
	for (size_t i = 0; i < n; i++) {
		const struct import_column *c = &r->im->columns.v[i];
		char *end = import_column_write(c, &r->cells[i], out);
		if (!end)
			return IMPORT_MISFIT;
		r->written[i] =
			c->omitted ? STR_LIT("\\N") : (struct str){ out, (size_t)(end - out) };
		*end = IMPORT_SEPARATOR;
		out = c->omitted ? out : end + 1;
	}
	if (out > start)
		out[-1] = '\n';
	body->len += (size_t)(out - start);
	add_row(r, r->place.number);
	return 0;
}

static bool is_rearranged(const struct import_input *in)
{
	return in->totals.n || in->footer || in->skipped || in->headings.n || in->keys ||
	       in->doubts.len;
}

/* Appends the following rows for as long as they need no conversion. */
static void copy_rows(struct import_rows *r, struct buf *out)
{
	struct str *rest = &r->in->rest;
	r->copy_pause -= r->copy_pause > 0;
	/* The last window may hold a totals row. */
	if (!r->copyable || r->in->offset == r->in->size || r->copy_pause || is_rearranged(r->in))
		return;
	r->copy_pause = COPY_PAUSE;
	if (!buf_reserve(out, rest->len + 1))
		return;
	for (const char *end;
	     (uint8_t)*rest->p > ' ' && (end = memchr(rest->p, '\n', rest->len));) {
		struct str after = *rest,
			   record = import_cut_record(&after, (size_t)(end - rest->p) + 1);
		if (record.len > IMPORT_STRING_MAX ||
		    !import_columns_copy(r->im->columns.v, r->layout.width,
		                         *r->layout.csv.separator.text, record, out->p + out->len,
		                         r->written))
			return;
		out->len += record.len + 1;
		*rest = after;
		add_row(r, ++r->lines);
		r->copy_pause = 0;
	}
}

int import_rows_convert(struct import_rows *r, struct buf *body, struct err *err)
{
	struct import_input *in = r->in;
	if (!r->report && !in->checked) {
		r->report = import_model_new(r->im, in);
		r->warnings = import_warnings_new(r->report);
	}
	copy_rows(r, body);
	const int rc = import_rows_next(r, err);
	if (rc != IMPORT_END || in->checked)
		return rc ? rc : write_row(r, body, err);
	in->checked = true;
	import_model_end(r->report);
	import_warnings_write(r->warnings, &r->layout);
	if (in->totals.n > IMPORT_TOTALS_MAX || in->headings.n > IMPORT_HEADINGS_MAX)
		return err_set(err, -E2BIG,
		               "%s has more than %d totals rows or headings; --totals keep loads "
		               "every row",
		               in->name, IMPORT_TOTALS_MAX);
	return is_rearranged(in) || in->stops.len || in->mismatch ? IMPORT_TOTALS : IMPORT_END;
}
