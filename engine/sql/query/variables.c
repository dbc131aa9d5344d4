#include "engine/sql/query/variables.h"

#include <strings.h>

#include "engine/parser/dialect/lex.h"
#include "engine/sql/session/run.h"

const char *sql_var_scoped(const char *name, enum sql_scope *scope)
{
	static const struct {
		const char *word;
		enum sql_scope scope;
	} scopes[] = { { "global.", SQL_SCOPE_GLOBAL },
		       { "session.", SQL_SCOPE_SESSION },
		       { "local.", SQL_SCOPE_SESSION } };
	for (size_t i = 0; i < ARRAY_LEN(scopes); i++) {
		size_t n = strlen(scopes[i].word);
		if (strncasecmp(name, scopes[i].word, n) == 0) {
			*scope = scopes[i].scope;
			return name + n;
		}
	}
	return name;
}

void sql_put_text(struct buf *out, struct str text)
{
	(void)buf_addc(out, '\'');
	for (size_t i = 0; i < text.len; i++) {
		if (text.p[i] == '\'' || text.p[i] == '\\')
			(void)buf_addc(out, '\\');
		(void)(text.p[i] ? buf_addc(out, text.p[i]) : buf_adds(out, "\\0"));
	}
	(void)buf_addc(out, '\'');
}

static int put_one(struct sql_session *s, const struct sql_token *t, struct buf *out,
                   struct err *err)
{
	autofree char *name = sql_token_value(t), *value = NULL;
	if (t->kind == SQL_TOK_USERVAR) {
		const char *literal = map_get(s->user_variables, name);
		return buf_adds(out, literal ? literal : "NULL");
	}
	enum sql_scope scope = SQL_SCOPE_SESSION;
	enum sql_var_type type;
	const char *unscoped = sql_var_scoped(name, &scope);
	int rc = sql_var_get(s, unscoped, scope, &value, &type, err);
	if (rc < 0)
		return rc;
	if (type == SQL_VAR_STRING)
		sql_put_text(out, str_of(value));
	else
		(void)buf_adds(out, type == SQL_VAR_INT          ? value
		                    : strcmp(value, "true") == 0 ? "1"
		                                                 : "0");
	return 0;
}

int sql_variable_literal(void *session, const struct sql_token *name, char **ret, struct err *err)
{
	_cleanup_buf_ struct buf out = BUF_INIT(SQL_TEXT_MAX);
	int rc = put_one(session, name, &out, err);
	if (rc == 0)
		*ret = buf_take(&out);
	return rc;
}

int sql_variables_limit(struct sql_session *s, struct str sql, struct buf *out)
{
	struct sql_lexer lx;
	struct sql_token t;
	size_t end = 0;
	if (!map_get(s->variables, "sql_select_limit"))
		return 0;
	sql_lex_init(&lx, sql);
	while (sql_lex_next(&lx, &t, NULL) == 0 && t.kind != SQL_TOK_END) {
		if (lx.depth == 0 && t.kind == SQL_TOK_WORD && str_caseeqs(t.text, "LIMIT"))
			return 0;
		end = t.at + t.text.len;
	}
	(void)buf_add(out, sql.p, end);
	(void)buf_addf(out, " LIMIT %lld",
	               (long long)sql_session_int(s, "sql_select_limit", INT64_MAX));
	return !out->overflow;
}
