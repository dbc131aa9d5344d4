#include "engine/parser/grammar/policy.h"

#include "engine/catalog/state/access/policy.h"
#include "engine/parser/grammar/function.h"
#include "lib/data/json.h"

static void set_text(struct sql_parser *p, json_t *object, const char *key, const char *text)
{
	if (text && json_object_set_new(object, key, json_string(text)) < 0)
		(void)sql_unexpected(p, "text in UTF-8");
}

/* == CREATE, ALTER and DROP ================================================================================== */
static void parse_signature(struct sql_parser *p, json_t *is)
{
	struct sql_type_name type;
	json_object_update_new(is, json_pack("{s:[], s:s}", "parameters", "comment", ""));
	(void)sql_expect(p, "AS");
	sql_parse_parameters(p, true, json_object_get(is, "parameters"));
	if (sql_expect(p, "RETURNS") == 0 && sql_parse_type(p, &type) == 0)
		json_object_set_new(
			is, "returns",
			json_pack("{s:s, s:s}", "type", type.type, "declared", type.declared));
}

/* COMMENT is not reserved, so it ends the body only before a string. */
static void parse_body(struct sql_parser *p, json_t *is)
{
	autofree char *comment = NULL;
	struct str part;
	(void)sql_expect(p, "->");
	const size_t from = p->t.at;
	while (p->rc == 0 && p->t.kind != SQL_TOK_END && !sql_at(p, ";")) {
		const struct sql_parser next = sql_ahead(p);
		if (!sql_at(p, "COMMENT"))
			(void)sql_expect_expression(p, ";|COMMENT", &part);
		else if (next.t.kind == SQL_TOK_STRING)
			break;
		else
			sql_advance(p);
	}
	if (p->rc < 0 || p->last_end <= from) {
		(void)sql_unexpected(p, "an expression");
		return;
	}
	sql_set_body(p, (struct str){ p->sql.p + from, p->last_end - from }, is);
	if (sql_accept(p, "COMMENT") && sql_expect_string(p, "a comment", &comment) == 0)
		set_text(p, is, "comment", comment);
}

static bool parse_definition(struct sql_parser *p, struct sql_statement *st)
{
	struct sql_parser at = *p;
	const bool creates = sql_at(p, "CREATE"), alters = sql_at(p, "ALTER");
	if (!creates && !alters && !sql_at(p, "DROP"))
		return false;
	sql_advance(&at);
	const bool replaces = creates && sql_accept(&at, "OR REPLACE"),
		   masks = sql_accept(&at, "MASKING POLICY");
	if (!masks && !sql_accept(&at, "ROW ACCESS POLICY"))
		return false;
	*p = at;
	st->kind = SQL_STATEMENT_POLICY;
	st->replace = !creates ? SQL_REPLACE_MUST : replaces ? SQL_REPLACE_MAY : SQL_REPLACE_NEVER;
	st->if_exists = sql_accept(p, creates ? "IF NOT EXISTS" : "IF EXISTS");
	json_t *is = creates || alters ? json_object() : NULL;
	st->payload = json_pack("{s:s, s:o*}", "kind",
	                        masks ? META_MASKING_POLICY : META_ROW_POLICY, "is", is);
	(void)sql_expect_qualified(p, "a policy", &st->db, &st->name);
	if (creates)
		parse_signature(p, is);
	if (alters)
		(void)sql_expect(p, "SET BODY");
	if (is)
		parse_body(p, is);
	(void)sql_expect_end(p);
	return true;
}

/* == attachments ============================================================================================= */
static json_t *add_step(struct sql_parser *p, const char *action, const char *column,
                        json_t **steps)
{
	json_t *a = json_pack("{s:s}", "kind", column ? META_MASKING_POLICY : META_ROW_POLICY);
	set_text(p, a, "column", column);
	*steps = *steps ? *steps : json_array();
	json_array_append_new(*steps, json_pack("{s:o}", action, a));
	return a;
}

static void parse_reference(struct sql_parser *p, json_t *a)
{
	autofree char *db = NULL, *name = NULL;
	(void)sql_expect_qualified(p, "a policy", &db, &name);
	set_text(p, a, "db", db);
	set_text(p, a, "name", name);
}

