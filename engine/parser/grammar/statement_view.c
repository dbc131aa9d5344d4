/* Views. */
#include "engine/parser/grammar/statement.h"
#include "engine/parser/grammar/schedule.h"
#include "lib/data/json.h"

/* (name [COMMENT "text"], …) */
static int parse_columns(struct sql_parser *p, struct sql_statement *st)
{
	if (!sql_accept(p, "("))
		return p->rc;
	do {
		char *name = NULL, *comment = NULL;
		if (sql_expect_name(p, "a column", &name) < 0)
			return p->rc;
		vec_push(&st->names, name);
		if (sql_accept(p, "COMMENT"))
			(void)sql_expect_string(p, "a comment", &comment);
		vec_push(&st->comments, comment);
	} while (sql_accept(p, ","));
	return sql_expect(p, ")");
}

static int parse_security(struct sql_parser *p, struct sql_statement *st)
{
	st->invoker = sql_accept(p, "INVOKER");
	return st->invoker || sql_accept(p, "NONE") ? 0 : sql_unexpected(p, "NONE or INVOKER");
}

static int parse_body(struct sql_parser *p, struct sql_statement *st)
{
	(void)sql_expect_qualified(p, "a view", &st->db, &st->name);
	if (st->replace == SQL_REPLACE_MUST && sql_accept(p, "SET SECURITY"))
		return parse_security(p, st) < 0 ? p->rc : sql_expect_end(p);
	(void)parse_columns(p, st);
	if (sql_accept(p, "COMMENT"))
		(void)sql_expect_string(p, "a comment", &st->comment);
	if (sql_accept(p, "SECURITY"))
		(void)parse_security(p, st);
	return sql_expect(p, "AS") < 0 ? p->rc : sql_expect_query(p, &st->query);
}

int sql_parse_create_view(struct sql_parser *p, struct sql_statement *st)
{
	st->kind = SQL_STATEMENT_CREATE_VIEW;
	if (sql_accept(p, "OR REPLACE"))
		st->replace = SQL_REPLACE_MAY;
	sql_advance(p);
	st->if_exists = sql_accept(p, "IF NOT EXISTS");
	return parse_body(p, st);
}

int sql_parse_alter_view(struct sql_parser *p, struct sql_statement *st)
{
	st->kind = SQL_STATEMENT_CREATE_VIEW;
	st->replace = SQL_REPLACE_MUST;
	sql_advance(p);
	return parse_body(p, st);
}

/* == materialized ones ======================================================================================= */
int sql_parse_create_materialized(struct sql_parser *p, struct sql_statement *st)
{
	st->kind = SQL_STATEMENT_CREATE_TABLE;
	(void)sql_expect(p, "MATERIALIZED VIEW");
	st->if_exists = sql_accept(p, "IF NOT EXISTS");
	int rc = sql_expect_qualified(p, "a materialized view", &st->db, &st->name);
	return rc < 0 ? rc : sql_parse_materialized(p, &st->create);
}

int sql_parse_alter_materialized(struct sql_parser *p, struct sql_statement *st)
{
	json_t *set = json_object();
	st->kind = SQL_STATEMENT_ALTER_TABLE;
	st->materialized = true;
	st->steps = json_pack("[{s:s, s:o}]", "do", "set", "properties", set);
	(void)sql_expect(p, "MATERIALIZED VIEW");
	(void)sql_expect_qualified(p, "a materialized view", &st->db, &st->name);
	st->swap = sql_accept(p, "SWAP WITH");
	if (st->swap || sql_accept(p, "RENAME TO") || sql_accept(p, "RENAME")) {
		(void)sql_expect_name(p, "a name in the same database", &st->other);
	} else if (sql_accept(p, "SET")) {
		(void)sql_parse_properties(p, st->payload = json_incref(set));
	} else if (sql_accept(p, "REFRESH")) {
		struct sql_create_table c = { .properties = set };
		json_object_set_new(set, SQL_SCHEDULE_START, json_string(""));
		(void)sql_parse_schedule(p, &c);
		json_object_set_new(set, SQL_MV_REFRESH, json_string(c.refresh));
		json_object_set_new(set, SQL_MV_DEFERRED, json_string(c.deferred ? "0" : ""));
		free(c.refresh);
	} else if (sql_at(p, "ACTIVE") || sql_at(p, "INACTIVE")) {
		json_object_set_new(set, SQL_MV_INACTIVE,
		                    json_string(sql_at(p, "ACTIVE") ? "" : "true"));
		sql_advance(p);
	} else {
		return sql_unexpected(p, "RENAME, SWAP WITH, SET, REFRESH, ACTIVE or INACTIVE");
	}
	return sql_expect_end(p);
}

