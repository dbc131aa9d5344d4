#include "engine/parser/grammar/standard.h"

#include "engine/parser/dialect/lex_rows.h"
#include "engine/parser/dialect/mode.h"
#include "engine/parser/functions/standard_calls.h"
#include "engine/parser/grammar/statement.h"
#include "lib/base/mem.h"

#define WIDE_DECIMAL "DECIMAL(38, 9)"

enum { FLOAT_BITS = 24 };

enum bracket { PLAIN, CAST_VALUE, CONVERT_VALUE, CAST_TYPE, PROPERTIES };

struct open_call {
	const struct plan_standard_call *rule; /* NULL: it needs no mark */
	unsigned argument;                     /* the current one, from 0 */
};

struct scan {
	struct sql_parser p;
	struct sql_token last, before_last;
	unsigned modes, traps;
	uint8_t *roles; /* sql_parser's, or NULL */
	enum bracket brackets[SQL_DEPTH_MAX + 1];
	struct open_call calls[SQL_DEPTH_MAX + 2];
	int angles;      /* open ones of ARRAY<…> and its like */
	struct buf *out; /* NULL: only the traps are wanted */
	size_t copied;
};

#define WIDENED_TYPES "NUMERIC DECIMAL DEC NUMBER FLOAT"

static bool is(struct sql_token t, const char *words)
{
	if (t.kind != SQL_TOK_WORD && t.kind != SQL_TOK_OP)
		return false;
	for (struct str rest = str_of(words), word; str_split(&rest, ' ', &word);)
		if (str_caseeq(t.text, word))
			return true;
	return false;
}

static enum sql_role role(const struct scan *s)
{
	return s->roles ? s->roles[s->p.t.at] : SQL_ROLE_UNKNOWN;
}

/* Replaces the text from byte `from` to the end of the current token. */
static void replace(struct scan *s, size_t from, const char *text)
{
	if (!s->out)
		return;
	(void)buf_add(s->out, s->p.sql.p + s->copied, from - s->copied);
	(void)buf_adds(s->out, text);
	s->copied = s->p.t.at + s->p.t.text.len;
}

static enum bracket opened(const struct scan *s)
{
	if (is(s->last, "CAST TRY_CAST"))
		return CAST_VALUE;
	if (is(s->last, "CONVERT"))
		return CONVERT_VALUE;
	if (!is(s->last, "FILES PROPERTIES"))
		return PLAIN;
	const struct sql_parser key = sql_ahead(&s->p);
	return is(sql_ahead(&key).t, "=") ? PROPERTIES : PLAIN;
}

static void track_brackets(struct scan *s)
{
	const struct sql_token t = s->p.t;
	enum bracket *b = &s->brackets[s->p.lx.depth];
	if (is(t, "( [ {"))
		*b = b[-1] == CAST_TYPE ? CAST_TYPE : opened(s);
	else if ((*b == CAST_VALUE && is(t, "AS")) || (*b == CONVERT_VALUE && is(t, "AS ,")))
		*b = CAST_TYPE;
	else if (is(t, "<"))
		s->angles += s->angles || (is(s->last, "ARRAY MAP") && !is(s->before_last, ".")) ||
		             (is(s->last, "STRUCT ROW") && is(s->before_last, "::"));
	else if (s->angles && is(t, "> >>"))
		s->angles -= s->angles > 1 ? (int)t.text.len : 1;
}

/* The lexer has read \" as an escape, so the name might not end where its writer meant. */
static void requote(struct scan *s)
{
	const struct sql_token t = s->p.t;
	if (memmem(t.text.p, t.text.len, "\\\"", 2)) {
		s->p.rc = sql_syntax_error(s->p.sql, t.at, s->p.err,
		                           "a name in double quotes cannot have a backslash before "
		                           "a quote; use backticks");
		return;
	}
	replace(s, t.at, t.at && s->p.sql.p[t.at - 1] == '`' ? " `" : "`");
	for (size_t i = 1; i + 1 < t.text.len; i += t.text.p[i] == '"' ? 2 : 1) {
		if (t.text.p[i] == '`')
			(void)buf_addc(s->out, '`');
		(void)buf_addc(s->out, t.text.p[i]);
	}
	(void)buf_adds(s->out,
	               s->copied < s->p.sql.len && s->p.sql.p[s->copied] == '`' ? "` " : "`");
}

