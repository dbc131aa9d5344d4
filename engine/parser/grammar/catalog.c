/* Statements on external catalogs and their tables. */
#include <ctype.h>

#include "engine/parser/grammar/statement.h"
#include "lib/data/json.h"

static void parse_definition(struct sql_parser *p, struct sql_statement *st, bool create)
{
	json_t *properties = json_object();
	if (create && sql_accept(p, "COMMENT"))
		(void)sql_expect_string(p, "a comment", &st->comment);
	(void)sql_expect(p, create ? "PROPERTIES" : "SET");
	(void)sql_accept(p, "PROPERTIES");
	(void)sql_parse_properties(p, properties);
	json_object_set_new(
		st->payload, "is",
		json_pack("{s:o, s:s*}", "properties", properties, "comment", st->comment));
}

bool sql_parse_catalog(struct sql_parser *p, struct sql_statement *st)
{
	bool create = sql_accept(p, "CREATE EXTERNAL CATALOG"),
	     alter = !create && sql_accept(p, "ALTER CATALOG");
	if (!create && !alter && !sql_accept(p, "DROP CATALOG"))
		return false;
	st->kind = SQL_STATEMENT_CATALOG;
	st->command = create ? META_DEFINE : META_REDEFINE;
	st->if_exists = sql_accept(p, create ? "IF NOT EXISTS" : "IF EXISTS");
	(void)(p->t.kind == SQL_TOK_STRING ? sql_expect_string : sql_expect_name)(p, "a catalog",
	                                                                          &st->name);
	st->payload = json_pack("{s:s, s:s, s:b}", "kind", META_CATALOG, "name", st->name,
	                        create ? "if_not_exists" : "if_exists", st->if_exists);
	if (create || alter)
		parse_definition(p, st, create);
	(void)sql_expect_end(p);
	return true;
}

/* column, day(column), bucket(column, 16) */
static json_t *parse_transform(struct sql_parser *p)
{
	autofree char *word = NULL, *column = NULL;
	int64_t n = 0;
	if (sql_expect_name(p, "a column or a transform", &word) < 0 || !sql_accept(p, "("))
		return json_pack("{s:s, s:s}", "column", word, "transform", "identity");
	for (char *c = word; *c; c++)
		*c = (char)tolower((unsigned char)*c);
	(void)sql_expect_name(p, "a column", &column);
	if ((strcmp(word, "bucket") == 0 || strcmp(word, "truncate") == 0) &&
	    sql_expect(p, ",") == 0)
		(void)sql_expect_integer(p, "a number", 1, INT32_MAX, &n);
	(void)sql_expect(p, ")");
	return json_pack("{s:s, s:o}", "column", column, "transform",
	                 n ? json_sprintf("%s[%d]", word, (int)n) : json_string(word));
}

int sql_parse_transforms(struct sql_parser *p, json_t **ret)
{
	bool brackets = sql_accept(p, "(");
	json_decref(*ret);
	*ret = json_array();
	do
		json_array_append_new(*ret, parse_transform(p));
	while (sql_accept(p, ","));
	return brackets ? sql_expect(p, ")") : p->rc;
}
