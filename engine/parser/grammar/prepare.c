/* PREPARE, EXECUTE and DEALLOCATE as statements. */
#include "engine/parser/grammar/statement.h"

static void parse_prepare(struct sql_parser *p, struct sql_statement *st)
{
	(void)sql_expect(p, "FROM");
	if (p->t.kind == SQL_TOK_STRING) {
		(void)sql_expect_string(p, "a query", &st->other);
		(void)sql_expect_end(p);
	} else if (sql_expect_query(p, &st->query) == 0) {
		st->other = str_dup(st->query);
	}
}

static void parse_using(struct sql_parser *p, struct sql_statement *st)
{
	for (bool more = sql_accept(p, "USING"); more; more = sql_accept(p, ",")) {
		if (p->t.kind != SQL_TOK_USERVAR) {
			(void)sql_unexpected(p, "a variable such as @a");
			return;
		}
		vec_push(&st->names, sql_token_value(&p->t));
		sql_advance(p);
	}
}

bool sql_parse_prepared(struct sql_parser *p, struct sql_statement *st)
{
	if (sql_accept(p, "PREPARE"))
		st->kind = SQL_STATEMENT_PREPARE;
	else if (!sql_at_rights(p) && sql_accept(p, "EXECUTE"))
		st->kind = SQL_STATEMENT_EXECUTE;
	else if (sql_accept(p, "DEALLOCATE PREPARE") || sql_accept(p, "DROP PREPARE"))
		st->kind = SQL_STATEMENT_DEALLOCATE;
	else
		return false;
	(void)sql_expect_name(p, "the name of a statement", &st->name);
	if (st->kind == SQL_STATEMENT_PREPARE) {
		parse_prepare(p, st);
		return true;
	}
	if (st->kind == SQL_STATEMENT_EXECUTE)
		parse_using(p, st);
	(void)sql_expect_end(p);
	return true;
}
