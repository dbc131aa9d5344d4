/* UPDATE and DELETE: expressions stay the text that they are. */
#include "engine/parser/grammar/partition.h"
#include "engine/parser/grammar/statement.h"
#include "engine/parser/grammar/reorganize.h"

static int parse_table(struct sql_parser *p, const char *next, struct sql_statement *st)
{
	(void)sql_expect_qualified(p, "a table", &st->db, &st->name);
	st->temporary = sql_accept_temporary(p);
	(void)sql_parse_partitions_meant(p, &st->partitions);
	bool alias = sql_accept(p, "AS") || (p->t.kind == SQL_TOK_WORD && !sql_at(p, next) &&
	                                     !sql_at(p, "WHERE") && !sql_at(p, "USING"));
	return alias ? sql_expect_name(p, "an alias", &st->alias) : p->rc;
}

static int parse_where(struct sql_parser *p, struct sql_statement *st)
{
	if (sql_accept(p, "WHERE"))
		(void)sql_expect_expression(p, ",", &st->where);
	return sql_expect_end(p);
}

int sql_parse_delete(struct sql_parser *p, struct sql_statement *st)
{
	st->kind = SQL_STATEMENT_DELETE;
	sql_advance(p);
	(void)sql_expect(p, "FROM");
	(void)parse_table(p, "WHERE", st);
	if (sql_accept(p, "USING"))
		(void)sql_expect_expression(p, "WHERE", &st->query);
	return parse_where(p, st);
}

int sql_parse_update(struct sql_parser *p, struct sql_statement *st)
{
	st->kind = SQL_STATEMENT_UPDATE;
	sql_advance(p);
	(void)parse_table(p, "SET", st);
	(void)sql_expect(p, "SET");
	do {
		struct sql_change *c = vec_more(&st->changes);
		autofree char *table = NULL;
		*c = (struct sql_change){ 0 };
		do { /* [[db.]table.]column */
			free(table);
			table = TAKE_PTR(c->name);
		} while (sql_expect_name(p, "a column", &c->name) == 0 && sql_accept(p, "."));
		if (p->rc == 0 && table && !str_caseeqs(str_of(table), st->name) &&
		    !str_caseeqs(str_of(st->alias), table))
			return p->rc = err_set(p->err, SQL_ERR(1054),
			                       "Unknown column '%.200s.%.200s' in 'field list'",
			                       table, c->name);
		(void)sql_expect(p, "=");
		if (sql_expect_expression(p, ",|WHERE|FROM", &c->value) < 0)
			return p->rc;
	} while (sql_accept(p, ","));
	if (sql_accept(p, "FROM"))
		(void)sql_expect_expression(p, "WHERE", &st->query);
	return parse_where(p, st);
}