/* A cast ignores the precision of FLOAT(53). `open` is at its parenthesis. */
static bool asks_for_double(const struct scan *s, const struct sql_parser *open)
{
	int64_t bits = 0;
	return role(s) != SQL_ROLE_TYPE && str_to_i64(sql_ahead(open).t.text, &bits) == 0 &&
	       bits > FLOAT_BITS;
}

static void widen_type(struct scan *s)
{
	const struct sql_parser next = sql_ahead(&s->p);
	const size_t from = s->p.t.at;
	const bool real = is(s->p.t, "FLOAT"),
		   in_type = s->angles || s->brackets[s->p.lx.depth] == CAST_TYPE,
		   is_field = next.t.kind == SQL_TOK_WORD && !is(next.t, "ARRAY"),
		   is_type =
			   role(s) == SQL_ROLE_TYPE || is(s->last, "::") || (in_type && !is_field),
		   is_literal = str_starts(next.t.text, "'") && !is(s->p.t, "NUMBER") &&
	                        !is(s->last, ".");
	if ((!is_type && !is_literal) || role(s) == SQL_ROLE_NAME ||
	    (is(next.t, "(") && !(real && asks_for_double(s, &next))))
		return;
	s->traps |= real ? SQL_TRAP_FLOAT : SQL_TRAP_NUMERIC;
	if (real || is_type) {
		replace(s, from, real ? "DOUBLE" : WIDE_DECIMAL);
		return;
	}
	autofree char *cast = xasprintf("CAST(%.*s AS " WIDE_DECIMAL ")", STR_ARG(next.t.text));
	sql_advance(&s->p);
	replace(s, from, cast);
}

static void mark_cast(struct scan *s)
{
	if (!is(s->last, "::") && !(s->brackets[s->p.lx.depth] == CAST_TYPE && is(s->last, "AS")))
		return;
	autofree char *type = xasprintf("STANDARD %.*s", STR_ARG(s->p.t.text));
	replace(s, s->p.t.at, type);
}

static void concatenate(struct scan *s)
{
	s->traps |= SQL_TRAP_PIPES;
	replace(s, s->p.t.at, s->p.last_end == s->p.t.at ? " OPERATOR(||)" : "OPERATOR(||)");
}

static struct str unquoted(struct sql_token t)
{
	const bool quoted = t.kind == SQL_TOK_STRING || t.kind == SQL_TOK_QUOTED;
	return quoted ? (struct str){ t.text.p + 1, t.text.len - 2 } : t.text;
}

/* At an opening parenthesis. The steps of a task have no roles, so the word before a table's name counts too. */
static const struct plan_standard_call *rule_of_call(const struct scan *s)
{
	const struct plan_standard_call *rule = plan_standard_call(unquoted(s->last));
	if (!rule || (s->roles && s->roles[s->last.at] != SQL_ROLE_UNKNOWN) ||
	    is(s->before_last, ". INTO OVERWRITE TABLE VIEW EXISTS LABEL"))
		return NULL;
	const bool is_epoch = str_caseeqs(unquoted(sql_ahead(&s->p).t), "epoch");
	return rule->when != PLAN_STANDARD_FOR_EPOCH || is_epoch ? rule : NULL;
}

static bool next_is_positive(const struct scan *s)
{
	const struct sql_parser next = sql_ahead(&s->p);
	int64_t n = 0;
	return str_to_i64(next.t.text, &n) == 0 && n > 0 && is(sql_ahead(&next).t, ") , FOR");
}

