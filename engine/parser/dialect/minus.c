#include "engine/parser/dialect/minus.h"

#include <ctype.h>

static unsigned char char_at(struct str sql, size_t at)
{
	return at < sql.len ? (unsigned char)sql.p[at] : 0;
}

/* 5, .5 or 5e3, but not 1st. */
static bool is_number(struct str sql, size_t at)
{
	at += char_at(sql, at) == '.';
	if (!isdigit(char_at(sql, at)))
		return false;
	while (isdigit(char_at(sql, at)))
		at++;
	return !isalpha(char_at(sql, at)) ||
	       (tolower(char_at(sql, at)) == 'e' && !isalpha(char_at(sql, at + 1)));
}

bool sql_minus_follows(struct str sql, const struct sql_token *t)
{
	size_t end = t->at + t->text.len, at = end;
	while (char_at(sql, at) == ' ' || char_at(sql, at) == '\t')
		at++;
	if (char_at(sql, at) != '-' || char_at(sql, at + 1) != '-' || str_eqs(t->text, ",") ||
	    str_eqs(t->text, ";"))
		return false;
	unsigned char next = char_at(sql, at + 2);
	bool touches_name = at == end && (t->kind == SQL_TOK_WORD || t->kind == SQL_TOK_QUOTED);
	return is_number(sql, at + 2) || (touches_name && next > ' ' && next != '-');
}

int sql_check_minus(struct str sql, const struct sql_token *t, struct err *err)
{
	if (!sql_minus_follows(sql, t))
		return 0;
	return sql_syntax_error(sql, t->at, err,
	                        "-- is ambiguous in a statement that changes data; put a space "
	                        "between the minus signs to subtract, or after them for a comment");
}
