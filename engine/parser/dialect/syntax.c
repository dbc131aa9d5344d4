#include "engine/parser/dialect/syntax.h"

#include "lib/base/mem.h"

void sql_parser_init(struct sql_parser *p, struct str sql, struct err *err)
{
	*p = (struct sql_parser){ .sql = sql, .err = err };
	sql_lex_init(&p->lx, sql);
	sql_advance(p);
}

void sql_advance(struct sql_parser *p)
{
	if (p->rc < 0)
		return;
	p->last_end = p->lx.at;
	p->rc = sql_lex_next(&p->lx, &p->t, p->err);
	if (p->rc < 0)
		p->t = (struct sql_token){ .kind = SQL_TOK_END, .text = { "", 0 }, .at = p->lx.at };
}

void sql_note_role(struct sql_parser *p, enum sql_role role)
{
	if (p->roles)
		p->roles[p->t.at] = (uint8_t)role;
}

struct sql_parser sql_ahead(const struct sql_parser *p)
{
	struct sql_parser ahead = *p;
	ahead.err = NULL;
	sql_advance(&ahead);
	return ahead;
}

static bool token_is(const struct sql_token *t, struct str word)
{
	return (t->kind == SQL_TOK_WORD || t->kind == SQL_TOK_OP) && str_caseeq(t->text, word);
}

bool sql_at(const struct sql_parser *p, const char *word)
{
	return token_is(&p->t, str_of(word));
}

/* Moves the copy past the words, or says where it failed. */
static bool match(struct sql_parser *p, const char *words)
{
	struct str rest = str_of(words), word;
	while (str_split(&rest, ' ', &word)) {
		if (p->rc < 0 || !token_is(&p->t, word))
			return false;
		sql_advance(p);
	}
	return true;
}

bool sql_at_all(const struct sql_parser *p, const char *words)
{
	/* A statement is tried against many phrases, and most differ in the first letter. */
	if (p->t.text.len && (*p->t.text.p | 0x20) != (*words | 0x20))
		return false;
	struct sql_parser ahead = *p;
	ahead.err = NULL;
	return match(&ahead, words);
}

bool sql_accept(struct sql_parser *p, const char *words)
{
	return sql_at_all(p, words) && match(p, words);
}

/* The remedy for a word from another SQL dialect. */
static const char *dialect_hint(struct str word)
{
	static const char *const hints[][2] = {
		{ "SERIAL", "; use BIGINT AUTO_INCREMENT" },
		{ "BIGSERIAL", "; use BIGINT AUTO_INCREMENT" },
		{ "ENUM", "; use STRING" },
		{ "REFERENCES", "; foreign key constraints are not supported" },
		{ "UNIQUE", "; for unique values, use a Primary Key table" },
		{ "COPY", "; to load a file, use FILES() or the command roost load" },
	};
	for (size_t i = 0; i < ARRAY_LEN(hints); i++)
		if (str_caseeqs(word, hints[i][0]))
			return hints[i][1];
	return "";
}

int sql_unexpected(struct sql_parser *p, const char *wanted)
{
	if (p->rc < 0)
		return p->rc;
	struct str t = p->t.text;
	if (p->t.kind == SQL_TOK_END)
		p->rc = sql_syntax_error(p->sql, p->t.at, p->err,
		                         "Unexpected end of the statement, expected %s", wanted);
	else
		p->rc = sql_syntax_error(
			p->sql, p->t.at, p->err, "Unexpected input '%.*s', expected %s%s",
			t.len > 40 ? 40 : (int)t.len, t.p, wanted, dialect_hint(t));
	p->t = (struct sql_token){ .kind = SQL_TOK_END, .text = { "", 0 }, .at = p->t.at };
	return p->rc;
}

void sql_add_name(struct buf *b, const char *before, const char *name)
{
	(void)buf_adds(b, before);
	buf_add_quoted(b, name, '`');
}

int sql_not_built(struct sql_parser *p, const char *what)
{
	if (p->rc < 0)
		return p->rc;
	int name = (int)strcspn(what, ";"); /* an alternative may follow */
	p->rc = err_set(p->err, SQL_ERR(1235), "%.*s is not supported by this version of Roost%s",
	                name, what, what + name);
	p->t = (struct sql_token){ .kind = SQL_TOK_END, .text = { "", 0 }, .at = p->t.at };
	return p->rc;
}

int sql_expect(struct sql_parser *p, const char *words)
{
	return sql_accept(p, words) ? 0 : sql_unexpected(p, words);
}

int sql_expect_end(struct sql_parser *p)
{
	(void)sql_accept(p, ";");
	if (p->rc == 0 && p->t.kind != SQL_TOK_END)
		return sql_unexpected(p, "the end of the statement");
	return p->rc;
}