static void mark_call(struct scan *s, const struct open_call *c)
{
	if (!c->rule || (c->rule->when == PLAN_STANDARD_WITH_OPTIONS && c->argument < 3) ||
	    is(s->last, "( ,") || (is(s->before_last, "USING") && is(s->last, "STANDARD")))
		return;
	/* The blanks before the parenthesis are part of the column's name. */
	const size_t from = s->p.last_end;
	autofree char *text =
		xasprintf(" USING STANDARD%.*s)", (int)(s->p.t.at - from), s->p.sql.p + from);
	replace(s, from, text);
}

static void track_calls(struct scan *s)
{
	const struct sql_token t = s->p.t;
	struct open_call *c = &s->calls[s->p.lx.depth];
	if (is(t, "( [ {")) {
		*c = (struct open_call){ .rule = is(t, "(") ? rule_of_call(s) : NULL };
	} else if (is(t, ")")) {
		mark_call(s, c + 1);
	} else if (c->rule && is(t, ", FROM") && !is(s->last, "DISTINCT")) {
		c->argument++;
		if (c->argument == 1 && c->rule->when == PLAN_STANDARD_UNLESS_POSITIVE &&
		    next_is_positive(s))
			c->rule = NULL;
	}
}

/* Only the query parser knows $tag$…$tag$ as a string. */
static void skip_dollar_quoted(struct scan *s)
{
	const struct str word = s->p.t.text;
	const char *second = memchr(word.p + 1, '$', word.len - 1);
	if (!second)
		return;
	const size_t tag = (size_t)(second + 1 - word.p);
	const char *end = memmem(second + 1, s->p.sql.len - s->p.t.at - tag, word.p, tag);
	while (end && s->p.t.kind != SQL_TOK_END && s->p.sql.p + s->p.lx.at <= end)
		sql_advance(&s->p);
}

static void translate_token(struct scan *s)
{
	const struct sql_token t = s->p.t;
	const bool standard = s->modes & SQL_MODE_STANDARD;
	if (*t.text.p == '"') {
		if (s->out && role(s) != SQL_ROLE_STRING &&
		    !(is(s->last, "OUTFILE") && is(s->before_last, "INTO")) &&
		    s->brackets[s->p.lx.depth] != PROPERTIES)
			requote(s);
	} else if (*t.text.p == '$') {
		skip_dollar_quoted(s);
	} else if (standard && is(t, "||") && !is(s->last, "(")) {
		concatenate(s);
	} else if (standard && is(t, WIDENED_TYPES)) {
		widen_type(s);
	} else if (standard && is(t, "TINYINT SMALLINT INT INTEGER BIGINT LARGEINT INT4 INT8 TEXT "
	                             "STRING VARCHAR CHAR CHARACTER BOOL BOOLEAN")) {
		mark_cast(s);
	} else {
		track_brackets(s);
	}
}

static int scan(struct scan *s, struct str sql, struct err *err)
{
	autofree uint8_t *roles = NULL;
	sql_parser_init(&s->p, sql, err);
	/* The grammar of statements leaves these to the query parser. */
	if (s->p.t.kind != SQL_TOK_END && !is(s->p.t, "( SELECT WITH VALUES UPDATE DELETE MERGE")) {
		s->roles = roles = xcalloc(sql.len + 1, 1);
		int rc = sql_statement_roles(sql, roles, err);
		/* A statement with ? may parse only once it has its values. */
		if (rc < 0 && memchr(sql.p, '"', sql.len))
			return rc;
	}
	for (; s->p.rc == 0 && s->p.t.kind != SQL_TOK_END; sql_advance(&s->p)) {
		if (s->out && s->modes & SQL_MODE_STANDARD)
			track_calls(s);
		translate_token(s);
		s->before_last = s->last;
		s->last = s->p.t;
	}
	return s->p.rc;
}