/* The strings of ('a', 'b') or (('a'), ('b')); NULL if the list has anything else. */
static json_t *listed_strings(struct str list)
{
	_cleanup_json_ json_t *all = json_array();
	struct err ignored = ERR_INIT;
	struct sql_parser p;
	for (sql_parser_init(&p, list, &ignored); p.t.kind != SQL_TOK_END;) {
		autofree char *value = NULL;
		if (sql_accept(&p, "(") || sql_accept(&p, ")") || sql_accept(&p, ","))
			continue;
		if (sql_expect_string(&p, "a partition value", &value) < 0)
			return NULL;
		json_array_append_new(all, data_json_string(value, "?"));
	}
	return TAKE_PTR(all);
}

/* PARTITION START ('…') END ('…') becomes the payload {start, end}, and a list {values}. */
static void parse_refreshed(struct sql_parser *p, struct sql_statement *st)
{
	autofree char *start = NULL, *end = NULL;
	struct str values;
	if (!sql_accept(p, "START (")) {
		if (sql_expect_expression(p, "FORCE|WITH", &values) == 0)
			st->payload = json_pack("{s:o}", "values", listed_strings(values));
		if (!st->payload)
			p->ignored = "A PARTITION clause of REFRESH with unquoted values";
		return;
	}
	(void)sql_expect_string(p, "a partition value", &start);
	(void)sql_expect(p, ") END (");
	(void)sql_expect_string(p, "a partition value", &end);
	if (sql_expect(p, ")") == 0)
		st->payload = json_pack("{s:o, s:o}", "start", data_json_string(start, "?"), "end",
		                        data_json_string(end, "?"));
}

int sql_parse_refresh(struct sql_parser *p, struct sql_statement *st)
{
	st->kind = SQL_STATEMENT_REFRESH;
	sql_advance(p);
	if (sql_accept(p, "EXTERNAL TABLE")) {
		(void)sql_expect_qualified(p, "a table", &st->db, &st->name);
		for (bool some = sql_accept(p, "PARTITION (");
		     some && p->t.kind != SQL_TOK_END && !sql_accept(p, ")");)
			sql_advance(p); /* all are read anew */
		return sql_expect_end(p);
	}
	(void)sql_expect(p, "MATERIALIZED VIEW");
	(void)sql_expect_qualified(p, "a materialized view", &st->db, &st->name);
	st->force = sql_accept(p, "FORCE");
	if (sql_accept(p, "PARTITION"))
		parse_refreshed(p, st);
	st->force |= sql_accept(p, "FORCE");
	bool async = !sql_accept(p, "WITH SYNC MODE") && sql_accept(p, "WITH ASYNC MODE");
	if (async)
		p->ignored = "WITH ASYNC MODE";
	if (sql_accept(p, "WITH PRIORITY") &&
	    sql_expect_integer(p, "a priority", 0, INT32_MAX, &(int64_t){ 0 }) == 0)
		p->ignored = async ? "WITH ASYNC MODE WITH PRIORITY" : "WITH PRIORITY";
	return sql_expect_end(p);
}
