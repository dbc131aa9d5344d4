/* The texts of a report's rows: their names, labels and levels. */
#include <ctype.h>

#include "engine/import/report.h"

static struct str unquoted(struct str field)
{
	return *field.p == '"' ? (struct str){ field.p + 1, field.len - 2 } : field;
}

static bool repeats_any(struct str text, struct str others)
{
	bool same = !text.len || *text.p == '*'; /* SAP's mark of a total */
	for (struct str other; !same && others.len && str_split(&others, IMPORT_SEPARATOR, &other);)
		same = other.len > 1 ? memmem(text.p, text.len, other.p, other.len) != NULL
		                     : str_eq(text, other);
	return same;
}

static void read_depths(const struct report *r, struct report_row *row, const struct str *fields)
{
	row->depth[BY_LABEL] = !row->declared && row->label.word < WORD_TOTAL;
	row->depth[BY_LEFT] = (uint8_t)__builtin_ffsll((int64_t)row->shape);
	for (size_t i = 0, digits = 0; i < r->key_columns; i++) {
		const struct str field = unquoted(fields[i]), text = import_trim(field);
		if (report_is_null(fields[i]) || !text.len || r->columns[i].type == IMPORT_DATE)
			continue;
		row->depth[BY_RIGHT] = (uint8_t)(i + 1);
		size_t indent = (size_t)(text.p - field.p);
		while (indent < field.len && strchr(" -.>", field.p[indent]))
			indent++;
		row->depth[BY_INDENT] += (uint8_t)indent;
		if (text.len == 1 && isdigit((uint8_t)*text.p) && !row->depth[BY_LEVEL])
			row->depth[BY_LEVEL] = (uint8_t)*text.p;
		for (size_t k = 0; k < text.len && (k < 2 || (uint8_t)text.p[k] < 'A'); k++)
			if (isdigit((uint8_t)text.p[k]) && digits + 1 < REPORT_CODE)
				row->code[digits++] = text.p[k];
	}
}

void import_label_read(struct report *r, struct report_row *row, const struct str *fields)
{
	const size_t above = r->above.len;
	bool described = false, document = false;
	for (uint64_t left = r->texts & (uint64_t)row->shape; left; left &= left - 1) {
		const size_t column = (size_t)__builtin_ctzll(left);
		const struct str text = str_trim(unquoted(fields[column]));
		const bool own = above && !repeats_any(text, (struct str){ r->above.p, above });
		const bool first = !described; /* later texts are memos */
		described |= own && !(r->strings >> column & 1 && isdigit((uint8_t)*text.p));
		row->own += own;
		r->dates |= (uint64_t)own << column & ~r->strings;
		if (text.len && buf_add(&r->above, text.p, MIN(text.len, REPORT_NAME)) == 0)
			(void)buf_addc(&r->above, IMPORT_SEPARATOR);
		if (!(r->strings >> column & 1))
			continue;
		const struct import_label label = import_label_classify(text, column);
		row->turns |= own && label.posting && column;
		document |=
			label.document || (r->columns[column].named.document && (own || !above));
		const bool names = !*row->name || isdigit((uint8_t)*row->name);
		if (names)
			import_name_lower(text, row->name, sizeof(row->name));
		if (label.word > row->label.word || (names && !row->label.word))
			import_name_lower(text, row->caption, sizeof(row->caption));
		if (label.word > row->label.word)
			row->label = label;
		row->label.balance = names ? label.balance : row->label.balance;
		row->label.part |= first && label.part;
		row->label.opening |= label.opening;
		row->label.statistic |= names && label.statistic;
		row->label.extreme |= names && label.extreme;
		row->label.sum |= label.sum;
	}
	row->label.document = document;
	buf_consume(&r->above, above);
	read_depths(r, row, fields);
	r->labelled |= !row->depth[BY_LABEL];
}

bool import_label_names(const struct report_row *row, const char *name)
{
	const char *text = row->caption;
	const size_t n = strlen(name);
	for (const char *at = text; n && (at = strstr(at, name)); at++)
		if ((at == text ? at[n] : !isalnum((uint8_t)at[-1])) &&
		    (n == REPORT_NAME - 1 || !isalnum((uint8_t)at[n])))
			return true;
	return false;
}

bool import_names_heading(const struct report_outline *o, size_t next)
{
	return next && !o->upward && o->items[next - 1].kind == ROW_HEADING &&
	       import_label_names(o->row, o->items[next - 1].name);
}

bool import_outranks(enum report_mark mark, const struct report_row *a, const struct report_row *b)
{
	if (mark != BY_PREFIX && mark != BY_ZEROS)
		return a->depth[mark] < b->depth[mark];
	size_t i = 0;
	while (a->code[i] && (a->code[i] == b->code[i] || (mark == BY_ZEROS && a->code[i] == '0')))
		i++;
	return i > (mark == BY_ZEROS) && !a->code[i] && strcmp(a->code, b->code) < 0;
}
