/* Describes each row of a file for the outlines. */
#include "engine/import/report.h"

#include <sys/param.h>

enum { EXAMINED_ROWS = 2000 }; /* after a total, or the start of the file */

static bool has_decimals(const struct import_column *c)
{
	return !c->shape.percent &&
	       (c->type == IMPORT_DOUBLE ||
	        (c->type == IMPORT_EXACT && (c->shape.scale || c->shape.currencies)));
}

struct report *import_model_new(const struct import *im, struct import_input *in)
{
	struct report *r = xcalloc(1, sizeof(*r));
	bool decimals = false;
	r->in = in;
	r->columns = im->columns.v;
	r->n_columns = im->columns.n;
	r->force = im->job->options.totals == IMPORT_TOTALS_FORCE;
	r->above.max = IMPORT_CHUNK;
	for (size_t i = 0; i < r->n_columns; i++)
		decimals |= has_decimals(&r->columns[i]);
	for (size_t i = 0; i < r->n_columns; i++) {
		const struct import_column *c = &r->columns[i];
		const uint64_t bit = i < IMPORT_KEY_COLUMNS ? 1ULL << i : 0;
		const int scale = c->type == IMPORT_DOUBLE ? REPORT_REAL_SCALE : c->shape.scale;
		r->strings |= c->type == IMPORT_STRING ? bit : 0;
		r->described |= has_decimals(c) ? 0 : bit;
		if (c->type == IMPORT_STRING || c->type == IMPORT_DATE || c->compact_dates)
			r->texts |= bit;
		else if ((c->type == IMPORT_EXACT || c->type == IMPORT_DOUBLE) &&
		         r->n_amounts < REPORT_AMOUNTS)
			r->amounts[r->n_amounts++] = (struct report_amount){
				.column = c,
				.index = i,
				.scale = scale,
				.measure = decimals ? has_decimals(c) : !c->shape.percent,
				.cent = scale > 2 ? import_power(scale - 2) : 0
			};
	}
	r->only_codes = !decimals;
	for (size_t i = 0; i < r->n_amounts; i++)
		r->only_codes &= r->amounts[i].column->named.identifier;
	for (unsigned i = 0; i < REPORT_CONVENTIONS; i++) {
		struct report_outline *o = &r->outlines[i];
		o->convention = i;
		o->common = o->found.lack = ~(report_shape)0;
		o->before = xcalloc(REPORT_ITEMS * r->n_amounts + 1, sizeof(*o->before));
	}
	return r;
}

void import_model_free(struct report *r)
{
	for (struct report_outline *o = r->outlines; o < r->outlines + REPORT_CONVENTIONS; o++) {
		free(o->before);
		vec_free(&o->totals);
		vec_free(&o->claims);
		vec_free(&o->blanks);
	}
	vec_free(&r->leading.totals);
	buf_free(&r->above);
	free(r);
}

static report_shape shape_of(const struct report *r, const struct str *fields)
{
	uint64_t filled = 0, digit = 0;
	for (size_t i = 0; i < MIN(r->n_columns, IMPORT_KEY_COLUMNS); i++) {
		const char first = *fields[i].p;
		const bool empty = first == '\\' || (first == ' ' && !str_trim(fields[i]).len) ||
		                   (first == '-' && import_is_missing(fields[i]));
		filled |= (uint64_t)!empty << i;
		digit |= (uint64_t)((unsigned)(first - '0') < 10) << i;
	}
	return (report_shape)(digit & r->strings) << IMPORT_KEY_COLUMNS | (filled & r->described);
}

void import_model_add(struct report *r, const struct str *fields, const __int128 *values,
                      int64_t line)
{
	struct report_row *row = &r->row;
	row->declared = line == r->in->last_total ||
	                import_is_listed(&r->in->formulas, &r->next_formula, line);
	if (!r->n_amounts && !row->declared)
		return;
	row->fields = fields;
	row->shape = shape_of(r, fields);
	r->first_shape = row->line ? r->first_shape : row->shape;
	row->after_gap = line > row->line + 1;
	row->line = line;
	row->has_amounts = row->nonzero = false;
	for (size_t i = 0; i < r->n_amounts; i++) {
		struct report_amount *a = &r->amounts[i];
		row->values[i] = values[a->index];
		row->present[i] = !report_is_null(fields[a->index]);
		row->has_amounts |= a->measure && row->present[i];
		row->nonzero |= a->measure && row->values[i];
		a->negative |= row->values[i] < 0;
	}
	r->near_end = r->in->size - r->in->offset < IMPORT_CHUNK / 4;
	row->examined = r->quiet++ < EXAMINED_ROWS || r->near_end || row->declared ||
	                r->outlines->common & ~row->shape;
	row->label = (struct report_label){ 0 };
	row->name = STR_LIT("");
	if (row->examined)
		import_label_read(r);
	for (size_t i = 0; i < REPORT_CONVENTIONS; i++)
		if (!r->outlines[i].abandoned)
			import_outline_add(r, &r->outlines[i]);
	if (row->has_amounts) {
		import_leading_add(r);
		r->last_line = line;
	}
	r->above.len = 0;
	if (row->examined)
		import_keep_texts(r);
}
