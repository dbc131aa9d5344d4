#include "engine/server/mysql/http_state.h"

#include "engine/catalog/state/external.h"
#include "engine/parser/dialect/lex.h"
#include "engine/sql/session/run.h"
#include "engine/sql/session/session_priv.h"
#include "lib/data/json.h"

enum { USER_VARIABLES_BYTES = 32 * 1024 };

static bool is_literal_token(const struct sql_token *t)
{
	static const char *const others[] = { "null", "true", "false", "_binary", "-", ",",
		                              "[",    "]",    "{",     "}",       ":" };
	for (size_t i = 0; i < ARRAY_LEN(others); i++)
		if (str_caseeqs(t->text, others[i]))
			return true;
	return t->kind == SQL_TOK_STRING || t->kind == SQL_TOK_NUMBER;
}

/* A variable's text becomes part of statements, but not of their audit records, so it must not read anything. */
static bool is_literal(struct str text)
{
	struct sql_lexer lexer;
	struct sql_token t;
	sql_lex_init(&lexer, text);
	while (sql_lex_next(&lexer, &t, &(struct err)ERR_INIT) >= 0) {
		if (t.kind == SQL_TOK_END)
			return text.len > 0;
		if (!is_literal_token(&t))
			return false;
	}
	return false;
}

static json_t *database_of(const struct sql_session *s)
{
	const char *name = meta_db_name(s->db);
	struct str catalog = meta_catalog_name(s->db);
	autofree char *db = !meta_is_external(s->db) ? xstrdup(name)
	                    : *name                  ? xasprintf("%.*s.%s", STR_ARG(catalog), name)
	                                             : xasprintf("catalog %.*s", STR_ARG(catalog));
	return data_json_string(db, "");
}

static json_t *user_variables_of(const struct sql_session *s, json_t *discarded)
{
	json_t *kept = json_object();
	const char *name;
	void *literal;
	for (size_t at = 0, bytes = 0; map_next(s->user_variables, &at, &name, &literal);) {
		const size_t size = strlen(name) + strlen(literal);
		if (bytes + size <= USER_VARIABLES_BYTES && is_literal(str_of(literal)) &&
		    json_object_set_new(kept, name, json_string(literal)) == 0)
			bytes += size;
		else
			json_array_append_new(discarded, json_sprintf("@%s", name));
	}
	return kept;
}

json_t *wire_http_state(const struct sql_session *s)
{
	json_t *variables = json_object(), *discarded = json_array();
	const char *name;
	void *value;
	for (size_t at = 0; map_next(s->variables, &at, &name, &value);)
		json_object_set_new(variables, name, data_json_string(value, "?"));
	if (*s->temporary)
		json_array_append_new(discarded, json_string("temporary tables"));
	if (map_count(s->prepared))
		json_array_append_new(discarded, json_string("prepared statements"));
	if (*s->impersonator)
		json_array_append_new(discarded, json_string("EXECUTE AS"));
	if (s->roles)
		json_array_append_new(discarded, json_string("SET ROLE"));
	if (s->next_access)
		json_array_append_new(discarded, json_string("SET TRANSACTION"));
	json_t *user_variables = user_variables_of(s, discarded);
	/* A JSON number would lose digits in JavaScript. */
	json_t *insert_id =
		s->last_insert_id ? json_sprintf("%lld", (long long)s->last_insert_id) : NULL;
	return json_pack("{s:o, s:o, s:o, s:o*, s:o}", "database", database_of(s), "variables",
	                 variables, "userVariables", user_variables, "lastInsertId", insert_id,
	                 "discarded", discarded);
}

int wire_http_restore(struct sql_session *s, const json_t *request, struct err *err)
{
	json_t *variables = json_object_get(request, "sessionVariables"),
	       *user_variables = json_object_get(request, "userVariables"), *value;
	const char *name;
	const struct str insert_id = str_of(data_text(request, "lastInsertId"));
	if (insert_id.len && str_to_i64(insert_id, &s->last_insert_id) < 0)
		return err_set(err, SQL_ERR(1231),
		               "\"lastInsertId\" must be a string that holds an integer");
	json_object_foreach(variables, name, value)
	{
		autofree char *text = json_is_string(value) ? xstrdup(json_string_value(value))
		                                            : json_dumps(value, JSON_ENCODE_ANY);
		if (sql_var_set(s, name, SQL_SCOPE_SESSION, text, err) < 0)
			return err->code;
	}
	json_object_foreach(user_variables, name, value)
	{
		if (!is_literal(data_str(value)))
			return err_set(err, SQL_ERR(1231),
			               "Cannot set @%.64s: a value of \"userVariables\" must be a "
			               "string that holds an SQL literal",
			               name);
		map_put(s->user_variables, name, str_dup(data_str(value)));
	}
	return 0;
}
