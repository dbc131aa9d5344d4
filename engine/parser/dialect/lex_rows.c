/* Each function returns where its part ends, or NULL if the text has anything that needs the lexer. */
#include "engine/parser/dialect/lex_rows.h"

#include <string.h>

static const char *after_digits(const char *p, const char *end)
{
	const char *from = p;
	while (p < end && *p >= '0' && *p <= '9')
		p++;
	return p > from && p < end ? p : NULL;
}

static const char *after_number(const char *p, const char *end)
{
	p = after_digits(p + (*p == '-'), end);
	if (p && *p == '.')
		p = after_digits(p + 1, end);
	if (p && *p == 'e' && p + 1 < end)
		p = after_digits(p + 1 + (p[1] == '-' || p[1] == '+'), end);
	return p;
}

static const char *after_string(const char *p, const char *end)
{
	for (p++; p < end && *p != '\''; p++)
		p += *p == '\\' && p + 1 < end;
	return p < end ? p + 1 : NULL;
}

static const char *after_value(const char *p, const char *end)
{
	if (*p == '\'')
		return after_string(p, end);
	if (*p == 'N')
		return str_starts((struct str){ p, (size_t)(end - p) }, "NULL") ? p + strlen("NULL")
		                                                                : NULL;
	return after_number(p, end);
}

static const char *after_blanks(const char *p, const char *end)
{
	while (p < end && (*p == ' ' || *p == '\n' || *p == '\r' || *p == '\t'))
		p++;
	return p < end ? p : NULL;
}

/* The row includes the comma that follows it. Its tokens are added to *tokens. */
static const char *after_row(const char *p, const char *end, size_t *tokens)
{
	p = after_blanks(p, end);
	if (!p || *p != '(')
		return NULL;
	for (size_t values = 1; values < SQL_ITEMS_MAX; values++) {
		p = after_blanks(p + 1, end);
		*tokens += p && *p == '-' ? strlen("(-1") : strlen("(1");
		p = p ? after_value(p, end) : NULL;
		p = p ? after_blanks(p, end) : NULL;
		if (!p || p + 1 >= end)
			return NULL;
		if (*p != ',')
			return *p == ')' && p[1] == ',' ? p + 2 : NULL;
	}
	return NULL;
}

void sql_lex_skip_rows(struct sql_lexer *lx, const struct sql_token *last)
{
	if (lx->depth || last->kind != SQL_TOK_OP || *last->text.p != ',')
		return;
	const char *end = lx->sql.p + lx->sql.len;
	for (;;) {
		size_t tokens = lx->tokens + strlen("),");
		const char *next = after_row(lx->sql.p + lx->at, end, &tokens);
		if (!next || tokens > SQL_TOKENS_MAX)
			return;
		lx->at = (size_t)(next - lx->sql.p);
		lx->tokens = tokens;
	}
}
