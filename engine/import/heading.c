/* Gives each line of a report the values of its headings: in their own columns, or else in IMPORT_HEADING. */
#include "engine/import/import_priv.h"

static struct str text_at(const struct import_rows *r, size_t column)
{
	return r->cells[column].text.p ? import_trim(r->cells[column].text) : STR_LIT("");
}

static bool is_key(const struct import_rows *r, size_t column)
{
	return column < IMPORT_KEY_COLUMNS && r->in->keys >> column & 1;
}

/* A value replaces that of its column, and ends those to its right. A total ends the value that it names. */
static void keep_keys(struct import_rows *r, bool total)
{
	bool replaces = false;
	for (uint64_t left = r->in->keys; left; left &= left - 1) {
		const size_t i = (size_t)__builtin_ctzll(left);
		const struct str text = text_at(r, i);
		struct buf *key = &r->keys[i];
		replaces |= text.len &&
		            (!total || (key->len && memmem(text.p, text.len, key->p, key->len)));
		if (!replaces)
			continue;
		key->max = IMPORT_ROW_MAX;
		buf_reset(key);
		if (!total)
			(void)buf_add(key, text.p, text.len);
	}
}

/* Returns whether the heading has text outside the key columns. */
static bool open_title(struct import_rows *r, const struct import_heading *h)
{
	const size_t before = r->title.len;
	struct import_value v;
	r->title.max = IMPORT_ROW_MAX;
	for (size_t field = 0; field < r->layout.width; field++) {
		const struct str text = text_at(r, r->column_of[field]);
		if (!text.len || is_key(r, r->column_of[field]) || import_is_missing(text) ||
		    (h->is_line && import_parse(text, READ_NUMBER, &v)))
			continue;
		(void)buf_addf(&r->title, "%s%.*s",
		               r->title.len > before ? " "
		               : before              ? " > "
		                                     : "",
		               STR_ARG(text));
	}
	vec_push(&r->titles, (struct import_title){ h->end, before });
	return r->title.len > before;
}

bool import_heading_apply(struct import_rows *r, bool total)
{
	struct import_input *in = r->in;
	const int64_t line = r->place.number;
	while (r->next_heading < in->headings.n && in->headings.v[r->next_heading].line < line)
		r->next_heading++;
	const bool heading =
		r->next_heading < in->headings.n && in->headings.v[r->next_heading].line == line;
	for (size_t i = 0; i < r->titles.n; i++) {
		const struct import_title *t = &r->titles.v[i];
		if (t->end ? t->end < line : heading) {
			r->title.len = t->offset;
			r->titles.n = i;
		}
	}
	keep_keys(r, total && !in->totals_lead);
	if (heading) {
		const struct import_heading *h = &in->headings.v[r->next_heading];
		if ((!open_title(r, h) || r->title_cell) && !h->is_line && !total) {
			in->skipped_headings++;
			return false;
		}
	}
	for (uint64_t left = in->keys; left; left &= left - 1) {
		const size_t i = (size_t)__builtin_ctzll(left);
		if (r->keys[i].len)
			r->cells[i].text = buf_str(&r->keys[i]);
		r->bytes += r->keys[i].len;
	}
	if (r->title_cell)
		r->title_cell->text = r->title.len ? buf_str(&r->title) : (struct str){ 0 };
	r->bytes += r->title.len;
	return true;
}