/* The current token's value, once what follows it is a token as well. */
static int take_value(struct sql_parser *p, char **ret)
{
	if (sql_token_has_zero(&p->t))
		return sql_unexpected(p, "a string without a zero byte");
	autofree char *value = sql_token_value(&p->t);
	sql_advance(p);
	if (p->rc < 0)
		return p->rc;
	free(*ret);
	*ret = TAKE_PTR(value);
	return 0;
}

int sql_expect_name(struct sql_parser *p, const char *what, char **ret)
{
	if (p->t.kind != SQL_TOK_WORD && p->t.kind != SQL_TOK_QUOTED &&
	    !(p->roles && str_starts(p->t.text, "\"")))
		return sql_unexpected(p, what);
	sql_note_role(p, SQL_ROLE_NAME);
	return take_value(p, ret);
}

int sql_expect_qualified(struct sql_parser *p, const char *what, char **ret_db, char **ret_name)
{
	autofree char *catalog = NULL, *db = NULL, *name = NULL;
	if (sql_expect_name(p, what, &name) < 0)
		return p->rc;
	for (int dots = 0; sql_accept(p, "."); dots++) {
		if (dots == 2)
			return sql_unexpected(p, "at most catalog.database.name");
		free(catalog);
		catalog = db;
		db = TAKE_PTR(name);
		if (sql_expect_name(p, what, &name) < 0)
			return p->rc;
	}
	free(*ret_db);
	free(*ret_name);
	*ret_db = db ? meta_db_in(catalog, db, p->db) : NULL;
	*ret_name = TAKE_PTR(name);
	return 0;
}

int sql_expect_database(struct sql_parser *p, char **ret)
{
	autofree char *first = NULL, *second = NULL;
	if (sql_expect_name(p, "a database", &first) < 0 ||
	    (sql_accept(p, ".") && sql_expect_name(p, "a database", &second) < 0))
		return p->rc;
	free(*ret);
	*ret = meta_db_in(second ? first : NULL, second ? second : first, p->db);
	return 0;
}

int sql_expect_catalog(struct sql_parser *p, char **ret)
{
	autofree char *name = NULL;
	if ((p->t.kind == SQL_TOK_STRING ? sql_expect_string : sql_expect_name)(p, "a catalog",
	                                                                        &name) == 0)
		*ret = meta_db_in(name, "", NULL);
	return p->rc;
}

int sql_expect_string(struct sql_parser *p, const char *what, char **ret)
{
	if (p->t.kind != SQL_TOK_STRING)
		return sql_unexpected(p, what);
	sql_note_role(p, SQL_ROLE_STRING);
	return take_value(p, ret);
}

int sql_expect_integer(struct sql_parser *p, const char *what, int64_t min, int64_t max,
                       int64_t *ret)
{
	int64_t v = 0;
	if (p->t.kind != SQL_TOK_NUMBER || str_to_i64(p->t.text, &v) < 0 || v < min || v > max) {
		autofree char *wanted =
			xasprintf("%s: %lld to %lld", what, (long long)min, (long long)max);
		return sql_unexpected(p, wanted);
	}
	sql_advance(p);
	if (p->rc == 0)
		*ret = v;
	return p->rc;
}

int sql_expect_query(struct sql_parser *p, struct str *ret)
{
	if (!sql_at(p, "SELECT") && !sql_at(p, "WITH") && !sql_at(p, "VALUES") && !sql_at(p, "("))
		return sql_unexpected(p, "a query");
	struct str rest = { p->sql.p + p->t.at, p->sql.len - p->t.at };
	while (rest.len && strchr("; \t\r\n", rest.p[rest.len - 1]))
		rest.len--;
	*ret = rest;
	return 0;
}

static bool at_any(const struct sql_parser *p, const char *words)
{
	for (struct str rest = str_of(words), word; str_split(&rest, '|', &word);) {
		autofree char *one = str_dup(word);
		if (sql_at_all(p, one))
			return true;
	}
	return false;
}

int sql_expect_expression(struct sql_parser *p, const char *ends, struct str *ret)
{
	size_t from = p->t.at;
	int deep = 0;
	while (p->rc == 0 && p->t.kind != SQL_TOK_END &&
	       (deep > 0 || !(sql_at(p, ";") || sql_at(p, ")") ||
	                      (p->t.at > from && ends && at_any(p, ends))))) {
		deep += sql_at(p, "(") || sql_at(p, "[") || sql_at(p, "{");
		deep -= sql_at(p, ")") || sql_at(p, "]") || sql_at(p, "}");
		if (deep < 0 || (p->t.at == from && (sql_at(p, ",") || sql_at(p, "WHERE"))))
			return sql_unexpected(p, "an expression");
		if (!sql_accept(p, "DISTINCT FROM"))
			sql_advance(p);
	}
	if (p->rc == 0 && (deep > 0 || p->last_end <= from))
		return sql_unexpected(p, "an expression");
	if (p->rc == 0)
		*ret = (struct str){ p->sql.p + from, p->last_end - from };
	return p->rc;
}
