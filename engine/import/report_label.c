/* The texts of a report's rows: their names, labels and levels. */
#include <ctype.h>
#include <sys/param.h>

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

void import_label_read(struct report *r, const struct str *fields)
{
	struct report_row *row = &r->row;
	const size_t above = r->above.len;
	row->label = (struct import_label){ 0 };
	row->turns = row->document = false;
	row->own = 0;
	bool described = false;
	*row->name = *row->caption = 0;
	for (uint64_t left = r->texts & (uint64_t)row->shape; left && row->examined;
	     left &= left - 1) {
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
		row->document |=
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
	buf_consume(&r->above, above);
}

bool import_label_names(const struct report *r, const char *name)
{
	const char *text = r->row.caption;
	const size_t n = strlen(name);
	for (const char *at = text; n && (at = strstr(at, name)); at++)
		if ((at == text ? at[n] : !isalnum((uint8_t)at[-1])) &&
		    (n == REPORT_NAME - 1 || !isalnum((uint8_t)at[n])))
			return true;
	return false;
}

static uint8_t depth_by_fields(struct report *r)
{
	const report_shape fields =
		r->row.shape & ((report_shape)r->texts << IMPORT_KEY_COLUMNS | r->texts);
	const uint64_t upper = (uint64_t)r->levels[r->depth], lower = (uint64_t)fields;
	const bool deeper = upper == lower ? r->levels[r->depth] < fields
	                                   : !(upper & ~lower) || (!(upper & (upper - 1)) &&
	                                                           upper < (lower & -lower));
	uint8_t depth = 0;
	r->depth += r->row.has_amounts && r->amount_rows == r->depth + 1 &&
	            r->depth < REPORT_LEVELS && deeper;
	if (r->row.has_amounts && r->amount_rows++ == r->depth)
		r->levels[r->depth] = fields;
	while (depth < r->depth && r->levels[depth] != fields)
		depth++;
	return depth;
}

void import_rank_read(struct report *r, const struct str *fields)
{
	struct report_rank *rank = &r->row.rank;
	const uint64_t filled = (uint64_t)r->row.shape;
	*rank = (struct report_rank){ 0 };
	rank->depth[BY_FIELDS] = depth_by_fields(r);
	rank->depth[BY_WORD] = !r->row.declared && r->row.label.word < WORD_TOTAL;
	rank->depth[BY_LEFT] = (uint8_t)__builtin_ffsll((int64_t)filled);
	for (size_t i = 0, digits = 0; i < r->key_columns; i++) {
		const struct str field = unquoted(fields[i]), text = import_trim(field);
		if (report_is_null(fields[i]) || !text.len || r->columns[i].type == IMPORT_DATE)
			continue;
		rank->depth[BY_RIGHT] = (uint8_t)(i + 1);
		size_t indent = (size_t)(text.p - field.p);
		while (indent < field.len && strchr(" -.>", field.p[indent]))
			indent++;
		rank->depth[BY_INDENT] += (uint8_t)indent;
		if (text.len == 1 && isdigit((uint8_t)*text.p) && !rank->depth[BY_LEVEL])
			rank->depth[BY_LEVEL] = (uint8_t)*text.p;
		for (size_t k = 0; k < text.len && digits + 1 < REPORT_CODE &&
		                   (k < 2 || (uint8_t)text.p[k] < 'A');
		     k++)
			if (isdigit((uint8_t)text.p[k]))
				rank->code[digits++] = text.p[k];
	}
}

bool import_outranks(unsigned convention, const struct report_rank *a, const struct report_rank *b)
{
	if (convention != BY_PREFIX && convention != BY_ZEROS)
		return a->depth[convention] < b->depth[convention];
	size_t i = 0;
	while (a->code[i] &&
	       (a->code[i] == b->code[i] || (convention == BY_ZEROS && a->code[i] == '0')))
		i++;
	return i && !a->code[i] && strcmp(a->code, b->code) < 0;
}