static void parse_attachment(struct sql_parser *p, const char *column, json_t **steps)
{
	json_t *a = add_step(p, "attach", column, steps);
	parse_reference(p, a);
	if (!sql_accept(p, column ? "USING (" : "ON ("))
		return;
	json_t *columns = json_array();
	json_object_set_new(a, "columns", columns);
	for (bool more = !sql_at(p, ")"); more; more = sql_accept(p, ",")) {
		autofree char *name = NULL;
		if (sql_expect_name(p, "a column", &name) == 0 &&
		    json_array_append_new(columns, json_string(name)) < 0)
			(void)sql_unexpected(p, "names in UTF-8");
	}
	(void)sql_expect(p, ")");
}

bool sql_accept_policy(struct sql_parser *p, const char *column, json_t **steps)
{
	if (!sql_accept(p, column ? "WITH MASKING POLICY" : "WITH ROW ACCESS POLICY"))
		return false;
	parse_attachment(p, column, steps);
	return true;
}

static bool accept_mask_change(struct sql_parser *p, json_t **steps)
{
	autofree char *column = NULL;
	if (!sql_accept(p, "MODIFY") && !sql_accept(p, "ALTER"))
		return false;
	(void)sql_accept(p, "COLUMN");
	(void)sql_expect_name(p, "a column", &column);
	if (sql_accept(p, "SET MASKING POLICY"))
		parse_attachment(p, column, steps);
	else if (sql_accept(p, "UNSET MASKING POLICY"))
		(void)add_step(p, "detach", column, steps);
	else
		return false;
	return true;
}

/* p may have moved even if it returns false. */
static bool accept_change(struct sql_parser *p, json_t **steps)
{
	if (sql_accept(p, "ADD ROW ACCESS POLICY"))
		parse_attachment(p, NULL, steps);
	else if (sql_accept(p, "DROP ROW ACCESS POLICY"))
		parse_reference(p, add_step(p, "detach", NULL, steps));
	else if (sql_accept(p, "DROP ALL ROW ACCESS POLICIES"))
		(void)add_step(p, "detach", NULL, steps);
	else
		return accept_mask_change(p, steps);
	return true;
}

static bool accept_alter(struct sql_parser *p, char **db, char **name, json_t **steps)
{
	return (sql_accept(p, "ALTER TABLE") || sql_accept(p, "ALTER VIEW") ||
	        sql_accept(p, "ALTER MATERIALIZED VIEW")) &&
	       sql_expect_qualified(p, "a table", db, name) == 0 && accept_change(p, steps);
}

bool sql_parse_policy(struct sql_parser *p, struct sql_statement *st)
{
	autofree char *db = NULL, *name = NULL;
	_cleanup_json_ json_t *steps = NULL;
	struct sql_parser look = *p;
	look.err = NULL;
	if (!accept_alter(&look, &db, &name, &steps))
		return parse_definition(p, st);
	st->kind = SQL_STATEMENT_TABLE_POLICIES;
	(void)accept_alter(p, &st->db, &st->name, &st->steps);
	while (sql_accept(p, ","))
		if (!accept_change(p, &st->steps))
			(void)sql_not_built(p, "Changing policies together with other changes");
	(void)sql_expect_end(p);
	return true;
}

void sql_policies_ddl(struct buf *b, const json_t *attachments, const char *column,
                      bool with_catalog)
{
	DATA_EACH(a, attachments) {
		if (!str_caseeqs(str_of(column), data_text(a, "column")))
			continue;
		(void)buf_adds(b, column ? " WITH MASKING POLICY " : "\nWITH ROW ACCESS POLICY ");
		sql_add_name(b, with_catalog ? META_DEFAULT_CATALOG "." : "", data_text(a, "db"));
		sql_add_name(b, ".", data_text(a, "name"));
		(void)buf_adds(b, column ? " USING (" : " ON (");
		DATA_EACH(name, json_object_get(a, "columns"))
			sql_add_name(b, name_at ? ", " : "", data_str(name).p);
		(void)buf_addc(b, ')');
	}
}
