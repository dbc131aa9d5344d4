/* Describes each row of a file for the outlines. */
#include "engine/import/report.h"

#include <float.h>
#include <sys/param.h>

#include "lib/base/fd.h"

static bool has_decimals(const struct import_column *c)
{
	return !c->shape.percent &&
	       (c->type == IMPORT_DOUBLE ||
	        (c->type == IMPORT_EXACT && (c->shape.scale || c->shape.currencies)));
}

static void release(struct report_outline *o)
{
	free(o->before);
	vec_free(&o->totals);
	vec_free(&o->claims);
	vec_free(&o->blanks);
}

void import_outline_reset(const struct report *r, struct report_outline *o, unsigned convention)
{
	release(o);
	memset(o, 0, sizeof(*o));
	o->convention = convention;
	o->common = o->found.lack = ~(report_shape)0;
	o->before = xcalloc(REPORT_ITEMS * r->n_amounts + 1, sizeof(*o->before));
}

struct report *import_model_new(const struct import *im, struct import_input *in)
{
	struct report *r = xcalloc(1, sizeof(*r));
	bool decimals = false;
	r->in = in;
	r->columns = im->columns.v;
	r->n_columns = im->columns.n;
	r->job = im->job;
	r->spill = -1;
	r->rows.max = r->block.max = IMPORT_ROW_MAX;
	r->readings = (1ULL << 2 * REPORT_CONVENTIONS) - (1ULL << 2 * BY_FIELDS);
	r->above.max = IMPORT_CHUNK;
	for (size_t i = 0; i < r->n_columns; i++)
		decimals |= has_decimals(&r->columns[i]);
	for (size_t i = 0; i < r->n_columns; i++) {
		const struct import_column *c = &r->columns[i];
		const uint64_t bit = i < IMPORT_KEY_COLUMNS ? 1ULL << i : 0;
		const int scale = c->type == IMPORT_DOUBLE ? REPORT_REAL_SCALE : c->shape.scale;
		if (c->type == IMPORT_STRING &&
		    (!r->strings || (i <= r->key_columns + 1 && c->untyped > c->typed)) && bit)
			r->key_columns = i + 1;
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
				.noise =
					scale > 4 && scale <= 2 * REPORT_REAL_SCALE &&
							c->shape.significant >= DBL_DIG - 1
						? import_power(MIN(c->digits - DBL_DIG, -4) + scale)
						: 0,
				.cent = scale > 2 ? import_power(scale - 2) : 0
			};
	}
	r->only_codes = !decimals;
	for (struct report_amount *a = r->amounts; a < r->amounts + r->n_amounts; a++) {
		const size_t last = r->amounts[r->n_amounts - 1].index,
			     text = r->strings ? (size_t)__builtin_ctzll(r->strings) : 0;
		a->code = a->column->named.identifier ||
		          (a->index < text && text < last && !a->column->named.amount);
		r->only_codes &= a->column->named.identifier;
	}
	for (unsigned i = 0; i < ARRAY_LEN(r->outlines); i++)
		import_outline_reset(r, &r->outlines[i], i);
	return r;
}

void import_model_free(struct report *r)
{
	for (size_t i = 0; i < ARRAY_LEN(r->outlines); i++)
		release(&r->outlines[i]);
	release(&r->tree);
	fd_closep(&r->spill);
	buf_free(&r->rows);
	buf_free(&r->block);
	vec_free(&r->ends);
	buf_free(&r->above);
	vec_free(&r->labelled);
	vec_free(&r->doubts);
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
	if (!r->n_amounts && !row->declared && !r->proven && r->quiet >= REPORT_EXAMINED)
		return;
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
		r->negative |= a->negative;
		if (r->readings && a->step != 1)
			a->step = import_common_divisor(a->step, row->values[i]);
	}
	r->near_end = r->in->size - r->in->offset < IMPORT_CHUNK / 4;
	row->examined = r->quiet++ < REPORT_EXAMINED || r->near_end || row->declared || r->proven ||
	                (r->n_amounts && (r->readings || r->outlines->common & ~row->shape));
	import_label_read(r, fields);
	if (row->examined)
		import_runs_add(r, fields, values);
	if (!r->n_amounts && !row->declared)
		return;
	r->outlines[BY_ONLY_LABEL].abandoned |= line > REPORT_EXAMINED;
	for (size_t i = 0; i < ARRAY_LEN(r->outlines); i++)
		if (!r->outlines[i].abandoned)
			import_outline_add(r, &r->outlines[i]);
	if (row->has_amounts && !r->first.line)
		r->first = *row;
	r->last_line = row->has_amounts ? line : r->last_line;
	if (r->readings && !r->err.code) {
		import_rank_read(r, fields);
		import_tree_keep(r);
	}
}
