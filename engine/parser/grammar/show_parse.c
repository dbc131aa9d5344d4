/* The grammar of SHOW; what each does is in show_*.c. */
#include "engine/parser/grammar/show.h"

#include "engine/catalog/state/access/login.h"
#include "engine/parser/grammar/privileges.h"

static const struct {
	const char *words;
	int follows;
} shows[] = {
#define X(name, words, follows) { words, follows },
	SQL_SHOWS(X)
#undef X
};

size_t sql_show_kind(const char *words)
{
	size_t i = 0;
	while (i + 1 < ARRAY_LEN(shows) && strcmp(shows[i].words, words) != 0)
		i++;
	return i;
}

void sql_show_free(struct sql_show *q)
{
	free(q->db);
	free(q->name);
	free(q->path);
	free(q->like);
	free(q->order);
	sql_filter_free(q->where);
	*q = (struct sql_show){ 0 };
}

static int parse_object(struct sql_parser *p, int follows, struct sql_show *q)
{
	if (follows & SQL_SHOW_NAME) {
		q->all |= sql_accept(p, "IF NOT EXISTS");
		return sql_expect_qualified(p, "a name", &q->db, &q->name);
	}
	if (follows & SQL_SHOW_ALL && sql_accept(p, "ALL"))
		q->all = true;
	if (follows & SQL_SHOW_PATH)
		return sql_expect_string(p, "a path in quotes", &q->path);
	if (follows & SQL_SHOW_USER && sql_accept(p, "FOR CURRENT_USER")) {
		(void)sql_accept(p, "( )");
	} else if (follows & SQL_SHOW_USER && sql_accept(p, "FOR EXTERNAL GROUP")) {
		autofree char *group = NULL;
		q->role = true;
		if (sql_parse_user(p, &group) == 0)
			q->name = xasprintf(META_GROUP_ROLE "%s", group);
	} else if (follows & SQL_SHOW_USER && sql_accept(p, "FOR")) {
		q->role = sql_accept(p, "ROLE");
		enum sql_token_kind next = sql_ahead(p).t.kind;
		if (!q->role &&
		    (next == SQL_TOK_WORD || next == SQL_TOK_STRING || next == SQL_TOK_QUOTED))
			(void)sql_accept(p, "USER");
		(void)sql_parse_user(p, &q->name);
	}
	bool from = sql_accept(p, "FROM") || sql_accept(p, "IN");
	if (follows & SQL_SHOW_TABLE) {
		if (!from)
			return sql_unexpected(p, "FROM and a table");
		(void)sql_expect_qualified(p, "a table", &q->db, &q->name);
		if (sql_accept(p, "FROM") || sql_accept(p, "IN"))
			(void)sql_expect_database(p, &q->db);
	} else if (from && follows & SQL_SHOW_DB) {
		(void)sql_expect_database(p, &q->db);
	} else if (from && follows & SQL_SHOW_CATALOG) {
		(void)sql_expect_catalog(p, &q->db);
	} else if (from) {
		return sql_unexpected(p, "LIKE, WHERE or the end of the statement");
	}
	return p->rc;
}

static int parse_tail(struct sql_parser *p, const char *db, struct sql_show *q)
{
	if (sql_accept(p, "LIKE"))
		(void)sql_expect_string(p, "a pattern in quotes", &q->like);
	if (sql_accept(p, "WHERE"))
		(void)sql_filter_parse(p, db, &q->where);
	if (sql_accept(p, "ORDER BY")) {
		(void)sql_expect_name(p, "a column of the result", &q->order);
		q->descending = !sql_accept(p, "ASC") && sql_accept(p, "DESC");
		if (sql_at(p, ","))
			return sql_not_built(p, "ORDER BY of several columns in SHOW");
	}
	if (sql_accept(p, "LIMIT"))
		(void)sql_expect_integer(p, "a limit", 0, INT64_MAX, &q->limit);
	if (q->limit >= 0 && (sql_at(p, ",") || sql_at(p, "OFFSET")))
		return sql_not_built(p, "an offset in SHOW (query information_schema)");
	return sql_expect_end(p);
}

int sql_parse_show(struct sql_parser *p, const char *db, struct sql_show *q)
{
	static const char *const scopes[] = { "FULL",   "EXTENDED", "SESSION", "LOCAL",
		                              "GLOBAL", "ALL",      "VERBOSE" };
	q->limit = -1;
	sql_advance(p);
	for (size_t i = 0; i < ARRAY_LEN(scopes); i++) {
		if (!sql_at(p, scopes[i]))
			continue;
		q->full = q->full || i == 0;
		q->global = q->global || strcmp(scopes[i], "GLOBAL") == 0;
		q->all = q->all || strcmp(scopes[i], "ALL") == 0;
		sql_advance(p);
	}
	for (size_t i = 0; i < ARRAY_LEN(shows); i++) {
		if (!sql_accept(p, shows[i].words))
			continue;
		q->kind = i;
		int rc = parse_object(p, shows[i].follows, q);
		return rc < 0 ? rc : parse_tail(p, db, q);
	}
	if (p->t.kind != SQL_TOK_WORD)
		return sql_unexpected(p, "what to show");
	autofree char *word = sql_token_value(&p->t);
	autofree char *what = xasprintf("SHOW %s", word);
	return sql_not_built(p, what);
}
