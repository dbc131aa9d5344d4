#include "engine/sql/query/variables.h"

#include <strings.h>

#include "engine/parser/ast/ast.h"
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
	else if (type == SQL_VAR_INT)
		(void)buf_adds(out, value);
	else if (strcmp(value, "undecided") == 0)
		(void)buf_adds(out, "NULL");
	else
		(void)buf_adds(out, strcmp(value, "true") == 0 ? "1" : "0");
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

void sql_variables_limit(struct sql_session *s, json_t *query)
{
	const int64_t rows = sql_session_int(s, "sql_select_limit", INT64_MAX);
	json_t *modifiers = json_object_get(query, "modifiers");
	json_t *last = json_array_get(modifiers, json_array_size(modifiers) - 1);
	if (rows == INT64_MAX || json_is_object(json_object_get(last, "limit")))
		return;
	if (json_object_get(last, "offset"))
		json_object_set_new(last, "limit", ast_new_int(rows));
	else
		json_array_append_new(modifiers, ast_new_limit(ast_new_int(rows), NULL));
}
