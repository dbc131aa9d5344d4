/* Repositories, BACKUP and RESTORE. Of the last two, name is the snapshot, other the repository, payload the properties, and steps
 * are [{name, as?} or {all:"TABLES"|"VIEWS"}…]. BACKUP CLUSTER, RESTORE CLUSTER, DROP SNAPSHOT and VERIFY SNAPSHOT have steps
 * {cluster:true}, {drop:true} or {verify:true}. With AS OF, number is 1 and name is the time. */
#include "engine/parser/grammar/statement.h"
#include "engine/catalog/state/snapshot/stored.h"
#include "lib/data/json.h"

static void parse_repository(struct sql_parser *p, struct sql_statement *st, bool create,
                             bool read_only)
{
	autofree char *location = NULL;
	_cleanup_json_ json_t *properties = json_object();
	st->kind = SQL_STATEMENT_REPOSITORY;
	st->command = create ? META_DEFINE : META_REDEFINE;
	(void)sql_expect_name(p, "a repository", &st->name);
	st->payload = json_pack("{s:s, s:s}", "kind", META_REPOSITORY, "name", st->name);
	if (!create)
		return;
	if (sql_accept(p, "WITH BROKER") && !sql_at(p, "ON"))
		sql_advance(p);
	(void)sql_expect(p, "ON LOCATION");
	(void)sql_expect_string(p, "a location in quotes", &location);
	if (sql_accept(p, "PROPERTIES"))
		(void)sql_parse_properties(p, properties);
	json_object_set_new(properties, "path", json_string(location));
	json_object_set_new(
		st->payload, "is",
		json_pack("{s:O, s:b}", "properties", properties, "read_only", read_only));
}

static json_t *parse_object(struct sql_parser *p, bool restore)
{
	autofree char *name = NULL, *as = NULL;
	if (sql_accept(p, "ALL TABLES") || sql_accept(p, "ALL TABLE"))
		return json_pack("{s:s}", "all", "TABLES");
	if (sql_accept(p, "ALL VIEWS") || sql_accept(p, "ALL VIEW"))
		return json_pack("{s:s}", "all", "VIEWS");
	if (sql_at(p, "ALL") || sql_at(p, "MATERIALIZED") || sql_at(p, "FUNCTION"))
		(void)sql_not_built(p, "a snapshot of anything but tables and views");
	(void)(sql_accept(p, "TABLE") || sql_accept(p, "TABLES") || sql_accept(p, "VIEW") ||
	       sql_accept(p, "VIEWS"));
	(void)sql_expect_name(p, "a table", &name);
	if (sql_at(p, "PARTITION") || sql_at(p, "PARTITIONS"))
		(void)sql_not_built(p, "a snapshot of single partitions");
	if (restore && sql_accept(p, "AS"))
		(void)sql_expect_name(p, "a name for it", &as);
	return json_pack("{s:o, s:s*}", "name", data_json_string(name ? name : "", "?"), "as", as);
}

static bool accept_as_of(struct sql_parser *p, struct sql_statement *st)
{
	st->number = st->kind == SQL_STATEMENT_RESTORE && sql_accept(p, "AS OF");
	if (st->number)
		(void)sql_expect_string(p, "a time in quotes, or 'latest'", &st->name);
	return st->number != 0;
}

/* steps: the properties. */
static void parse_alter(struct sql_parser *p, struct sql_statement *st)
{
	parse_repository(p, st, false, false);
	st->steps = json_object();
	(void)sql_expect(p, "SET");
	(void)sql_parse_properties(p, st->steps);
}

static void parse_whole(struct sql_parser *p, struct sql_statement *st, const char *what,
                        const char *preposition)
{
	st->steps = json_pack("{s:b}", what, true);
	if (!st->number)
		(void)sql_expect_name(p, "a snapshot", &st->name);
	(void)sql_expect(p, preposition);
	(void)sql_expect_name(p, "a repository", &st->other);
	if (sql_accept(p, "PROPERTIES"))
		(void)sql_parse_properties(p, st->payload);
}

static void parse_drop(struct sql_parser *p, struct sql_statement *st)
{
	st->kind = SQL_STATEMENT_BACKUP;
	st->payload = json_object();
	st->if_exists = sql_accept(p, "IF EXISTS");
	parse_whole(p, st, "drop", "ON");
}

static void parse_verify(struct sql_parser *p, struct sql_statement *st)
{
	st->kind = SQL_STATEMENT_RESTORE;
	st->payload = json_object();
	if (!accept_as_of(p, st))
		(void)sql_expect(p, "SNAPSHOT");
	parse_whole(p, st, "verify", "ON");
}

static void parse_job(struct sql_parser *p, struct sql_statement *st, bool restore)
{
	autofree char *db = NULL;
	st->kind = restore ? SQL_STATEMENT_RESTORE : SQL_STATEMENT_BACKUP;
	st->payload = json_object();
	if (sql_accept(p, "CLUSTER")) {
		if (!accept_as_of(p, st))
			(void)sql_expect(p, "SNAPSHOT");
		parse_whole(p, st, "cluster", restore ? "FROM" : "TO");
		return;
	}
	if (!restore && sql_accept(p, "DATABASE"))
		(void)sql_expect_name(p, "a database", &db);
	if (!accept_as_of(p, st)) {
		(void)sql_expect(p, "SNAPSHOT");
		(void)sql_expect_qualified(p, "a snapshot", &st->db, &st->name);
	}
	(void)sql_expect(p, restore ? "FROM" : "TO");
	(void)sql_expect_name(p, "a repository", &st->other);
	if (restore && sql_accept(p, "DATABASE") &&
	    sql_expect_name(p, "a database", &st->other_db) == 0 && sql_accept(p, "AS"))
		(void)sql_expect_name(p, "a database", &db);
	if (db) {
		free(st->db);
		st->db = TAKE_PTR(db);
	}
	if (sql_accept(p, "ON (")) {
		st->steps = json_array();
		do
			json_array_append_new(st->steps, parse_object(p, restore));
		while (sql_accept(p, ","));
		(void)sql_expect(p, ")");
	}
	if (sql_accept(p, "PROPERTIES"))
		(void)sql_parse_properties(p, st->payload);
}

bool sql_parse_backup(struct sql_parser *p, struct sql_statement *st)
{
	bool read_only = sql_accept(p, "CREATE READ ONLY REPOSITORY");
	bool create = read_only || sql_accept(p, "CREATE REPOSITORY"),
	     restore = sql_at(p, "RESTORE");
	if (create || sql_accept(p, "DROP REPOSITORY"))
		parse_repository(p, st, create, read_only);
	else if (sql_accept(p, restore ? "RESTORE" : "BACKUP"))
		parse_job(p, st, restore);
	else if (sql_accept(p, "ALTER REPOSITORY"))
		parse_alter(p, st);
	else if (sql_accept(p, "DROP SNAPSHOT"))
		parse_drop(p, st);
	else if (sql_accept(p, "VERIFY"))
		parse_verify(p, st);
	else
		return false;
	(void)sql_expect_end(p);
	return true;
}
