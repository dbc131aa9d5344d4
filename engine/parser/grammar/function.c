#include "engine/parser/grammar/function.h"

#include "engine/parser/grammar/create_table.h"
#include "lib/data/json.h"

enum { PARAMETERS_MAX = 64, BODY_MAX = 64 * 1024 };

void sql_parse_parameters(struct sql_parser *p, bool named, json_t *list)
{
	if (sql_expect(p, "(") < 0 || sql_accept(p, ")"))
		return;
	do {
		autofree char *name = NULL;
		struct sql_type_name type;
		if (named && sql_expect_name(p, "a parameter", &name) == 0 &&
		    (sql_at(p, ",") || sql_at(p, ")")))
			(void)sql_not_built(
				p, "A Java or Python function, or a parameter without a name,");
		if (p->rc < 0 || sql_parse_type(p, &type) < 0)
			return;
		DATA_EACH(other, list)
			if (named && str_caseeqs(str_of(name), data_text(other, "name")))
				(void)sql_unexpected(p, "parameters with different names");
		if (json_array_append_new(list, json_pack("{s:s, s:s, s:s}", "name", str_of(name).p,
		                                          "type", type.type, "declared",
		                                          type.declared)) < 0)
			(void)sql_unexpected(p, "names in UTF-8");
	} while (json_array_size(list) < PARAMETERS_MAX && sql_accept(p, ","));
	(void)sql_expect(p, ")");
}

void sql_set_body(struct sql_parser *p, struct str body, json_t *object)
{
	if (body.len > BODY_MAX || memchr(body.p, 0, body.len) ||
	    json_object_set_new(object, "body", json_stringn(body.p, body.len)) < 0)
		(void)sql_unexpected(p, "an expression in UTF-8 of at most 64 KiB");
}

bool sql_parse_function(struct sql_parser *p, struct sql_statement *st)
{
	struct sql_parser at = *p;
	bool creates = sql_accept(&at, "CREATE");
	if (!creates && !sql_accept(&at, "DROP"))
		return false;
	bool replaces = creates && sql_accept(&at, "OR REPLACE"),
	     global = sql_accept(&at, "GLOBAL");
	if (!sql_accept(&at, "FUNCTION"))
		return false;
	*p = at;
	st->kind = SQL_STATEMENT_FUNCTION;
	st->replace = replaces ? SQL_REPLACE_MAY : SQL_REPLACE_NEVER;
	st->if_exists = !replaces && sql_accept(p, creates ? "IF NOT EXISTS" : "IF EXISTS");
	st->payload = json_pack("{s:b, s:[]}", "global", global, "parameters");
	(void)(global ? sql_expect_name(p, "a function", &st->name)
	              : sql_expect_qualified(p, "a function", &st->db, &st->name));
	sql_parse_parameters(p, creates, json_object_get(st->payload, "parameters"));
	struct str body = { 0 };
	if (creates && sql_expect(p, "RETURNS") == 0 &&
	    sql_expect_expression(p, ";|PROPERTIES (", &body) == 0)
		sql_set_body(p, body, st->payload);
	(void)sql_expect_end(p);
	return true;
}
