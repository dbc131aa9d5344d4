#include "engine/parser/query/parse.h"

#include "lib/base/mem.h"
#include "lib/data/json.h"

static int respell(struct str sql, bool shown, struct buf *out, struct err *err)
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
		bool requote = shown ? string || t.kind == SQL_TOK_QUOTED
		                     : *t.text.p == '"' && !memchr(t.text.p, '\\', t.text.len) &&
		                               !memchr(t.text.p, '\0', t.text.len);
		autofree char *value = requote ? sql_token_value(&t) : NULL;
		if (value)
			buf_add_quoted(out, value, string ? '\'' : '"');
		else
			(void)buf_add(out, t.text.p, t.text.len);
	}
	return rc == 0 && out->overflow ? sql_syntax_error(sql, 0, err, "the statement is too long")
	                                : rc;
}

int qp_canonical(struct str sql, struct buf *out, struct err *err)
{
	return respell(sql, false, out, err);
}

char *qp_column_name(struct str expression)
{
	struct buf name = BUF_INIT(SQL_TEXT_MAX);
	(void)respell(expression, true, &name, NULL);
	/* Clients decode names as UTF-8, which a binary literal need not be. */
	_cleanup_json_ json_t *valid = json_string(buf_cstr(&name));
	for (size_t i = 0; !valid && i < name.len; i++)
		if (name.p[i] & 0x80)
			name.p[i] = '?';
	return buf_take(&name);
}