/* Spares most statements the scan. */
static bool may_have_trap(struct str sql)
{
	struct sql_lexer lx;
	struct sql_token t;
	for (sql_lex_init(&lx, sql); sql_lex_next(&lx, &t, NULL) == 0 && t.kind != SQL_TOK_END;) {
		const int first = *t.text.p | ('a' - 'A');
		if (*t.text.p == '$') /* Only the scan knows where such a string ends. */
			return true;
		if ((first == '|' || first == 'n' || first == 'd' || first == 'f') &&
		    is(t, "|| " WIDENED_TYPES))
			return true;
		sql_lex_skip_rows(&lx, &t);
	}
	return false;
}

/* The text starts with a comment that was meant as #>, #>> or #-. */
static bool is_path_operator(struct str text)
{
	const size_t len = str_starts(text, "#>>") ? 3 : 2;
	if (!str_starts(text, "#>") && !str_starts(text, "#-"))
		return false;
	const struct str rest = str_trim((struct str){ text.p + len, text.len - len });
	return str_starts(rest, "'") || str_starts(rest, "ARRAY[") || str_starts(rest, "array[");
}

static bool may_end_operand(struct sql_token t)
{
	return t.kind != SQL_TOK_OP || is(t, ") ]");
}

int sql_standard_check_comments(struct str sql, struct err *err)
{
	struct sql_lexer lx;
	struct sql_token t;
	if (!sql.len || !memchr(sql.p, '#', sql.len))
		return 0;
	sql.len = (size_t)(str_trim(sql).p - sql.p) + str_trim(sql).len;
	for (sql_lex_init(&lx, sql); sql_lex_next(&lx, &t, NULL) == 0 && t.kind != SQL_TOK_END;) {
		const struct str rest = str_trim((struct str){ sql.p + lx.at, sql.len - lx.at });
		if (may_end_operand(t) && is_path_operator(rest))
			return sql_syntax_error(sql, (size_t)(rest.p - sql.p), err,
			                        "the operators #>, #>> and #- are not supported; "
			                        "write doc -> 'a' ->> 'b', or use json_remove()");
	}
	return 0;
}

static bool drops_backslash(struct str literal)
{
	for (size_t i = 0; i + 1 < literal.len; i += literal.p[i] == '\\' ? 2 : 1)
		if (literal.p[i] == '\\' && !strchr("0bnrtZ%_'\"\\", literal.p[i + 1]))
			return true;
	return false;
}

unsigned sql_standard_lexical_traps(struct str sql)
{
	struct sql_lexer lx;
	struct sql_token t;
	unsigned traps = 0;
	for (sql_lex_init(&lx, sql); sql_lex_next(&lx, &t, NULL) == 0 && t.kind != SQL_TOK_END;) {
		const struct str rest = { sql.p + lx.at, sql.len - lx.at };
		if (may_end_operand(t) && (str_starts(rest, "#") || str_starts(rest, " #")))
			traps |= SQL_TRAP_HASH;
		if (t.kind == SQL_TOK_STRING && drops_backslash(t.text))
			traps |= SQL_TRAP_BACKSLASH;
	}
	return traps;
}

int sql_standard_translate(struct str *sql, unsigned modes, struct buf *to, struct err *err)
{
	if (!(modes & SQL_MODE_ANSI_QUOTES))
		return 0;
	if (modes & SQL_MODE_STANDARD && sql_standard_check_comments(*sql, err) < 0)
		return SQL_ERR(1064);
	struct scan s = { .modes = modes, .out = to };
	int rc = scan(&s, *sql, err);
	if (rc < 0 || !s.copied)
		return rc;
	(void)buf_add(to, sql->p + s.copied, sql->len - s.copied);
	if (to->overflow)
		return err_set(err, SQL_ERR(1064), "The statement is too long");
	*sql = buf_str(to);
	return 0;
}

unsigned sql_standard_traps(struct str sql)
{
	if (!may_have_trap(sql))
		return 0;
	struct scan s = { .modes = SQL_MODE_STANDARD };
	(void)scan(&s, sql, &(struct err)ERR_INIT);
	return s.traps;
}
