/* Decides which rows are headings, and which columns have values that apply to the rows below. */
#include "engine/import/report.h"

static bool continues_balance(const struct report *r, const struct report_row *row,
                              const struct report_row *above)
{
	for (size_t i = 0; i < r->n_amounts; i++)
		for (size_t k = 0; k < i; k++)
			if (row->values[k] && row->values[i] &&
			    report_abs(row->values[i] - above->values[i]) ==
			            report_abs(row->values[k]))
				return true;
	return false;
}

void import_survey_fields(struct report *r)
{
	struct report_fields *f = &r->fields;
	for (size_t i = 0; i < r->n_rows; i++) {
		const struct report_row *row = r->rows[i], *above = r->rows[i - (i > 0)];
		f->first = f->seen ? f->first : row->shape;
		const report_shape key = f->first & -f->first, shape = row->shape;
		f->grouped |= row->grouped && row->kind == ROW_LINE ? shape : 0;
		if (row->line <= f->seen)
			continue;
		f->seen = row->line;
		if (row->kind != ROW_TOTAL && shape & key) {
			const bool numbered =
				!(key & r->strings) || shape >> IMPORT_KEY_COLUMNS & key;
			f->varies |=
				f->keyed && (numbered || strcmp(r->rows[0]->name, row->name) != 0);
			f->keyed |= shape;
		} else if (row->kind == ROW_LINE) {
			f->others |= shape;
			f->opens |= above->kind == ROW_LINE && above->shape & key &&
			            continues_balance(r, row, above);
		}
		if (row->kind == ROW_HEADING && report_texts(r, shape) > 1 &&
		    !(r->usual & ~shape & r->texts))
			f->last_record = row->line;
		const bool titles =
			!f->in_group && report_texts(r, shape) == 1 && report_texts(r, f->any) > 2;
		if (row->kind == ROW_LINE) {
			f->lines++;
			f->undated += !(shape & 1);
			f->again |= f->any & shape;
			f->any |= shape;
			f->unkeyed |= f->in_group ? 0 : ~shape;
			f->inner |= f->in_group ? shape : 0;
		}
		f->in_group = row->kind == ROW_HEADING || (row->kind == ROW_LINE && !titles);
	}
}

/* The columns to the left of all lines. */
static uint64_t outer_columns(const struct report *r, report_shape lines)
{
	const uint64_t filled = (uint64_t)lines;
	return filled ? ((filled & -filled) - 1) & r->described : 0;
}

/* It has a date and a number where the lines have theirs, as a void cheque does. */
static bool is_document(const struct report *r, report_shape shape)
{
	const uint64_t shared = (uint64_t)(shape & r->fields.inner);
	return shared & r->texts & ~r->strings && shared & ~r->texts;
}

/* A status or a project of one line does not apply to the next, so the outline must prove it: the rows with such a value are no lines, or
 * they begin the groups that the totals add up. */
static uint64_t key_columns(const struct report *r, bool titled)
{
	const struct report_fields *f = &r->fields;
	const uint64_t dates = r->texts & ~r->strings, shared = (uint64_t)(f->first & f->inner);
	uint64_t outer = outer_columns(r, f->inner);
	if (r->in->totals_lead)
		return outer_columns(r, f->grouped);
	if (f->opens && f->varies && f->others & dates & ~f->keyed)
		return outer_columns(r, f->others);
	if (!(outer & f->first))
		return 0;
	outer &= (uint64_t)(~f->any | f->named | (outer & ~f->unkeyed ? f->again : 0));
	if (!titled || !shared || outer & f->named)
		return titled || r->in->totals.n > 1 ? outer : 0;
	const bool record = (shared & dates || shared & (shared - 1)) && !(r->usual & ~f->first);
	return f->varies && !is_document(r, f->first) && !(record && r->in->totals.n < 2) ? outer
	                                                                                  : 0;
}

void import_list_headings(const struct report *r)
{
	const struct report_fields *f = &r->fields;
	struct import_input *in = r->in;
	const bool unproven = in->json || r->only_text;
	const size_t candidates = unproven ? 0 : in->headings.n;
	import_sort_lines(&in->headings);
	const bool titled = candidates && in->headings.v->line < r->first_line;
	/* The first row has a name in a column of dates or account numbers. */
	const bool interrupts =
		titled && !(f->first & (f->first - 1)) && r->usual & f->first << IMPORT_KEY_COLUMNS;
	const uint64_t outer = unproven ? 0 : key_columns(r, titled);
	uint64_t filled = 0;
	in->headings.n = 0;
	for (size_t i = 0; i < candidates; i++) {
		struct import_heading h = in->headings.v[i];
		const bool sparse = r->usual & ~h.shape & r->texts, leads = h.is_line && !h.named;
		const bool keyed = !leads && h.shape & outer && (sparse || !(f->any & outer));
		const bool closed =
			leads ? r->titled && h.shape & r->strings & ~outer &&
					(h.line > r->first_line || h.end < r->last_line)
			      : h.named || (h.end && in->totals.n > 1 && !is_document(r, h.shape) &&
		                            (report_texts(r, h.shape) == 1 ? sparse || titled
		                                                           : sparse && titled));
		if (leads != in->totals_lead ||
		    (!closed &&
		     (h.line > r->last_line || !(keyed || (interrupts && h.shape == f->first)))))
			continue;
		h.end = h.named || (closed && !keyed) ? h.end : 0;
		in->headings.v[in->headings.n++] = h;
		filled |= h.is_line ? 0 : (uint64_t)h.shape;
	}
	in->keys = outer ? outer | (filled & ~(uint64_t)f->any) : 0;
	in->has_titles = in->totals_lead ? in->headings.n : filled & ~in->keys;
}
