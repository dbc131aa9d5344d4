/* Storage volumes: name, and payload {verb, location?, comment?, properties}. ADMIN SET FRONTEND CONFIG: payload is the settings. */
#include "engine/parser/grammar/files.h"
#include "lib/data/json.h"

static void parse_create(struct sql_parser *p, struct sql_statement *st)
{
	if (sql_expect(p, "TYPE =") == 0 && !sql_accept(p, "S3"))
		(void)sql_not_built(p, "a storage volume of a type other than S3");
	(void)sql_expect(p, "LOCATIONS = (");
	sql_parse_text(p, st->payload, "location");
	if (sql_at(p, ","))
		(void)sql_not_built(p, "a storage volume with several locations");
	(void)sql_expect(p, ")");
	if (sql_accept(p, "COMMENT"))
		sql_parse_text(p, st->payload, "comment");
	if (sql_accept(p, "PROPERTIES"))
		(void)sql_parse_properties(p, data_get(st->payload, "properties"));
}

static void parse_alter(struct sql_parser *p, struct sql_statement *st)
{
	do {
		if (sql_accept(p, "COMMENT =") || sql_accept(p, "COMMENT"))
			sql_parse_text(p, st->payload, "comment");
		else if (sql_expect(p, "SET") == 0)
			(void)sql_parse_properties(p, data_get(st->payload, "properties"));
	} while (sql_accept(p, ","));
}

/* Accepts `first` if a name and `then` follow it. */
static bool accept_around_name(struct sql_parser *p, const char *first, const char *then)
{
	if (!sql_at_all(p, first))
		return false;
	struct sql_parser ahead = *p;
	(void)sql_accept(&ahead, first);
	ahead = sql_ahead(&ahead);
	return sql_at_all(&ahead, then) && sql_accept(p, first);
}

static bool parse_change(struct sql_parser *p, struct sql_statement *st)
{
	const char *verb = sql_accept(p, "CREATE STORAGE VOLUME")             ? "create"
	                   : sql_accept(p, "ALTER STORAGE VOLUME")            ? "alter"
	                   : sql_accept(p, "DROP STORAGE VOLUME")             ? "drop"
	                   : accept_around_name(p, "SET", "AS DEFAULT")       ? "default"
	                   : accept_around_name(p, "ALTER DATABASE", "SET (") ? "database"
	                                                                      : NULL;
	if (!verb)
		return false;
	st->kind = SQL_STATEMENT_VOLUME;
	st->payload = json_pack("{s:s, s:{}}", "verb", verb, "properties");
	st->if_exists = sql_accept(p, strcmp(verb, "create") == 0 ? "IF NOT EXISTS" : "IF EXISTS");
	(void)sql_expect_name(p, "a name", &st->name);
	if (strcmp(verb, "create") == 0)
		parse_create(p, st);
	else if (strcmp(verb, "default") == 0)
		(void)sql_expect(p, "AS DEFAULT STORAGE VOLUME");
	else if (strcmp(verb, "drop") != 0)
		parse_alter(p, st);
	return true;
}

bool sql_parse_volume(struct sql_parser *p, struct sql_statement *st)
{
	if (sql_accept(p, "DESC STORAGE VOLUME") || sql_accept(p, "DESCRIBE STORAGE VOLUME")) {
		st->kind = SQL_STATEMENT_SHOW;
		st->show =
			(struct sql_show){ .kind = sql_show_kind("STORAGE VOLUME"), .limit = -1 };
		(void)sql_expect_name(p, "a storage volume", &st->show.name);
	} else if (sql_accept(p, "ADMIN SET FRONTEND CONFIG")) {
		st->kind = SQL_STATEMENT_SET_CONFIG;
		(void)sql_parse_properties(p, st->payload = json_object());
		(void)sql_accept(p, "WITH PERSISTENT");
	} else if (!parse_change(p, st)) {
		return false;
	}
	(void)sql_expect_end(p);
	return true;
}
