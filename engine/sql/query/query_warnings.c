/* The warnings of a bound query, including "strings" that were probably meant as column names. */
#include "engine/sql/query/query_priv.h"

#include "engine/parser/dialect/syntax.h"
#include "engine/sql/session/warnings.h"
#include "lib/base/mem.h"

enum { CHECKED_MAX = 256 };

/* Elsewhere the string is an alias, or a value that is compared with a column. */
static bool precedes_column(const struct sql_parser *p)
{
	static const char *const words[] = { "SELECT", "DISTINCT", "WHERE", "ON",  "BY",
		                             "HAVING", "AND",      "OR",    "NOT", "CASE",
		                             "WHEN",   "THEN",     "ELSE",  "(",   ",",
		                             "+",      "-",        "*",     "/",   "||" };
	for (size_t i = 0; i < ARRAY_LEN(words); i++)
		if (sql_at(p, words[i]))
			return true;
	return false;
}

/* Only tables that the statement names count: the user may not know the columns behind a view. */
static bool is_column(const struct plan_query *q, struct str sql, const char *name)
{
	for (size_t i = 0; i < q->n_tables; i++) {
		const struct plan_table *t = q->tables[i];
		for (size_t k = 0; k < t->n_columns; k++)
			if (strcasecmp(t->columns[k].name, name) == 0 &&
			    memmem(sql.p, sql.len, t->name, strlen(t->name)))
				return true;
	}
	return false;
}

static void warn_quoted_names(struct plan_query *bound, struct str sql)
{
	struct sql_parser p;
	if (!bound->n_tables || !sql.len || !memchr(sql.p, '"', sql.len))
		return;
	sql_parser_init(&p, sql, NULL);
	for (int checked = 0; p.t.kind != SQL_TOK_END && checked < CHECKED_MAX;) {
		if (sql_at(&p, "FILES") && sql_accept(&p, "FILES ("))
			(void)sql_expect_expression(&p, NULL, &(struct str){ 0 });
		const bool is_operand = precedes_column(&p);
		sql_advance(&p);
		if (!is_operand || !str_starts(p.t.text, "\""))
			continue;
		checked++;
		autofree char *name = sql_token_value(&p.t);
		if (!is_column(bound, sql, name))
			continue;
		bound->warnings = bound->warnings ? bound->warnings : json_array();
		json_array_append_new(
			bound->warnings,
			json_sprintf(
				"\"%s\" is a string, not the column of that name; use backticks, "
				"or the sql_mode ANSI_QUOTES or STANDARD_SQL",
				name));
		return;
	}
}

void sql_query_warn(struct sql_query *q)
{
	warn_quoted_names(q->attempt.bound, q->source);
	q->warned |= json_array_size(q->attempt.bound->warnings) > q->attempt.bound->n_advice;
	sql_query_report(q, q->attempt.bound->warnings);
}

void sql_query_report(const struct sql_query *q, const json_t *warnings)
{
	if (q->cx->session && !q->cx->lookup_depth)
		sql_warn_constants(q->cx->session, warnings);
}

json_t *sql_query_advice(const struct sql_query *q)
{
	if (q->attempt.planned)
		return json_deep_copy(q->attempt.planned->advice);
	return q->attempt.bound ? json_deep_copy(q->attempt.bound->warnings) : NULL;
}
