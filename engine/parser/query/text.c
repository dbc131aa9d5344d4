#include "engine/parser/query/parse.h"

#include "lib/base/mem.h"

int qp_canonical(struct str sql, struct buf *out, struct err *err)
{
	struct sql_lexer lx;
	struct sql_token t;
	int rc;
	sql_lex_init(&lx, sql);
	for (size_t end = 0; (rc = sql_lex_next(&lx, &t, err)) == 0 && t.kind != SQL_TOK_END;
	     end = lx.at) {
		bool string = t.kind == SQL_TOK_STRING;
		if (end && (t.at > end || (string && strchr("'\"", sql.p[end - 1]))))
			(void)buf_addc(out, ' ');
		bool requote = *t.text.p == '"' && !memchr(t.text.p, '\\', t.text.len) &&
		               !memchr(t.text.p, '\0', t.text.len);
		autofree char *value = requote ? sql_token_value(&t) : NULL;
		if (value)
			buf_add_quoted(out, value, '\'');
		else
			(void)buf_add(out, t.text.p, t.text.len);
	}
	return rc == 0 && out->overflow ? sql_syntax_error(sql, 0, err, "the statement is too long")
	                                : rc;
}
