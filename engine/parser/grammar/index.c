/* INDEX name (column, …) [USING BITMAP | NGRAMBF | GIN | VECTOR] [("…" = "…", …)] [COMMENT "…"] */
#include "engine/parser/grammar/create_table.h"
#include "engine/catalog/state/meta.h"
#include "lib/data/json.h"

/* From "(" on; into properties, under the property that the catalog keeps it in. */
static int parse_body(struct sql_parser *p, const char *name, json_t *properties)
{
	static const char *const kinds[] = { "BITMAP", "NGRAMBF", "GIN", "VECTOR" };
	const char *using = kinds[0];
	autofree char *comment = NULL;
	_cleanup_json_ json_t *columns = json_array(), *options = json_object();
	(void)sql_expect(p, "(");
	do {
		autofree char *column = NULL;
		if (sql_expect_name(p, "a column", &column) < 0)
			return p->rc;
		json_array_append_new(columns, json_string(column));
	} while (sql_accept(p, ","));
	(void)sql_expect(p, ")");
	if (sql_accept(p, "USING")) {
		using = NULL;
		for (size_t i = 0; i < ARRAY_LEN(kinds) && !using; i++)
			using = sql_accept(p, kinds[i]) ? kinds[i] : NULL;
		if (!using)
			return sql_unexpected(p, "BITMAP, NGRAMBF, GIN or VECTOR");
		if (using != kinds[0])
			p->ignored = "An NGRAMBF, GIN or VECTOR index";
	}
	if (sql_at(p, "("))
		(void)sql_parse_properties(p, options);
	if (sql_accept(p, "COMMENT"))
		(void)sql_expect_string(p, "a comment", &comment);
	if (p->rc < 0)
		return p->rc;
	_cleanup_json_ json_t *index = json_pack("{s:O, s:s, s:s*}", "columns", columns, "using",
	                                         using, "comment", comment);
	autofree char *text = index ? data_json_text(index) : NULL;
	autofree char *property = xasprintf(META_INDEX "%s", name);
	if (!text || json_object_set_new(properties, property, json_string(text)) < 0)
		return p->rc = err_set(p->err, SQL_ERR(1064),
		                       "An index name or comment is not valid UTF-8");
	return 0;
}

/* INDEX date (day) is an index, and INDEX date or INDEX char (3) a column. */
bool sql_accept_index(struct sql_parser *p)
{
	struct sql_type_name type;
	if (!sql_at(p, "INDEX"))
		return false;
	struct sql_parser column = sql_ahead(p);
	column.err = &(struct err)ERR_INIT;
	column.roles = NULL;
	return (sql_parse_type(&column, &type) < 0 || sql_at(&column, "(")) &&
	       sql_accept(p, "INDEX");
}

int sql_parse_index(struct sql_parser *p, json_t *properties)
{
	autofree char *name = NULL;
	return sql_expect_name(p, "an index", &name) < 0 ? p->rc : parse_body(p, name, properties);
}

int sql_parse_index_on(struct sql_parser *p, char **ret_db, char **ret_table, json_t *properties)
{
	autofree char *name = NULL;
	(void)sql_expect_name(p, "an index", &name);
	(void)sql_expect(p, "ON");
	return sql_expect_qualified(p, "a table", ret_db, ret_table) < 0
	               ? p->rc
	               : parse_body(p, name, properties);
}

int sql_parse_no_index(struct sql_parser *p, json_t *properties)
{
	autofree char *name = NULL;
	if (sql_expect_name(p, "an index", &name) < 0)
		return p->rc;
	autofree char *property = xasprintf(META_INDEX "%s", name);
	json_object_set_new(properties, property, json_string(""));
	return p->rc;
}
