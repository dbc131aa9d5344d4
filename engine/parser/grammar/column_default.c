#include "engine/parser/grammar/column_default.h"

#include "engine/common/types/defaults.h"

int sql_parse_default(struct sql_parser *p, char **ret)
{
	bool minus = sql_accept(p, "-");
	autofree char *text = sql_token_value(&p->t);
	if (p->t.kind == SQL_TOK_NUMBER) {
		*ret = xasprintf("%s%s", minus ? "-" : "", text);
	} else if (minus) {
		return sql_unexpected(p, "a number");
	} else if (p->t.kind == SQL_TOK_STRING) {
		return sql_expect_string(p, "a default value", ret);
	} else if (sql_accept(p, "( now ( ) )") || sql_accept(p, "( CURRENT_TIMESTAMP )")) {
		*ret = xstrdup("CURRENT_TIMESTAMP");
		return p->rc;
	} else if (sql_at(p, "CURRENT_TIMESTAMP") || sql_at_all(p, "now (")) {
		*ret = xstrdup("CURRENT_TIMESTAMP");
		sql_advance(p);
		(void)(sql_accept(p, "( )") || sql_accept(p, "( 0 )"));
		return sql_at(p, "(")
		               ? sql_not_built(
					 p, "a DEFAULT with fractions of a second (insert now(6))")
		               : p->rc;
	} else if (sql_at(p, "TRUE") || sql_at(p, "FALSE")) {
		*ret = xstrdup(sql_at(p, "TRUE") ? "1" : "0");
	} else if (sql_accept(p, "( uuid ( ) )")) {
		*ret = xstrdup(TYPES_DEFAULT_UUID);
		return p->rc;
	} else if (sql_accept(p, "( uuid_numeric ( ) )")) {
		*ret = xstrdup(TYPES_DEFAULT_UUID_NUMERIC);
		return p->rc;
	} else if (sql_at(p, "(") || sql_at(p, "[") || sql_at(p, "MAP") || sql_at(p, "ROW")) {
		return sql_not_built(
			p,
			"an expression as DEFAULT, other than now(), uuid() and uuid_numeric(),");
	} else if (!sql_at(p, "NULL")) {
		return sql_unexpected(p, "a literal, NULL or CURRENT_TIMESTAMP");
	}
	sql_advance(p);
	return p->rc;
}
