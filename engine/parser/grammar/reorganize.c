#include "engine/parser/grammar/reorganize.h"

#include "lib/data/json.h"

bool sql_accept_temporary(struct sql_parser *p)
{
	return (sql_at_all(p, "TEMPORARY PARTITION") || sql_at_all(p, "TEMPORARY PARTITIONS")) &&
	       sql_accept(p, "TEMPORARY");
}

static json_t *name_of(struct sql_parser *p)
{
	autofree char *name = NULL;
	(void)sql_expect_name(p, "a name", &name);
	return data_json_string(name ? name : "", "");
}

static json_t *names_of(struct sql_parser *p)
{
	json_t *names = json_array();
	bool list = sql_accept(p, "(");
	do
		json_array_append_new(names, name_of(p));
	while (list && sql_accept(p, ","));
	if (list)
		(void)sql_expect(p, ")");
	return names;
}

static json_t *distribution(struct sql_parser *p)
{
	int64_t buckets = 0;
	json_t *columns =
		sql_accept(p, "RANDOM") || sql_expect(p, "HASH") < 0 ? json_array() : names_of(p);
	if (sql_accept(p, "BUCKETS"))
		(void)sql_expect_integer(p, "buckets", 1, META_BUCKETS_MAX, &buckets);
	return json_pack("{s:o, s:o*}", "distribution", columns, "buckets",
	                 buckets ? json_integer(buckets) : NULL);
}

static json_t *table_change(struct sql_parser *p)
{
	if (sql_accept(p, "DISTRIBUTED BY"))
		return distribution(p);
	if (sql_accept(p, "RENAME PARTITION")) {
		json_t *from = name_of(p);
		return json_pack("{s:o, s:o}", "partition", from, "to", name_of(p));
	}
	if (!sql_accept(p, "REPLACE PARTITION") && !sql_accept(p, "REPLACE PARTITIONS"))
		return NULL;
	json_t *change = json_pack("{s:o, s:{}}", "replace", names_of(p), "properties");
	if (!sql_accept(p, "WITH TEMPORARY PARTITIONS"))
		(void)sql_expect(p, "WITH TEMPORARY PARTITION");
	json_object_set_new(change, "with", names_of(p));
	if (sql_accept(p, "PROPERTIES"))
		(void)sql_parse_properties(p, json_object_get(change, "properties"));
	return change;
}

bool sql_parse_reorganize(struct sql_parser *p, struct sql_statement *st)
{
	struct sql_parser ahead = *p;
	autofree char *db = NULL, *name = NULL;
	if (sql_accept(&ahead, "ALTER TABLE")) {
		if (sql_expect_qualified(&ahead, "a table", &db, &name) < 0)
			return false;
		st->payload = table_change(&ahead);
		if (!st->payload)
			return false;
		st->kind = SQL_STATEMENT_REORGANIZE;
	} else if (sql_accept(&ahead, "ALTER DATABASE") &&
	           sql_expect_database(&ahead, &name) == 0 && sql_accept(&ahead, "RENAME")) {
		(void)sql_accept(&ahead, "TO");
		(void)sql_expect_name(&ahead, "a new name", &st->other);
		st->kind = SQL_STATEMENT_RENAME_DATABASE;
	} else {
		return false;
	}
	st->db = TAKE_PTR(db);
	st->name = TAKE_PTR(name);
	*p = ahead;
	(void)sql_expect_end(p);
	return true;
}
