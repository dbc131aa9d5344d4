#include "engine/parser/dialect/normalise.h"

#include <errno.h>
#include <string.h>

#include "engine/parser/dialect/keyword.h"
#include "engine/parser/dialect/lex.h"
#include "engine/parser/dialect/mode.h"
#include "engine/parser/dialect/nested.h"
#include "engine/parser/dialect/normalise_priv.h"
#include "engine/common/sqlerr.h"
#include "lib/base/mem.h"
#include "lib/base/vec.h"

int sql_norm_refuse(struct sql_norm *n, const struct sql_token *t, const char *what)
{
	return sql_syntax_error(n->sql, t->at, n->err, "%s", what);
}

int sql_norm_insert(struct sql_norm *n, size_t at, const char *text, size_t len)
{
	if (buf_add(n->out, text, len) < 0)
		return -E2BIG;
	memmove(n->out->p + at + len, n->out->p + at, n->out->len - len - at);
	memcpy(n->out->p + at, text, len);
	return 0;
}

/* The token with its quotes changed: doubled inside. */
static int put_quoted(struct sql_norm *n, const struct sql_token *t, char quote)
{
	_cleanup_buf_ struct buf value = BUF_INIT(SQL_TEXT_MAX);
	int rc = sql_token_bytes(t, &value);
	if (rc < 0 || memchr(buf_cstr(&value), '\0', value.len))
		return sql_norm_refuse(n, t, "a zero byte or too long a text inside quotes");
	if (quote == '"' && value.len == 0)
		return sql_norm_refuse(n, t, "a name is empty");
	(void)buf_addc(n->out, quote);
	for (size_t i = 0; i < value.len; i++) {
		if (value.p[i] == quote)
			(void)buf_addc(n->out, quote);
		(void)buf_addc(n->out, value.p[i]);
	}
	return buf_addc(n->out, quote);
}

int sql_norm_advance(struct sql_norm *n, struct sql_token *ret)
{
	*ret = n->last = n->next;
	return sql_lex_next(&n->lx, &n->next, n->err);
}

static bool ends_expression(const struct sql_token *t)
{
	return t->kind == SQL_TOK_NUMBER || t->kind == SQL_TOK_QUOTED || sql_norm_op(t, ")");
}

/* _binary 'bytes' is x'62797465'. */
static int put_hex(struct sql_norm *n, struct str bytes)
{
	(void)buf_adds(n->out, "x'");
	for (size_t i = 0; i < bytes.len; i++)
		(void)buf_addf(n->out, "%02x", (unsigned char)bytes.p[i]);
	return buf_addc(n->out, '\'');
}

/* Some drivers write bytes in quotes as they are: what holds a zero byte is no text. */
static bool put_bytes(struct sql_norm *n, const struct sql_token *t, bool always, int *ret)
{
	if (!always && !memchr(t->text.p, '\0', t->text.len) &&
	    !memmem(t->text.p, t->text.len, "\\0", 2))
		return false;
	_cleanup_buf_ struct buf value = BUF_INIT(SQL_TEXT_MAX);
	*ret = sql_token_bytes(t, &value);
	if (*ret < 0 || (!always && !memchr(buf_cstr(&value), '\0', value.len)))
		return false;
	*ret = put_hex(n, (struct str){ buf_cstr(&value), value.len });
	return true;
}

/* 'a' "b" is one string; after AS or an expression a string is an alias. */
static int put_string(struct sql_norm *n, struct sql_token *t)
{
	if (sql_norm_word(&n->back[0], "AS") || ends_expression(&n->back[0]))
		return put_quoted(n, t, '"');
	size_t at = n->out->len;
	int rc = 0;
	if (n->next.kind != SQL_TOK_STRING && put_bytes(n, t, false, &rc))
		return rc;
	rc = put_quoted(n, t, '\'');
	while (rc == 0 && n->next.kind == SQL_TOK_STRING) {
		rc = sql_norm_advance(n, t);
		n->out->len--; /* the closing quote of the one before */
		size_t joint = n->out->len;
		if (rc == 0)
			rc = put_quoted(n, t, '\'');
		if (rc == 0) { /* and the opening one of this */
			memmove(n->out->p + joint, n->out->p + joint + 1, n->out->len - joint - 1);
			n->out->p[--n->out->len] = '\0';
		}
	}
	if (rc < 0)
		return rc;
	struct str text = { n->out->p + at, n->out->len - at };
	if (sql_norm_word(&n->back[0], "LIKE") && memchr(text.p, '\\', text.len) &&
	    !sql_norm_word(&n->next, "ESCAPE"))
		rc = buf_adds(n->out, " ESCAPE '\\'");
	return rc;
}

/* a NOT REGEXP b: DuckDB's operators are ~ and !~. */
static int put_regexp(struct sql_norm *n)
{
	if (!sql_norm_word(&n->back[0], "NOT"))
		return buf_adds(n->out, " ~ ");
	n->out->len = n->back_at;
	return buf_adds(n->out, " !~ ");
}

/* SEPARATOR 'x' becomes the last argument, separator('x'), which stands before ORDER BY. */
static int put_separator(struct sql_norm *n, struct sql_frame *f)
{
	struct sql_token t;
	int rc = sql_norm_advance(n, &t);
	if (rc < 0)
		return rc;
	if (t.kind != SQL_TOK_STRING)
		return sql_norm_refuse(n, &t, "SEPARATOR takes a string constant");
	size_t end = n->out->len;
	(void)buf_adds(n->out, ", separator(");
	rc = put_quoted(n, &t, '\'');
	if (rc < 0)
		return rc;
	(void)buf_adds(n->out, ") ");
	autofree char *text = xstrndup(n->out->p + end, n->out->len - end);
	n->out->len = end;
	return sql_norm_insert(n, f->order_at ? f->order_at : end, text, strlen(text));
}

/* LIMIT a, b: the first number, which is in the output, goes behind the second. */
static int put_limit_comma(struct sql_norm *n, struct sql_frame *f)
{
	struct sql_token t;
	int rc = sql_norm_advance(n, &t);
	if (rc < 0)
		return rc;
	if (t.kind != SQL_TOK_NUMBER)
		return sql_norm_refuse(n, &t, "LIMIT a, b takes two numbers");
	autofree char *offset = xstrndup(n->out->p + f->limit_at, n->out->len - f->limit_at);
	n->out->len = f->limit_at;
	f->limit_at = 0;
	return buf_addf(n->out, " %.*s OFFSET%s", STR_ARG(t.text), offset);
}

/* INTERVAL n DAY: DuckDB wants parentheses around what is no plain number or string. */
static int put_interval(struct sql_norm *n)
{
	struct sql_token t = n->next;
	n->frames.v[n->frames.n - 1].interval = true;
	(void)buf_adds(n->out, "INTERVAL ");
	bool sign = sql_norm_op(&t, "-") || sql_norm_op(&t, "+");
	bool name = t.kind == SQL_TOK_WORD || t.kind == SQL_TOK_QUOTED;
	if (!sign && !name)
		return 0;
	(void)buf_addc(n->out, '(');
	struct sql_lexer ahead = n->lx;
	struct sql_token after;
	struct err unused = ERR_INIT;
	if (t.kind == SQL_TOK_WORD && sql_lex_next(&ahead, &after, &unused) == 0 &&
	    sql_norm_op(&after, "(")) { /* a function, whose end closes it */
		n->frames.v[n->frames.n - 1].interval = false;
		n->amount = true;
		return 0;
	}
	int rc = sql_norm_advance(n, &t);
	if (rc == 0 && sign) {
		(void)buf_add(n->out, t.text.p, t.text.len);
		rc = sql_norm_advance(n, &t);
	}
	for (;; rc = sql_norm_advance(n, &t)) {
		if (rc < 0)
			return rc;
		if (t.kind == SQL_TOK_QUOTED)
			rc = put_quoted(n, &t, '"');
		else if (t.kind == SQL_TOK_STRING)
			rc = put_quoted(n, &t, '\'');
		else
			rc = buf_add(n->out, t.text.p, t.text.len);
		if (rc < 0 || (!sql_norm_op(&n->next, ".") && !sql_norm_op(&t, ".")))
			break;
	}
	return rc < 0 ? rc : buf_addc(n->out, ')');
}

/* TABLE(f(x)), ARRAY<INT>, x -> x + 1. *ret_done: it was one of them. */
static int put_nested_word(struct sql_norm *n, const struct sql_token *t, bool *ret_done)
{
	const struct sql_ahead at = { &n->lx, &n->last, &n->next };
	bool call = sql_norm_op(&n->next, "(");
	*ret_done = true;
	if (sql_norm_word(t, "LATERAL") && call)
		return sql_norm_refuse(n, t, "LATERAL (SELECT …) is not supported");
	if (sql_norm_word(t, "LATERAL") ||
	    (sql_norm_word(t, "ARRAY") && sql_norm_op(&n->next, "[")))
		return 0;
	if (sql_norm_word(t, "FILES") && call)
		return sql_norm_files(n);
	if (sql_norm_word(t, "TABLE") && n->frames.v[n->frames.n - 1].from && call) {
		struct sql_token open;
		vec_push(&n->frames, (struct sql_frame){ .unseen = true });
		return sql_norm_advance(n, &open);
	}
	if (sql_norm_op(&n->next, "<") &&
	    (sql_norm_word(t, "ARRAY") || sql_norm_word(t, "MAP") || sql_norm_word(t, "STRUCT")))
		return sql_norm_type(n);
	if (sql_norm_word(t, "IGNORE") && sql_norm_word(&n->next, "NULLS"))
		return sql_norm_ignore_nulls(n);
	if (sql_norm_word(t, "TIMESTAMP") && call && !n->frames.v[n->frames.n - 1].type)
		return buf_adds(n->out, "to_moment");
	*ret_done = false;
	return sql_norm_op(&n->next, "->") ? sql_lambda_head(&at, n->out, ret_done, n->err) : 0;
}

/* Words that are spelled otherwise. *ret_done: it was one of them. */
static int put_keyword(struct sql_norm *n, const struct sql_token *t, bool *ret_done)
{
	static const struct {
		const char *from, *to;
	} words[] = { { "DIV", " // " }, { "MOD", " % " } };
	struct sql_frame *f = &n->frames.v[n->frames.n - 1];
	bool call = sql_norm_op(&n->next, "(");
	*ret_done = true;
	for (size_t i = 0; i < ARRAY_LEN(words); i++) {
		if (sql_norm_word(t, words[i].from) && (!call || ends_expression(&n->back[0])))
			return buf_adds(n->out, words[i].to);
	}
	if (sql_norm_word(t, "REGEXP") && !call)
		return put_regexp(n);
	if (sql_norm_word(t, "RLIKE"))
		return put_regexp(n);
	if (sql_norm_word(t, "INTERVAL") && !sql_norm_op(&n->next, ")") &&
	    !sql_norm_op(&n->next, ","))
		return put_interval(n);
	if (sql_norm_word(t, "MINUS") && sql_norm_word(&n->next, "SELECT"))
		return buf_adds(n->out, "EXCEPT");
	if (sql_norm_word(t, "SEPARATOR") && f->concat)
		return put_separator(n, f);
	if (sql_norm_word(t, "CHAR") && call && !f->type)
		return buf_adds(n->out, "chr");
	if (sql_norm_word(t, "TO_DAYS") &&
	    call) /* the parser makes calls of that name of INTERVAL */
		return buf_adds(n->out, "day_number");
	if (sql_norm_word(t, "CONVERT") && call)
		return buf_adds(n->out, "CAST");
	if (sql_norm_word(t, "USING") && f->convert) { /* a character set: there is one */
		struct sql_token charset;
		(void)buf_adds(n->out, "AS VARCHAR");
		return sql_norm_advance(n, &charset);
	}
	if (sql_norm_word(t, "_binary") && n->next.kind == SQL_TOK_STRING) {
		struct sql_token bytes;
		int rc = sql_norm_advance(n, &bytes);
		(void)put_bytes(n, &bytes, true, &rc);
		return rc;
	}
	if ((sql_norm_word(t, "SEMI") || sql_norm_word(t, "ANTI")) &&
	    sql_norm_word(&n->back[0], "LEFT")) {
		n->out->len = n->back_at; /* LEFT SEMI JOIN: what DuckDB calls SEMI JOIN */
		(void)buf_addc(n->out, ' ');
	}
	if (sql_norm_word(t, "FROM") && sql_norm_word(&n->next, "DUAL")) {
		struct sql_token dual;
		return sql_norm_advance(n, &dual);
	}
	int rc = put_nested_word(n, t, ret_done);
	if (rc < 0 || *ret_done)
		return rc;
	*ret_done = true;
	if (f->type && (sql_norm_word(t, "INTEGER") || sql_norm_word(t, "INT")) &&
	    (sql_norm_word(&n->back[0], "SIGNED") || sql_norm_word(&n->back[0], "UNSIGNED")))
		return 0;
	*ret_done = false;
	return 0;
}

/* Whether a value is to come, and not what stands behind one. */
static bool wants_value(const struct sql_token *back)
{
	static const char *const words[] = { "SELECT", "DISTINCT", "CASE", "WHEN",
		                             "THEN",   "ELSE",     "AND",  "OR",
		                             "NOT",    "IN",       "LIKE", "BETWEEN",
		                             "BY",     "WHERE",    "ON",   "HAVING" };
	if (back->kind == SQL_TOK_OP)
		return !strchr(")]}", back->text.p[0]);
	for (size_t i = 0; i < ARRAY_LEN(words); i++) {
		if (sql_norm_word(back, words[i]))
			return true;
	}
	return false;
}

/* Whether a word is a name here that DuckDB would take for one of its keywords. */
static bool is_name(struct sql_norm *n, const struct sql_token *t)
{
	struct sql_frame *f = &n->frames.v[n->frames.n - 1];
	const struct sql_token *back = &n->back[0];
	if (sql_norm_word(t, "END")) { /* of a CASE, or a column's name */
		if (!f->cases || wants_value(back))
			return true;
		f->cases--;
		return false;
	}
	if (sql_norm_word(t, "OFFSET"))
		return n->next.kind != SQL_TOK_NUMBER && !sql_norm_op(&n->next, "(");
	if (sql_keyword_hard(t->text))
		return !sql_norm_op(&n->next, "(");
	if (!sql_keyword_soft(t->text))
		return false;
	if (f->interval) {
		f->interval = false;
		return false;
	}
	bool ends = n->next.kind == SQL_TOK_END || sql_norm_op(&n->next, ",") ||
	            sql_norm_word(&n->next, "FROM");
	return ends && !f->type &&
	       (ends_expression(back) || back->kind == SQL_TOK_WORD ||
	        back->kind == SQL_TOK_STRING);
}

static int put_word(struct sql_norm *n, const struct sql_token *t)
{
	bool done;
	int rc = sql_norm_from_word(n, t, &done);
	if (rc == 0 && !done)
		rc = put_keyword(n, t, &done);
	if (rc < 0 || done)
		return rc;
	struct sql_frame *f = &n->frames.v[n->frames.n - 1];
	if (sql_norm_word(t, "AS") && f->cast)
		f->type = true;
	if (sql_norm_word(t, "ORDER") && f->concat)
		f->order_at = n->out->len;
	f->cases += sql_norm_word(t, "CASE");
	if (sql_norm_word(t, "LIMIT"))
		f->limit_at = n->out->len + t->text.len;
	if (sql_norm_word(t, "JOIN") && f->from)
		sql_norm_join(n, f);
	if ((sql_norm_word(t, "ON") || sql_norm_word(t, "USING")) && f->from)
		sql_norm_condition(n, f);
	if (is_name(n, t))
		return put_quoted(n, t, '"');
	return buf_add(n->out, t->text.p, t->text.len);
}

/* ! binds tighter than any other operator, NOT looser than a comparison: parentheses around the operand. */
static int put_not(struct sql_norm *n, struct sql_frame *f)
{
	if (sql_norm_word(&n->next, "CASE")) /* its end is far */
		return buf_adds(n->out, " NOT ");
	f->nots++;
	return buf_adds(n->out, "(NOT ");
}

/* After the token t: whether the operand of ! ends here. */
static int end_nots(struct sql_norm *n, const struct sql_token *t)
{
	struct sql_frame *f = &n->frames.v[n->frames.n - 1];
	bool prefix = t->kind == SQL_TOK_OP && !sql_norm_op(t, ")");
	if (!f->nots || prefix || sql_norm_op(&n->next, ".") || sql_norm_op(&n->next, "("))
		return 0;
	for (; f->nots; f->nots--)
		(void)buf_addc(n->out, ')');
	return n->out->overflow ? -E2BIG : 0;
}

/* JOIN [broadcast] t, JOIN [skew|t.a(1, 2)] t: how to join is the planner's to say. */
static int skip_hint(struct sql_norm *n)
{
	struct sql_token t;
	int rc = sql_norm_advance(n, &t);
	if (rc == 0 && t.kind != SQL_TOK_WORD)
		return sql_norm_refuse(n, &t, "a hint of a join is a word in brackets");
	while (rc == 0 && !sql_norm_op(&t, "]") && t.kind != SQL_TOK_END)
		rc = sql_norm_advance(n, &t);
	return rc;
}

/* j->'path': as a subscript it binds to what is before it; allow.c knows the form. */
static int put_arrow(struct sql_norm *n)
{
	struct sql_token t;
	int rc = sql_norm_advance(n, &t);
	if (rc == 0 && t.kind != SQL_TOK_STRING)
		return sql_norm_refuse(
			n, &t,
			"-> takes a path in quotes, or is behind the parameters of a function");
	(void)buf_adds(n->out, "[[");
	if (rc == 0)
		rc = put_quoted(n, &t, '\'');
	return rc < 0 ? rc : buf_adds(n->out, "]]");
}

static int put_parenthesis(struct sql_norm *n, const struct sql_token *t, const struct sql_frame *f)
{
	const struct sql_token *back = &n->back[0];
	const struct sql_ahead at = { &n->lx, &n->last, &n->next };
	bool tables = sql_norm_begins_tables(n, f), lambda = false;
	bool argument = sql_norm_op(back, "(") || sql_norm_op(back, ","); /* not f(j)->'a' */
	if (argument && sql_norm_op(t, "(") && n->next.kind == SQL_TOK_WORD) {
		int rc = sql_lambda_head(&at, n->out, &lambda, n->err);
		if (rc < 0 || lambda)
			return rc;
	}
	if (sql_norm_op(t, "("))
		vec_push(&n->frames,
		         (struct sql_frame){ .cast = sql_norm_word(back, "CAST") ||
		                                     sql_norm_word(back, "TRY_CAST"),
		                             .convert = sql_norm_word(back, "CONVERT"),
		                             .concat = sql_norm_word(back, "GROUP_CONCAT"),
		                             .amount = n->amount,
		                             .from = tables,
		                             .tables = tables });
	n->amount = n->amount && !sql_norm_op(t, "(");
	if (sql_norm_op(t, ")") && n->frames.n > 1) {
		const struct sql_frame *over = &n->frames.v[--n->frames.n];
		(void)buf_adds(n->out, over->ignore_nulls ? " IGNORE NULLS" : "");
		if (over->unseen)
			return 0;
		if (over->amount && sql_norm_word(&n->next, "OVER")) {
			n->amount = true; /* up to the end of the window */
		} else if (over->amount) {
			n->frames.v[n->frames.n - 1].interval = true;
			return buf_adds(n->out, "))");
		}
	}
	return buf_add(n->out, t->text.p, t->text.len);
}

static int put_op(struct sql_norm *n, const struct sql_token *t)
{
	static const struct {
		const char *from, *to;
	} ops[] = { { "<=>", " IS NOT DISTINCT FROM " }, { "&&", " AND " }, { "||", " OR " } };
	struct sql_frame *f = &n->frames.v[n->frames.n - 1];
	if (sql_norm_op(t, "!"))
		return put_not(n, f);
	bool concat = n->modes & SQL_MODE_PIPES_AS_CONCAT && sql_norm_op(t, "||");
	for (size_t i = 0; i < ARRAY_LEN(ops) && !concat; i++) {
		if (sql_norm_op(t, ops[i].from))
			return buf_adds(n->out, ops[i].to);
	}
	/* t[_META_]: how the answer is found is the planner's to say, too. */
	if (sql_norm_op(t, "[") &&
	    (sql_norm_word(&n->back[0], "JOIN") || sql_norm_word(&n->next, "_META_") ||
	     sql_norm_word(&n->next, "_SYNC_MV_")))
		return skip_hint(n);

	if (sql_norm_op(t, "->"))
		return put_arrow(n);
	n->braces += sql_norm_op(t, "{") && sql_norm_word(&n->back[0], "MAP");
	if ((strchr(":{}", t->text.p[0]) && (!n->braces || sql_norm_op(t, "::"))) ||
	    sql_norm_op(t, "->>") || sql_norm_op(t, "=>"))
		return sql_norm_refuse(n, t, "not an operator here");
	n->braces -= sql_norm_op(t, "}");
	if (strchr("[]{}", t->text.p[0]))
		return sql_norm_bracket(n, t);
	if (sql_norm_op(t, ",") && f->limit_at && n->back[0].kind == SQL_TOK_NUMBER &&
	    sql_norm_word(&n->back[1], "LIMIT"))
		return put_limit_comma(n, f);
	if (sql_norm_op(t, ",") && f->tables) {
		f->comma = true;
		return buf_adds(n->out, " CROSS JOIN ");
	}
	if (sql_norm_op(t, ",") && f->convert) {
		f->type = true;
		return buf_adds(n->out, " AS ");
	}
	return put_parenthesis(n, t, f);
}

/* 0x4a is bytes, as x'4a' is. */
static int put_number(struct sql_norm *n, const struct sql_token *t)
{
	if (t->text.len < 3 || !str_caseeqs((struct str){ t->text.p, 2 }, "0x"))
		return buf_add(n->out, t->text.p, t->text.len);
	return buf_addf(n->out, "x'%s%.*s'", t->text.len % 2 ? "0" : "", (int)t->text.len - 2,
	                t->text.p + 2);
}

static int put(struct sql_norm *n, struct sql_token *t)
{
	switch (t->kind) {
	case SQL_TOK_WORD:
		return put_word(n, t);
	case SQL_TOK_STRING:
		return put_string(n, t);
	case SQL_TOK_QUOTED:
		return put_quoted(n, t, '"');
	case SQL_TOK_NUMBER:
		return put_number(n, t);
	case SQL_TOK_OP:
		return put_op(n, t);
	case SQL_TOK_SYSVAR:
	case SQL_TOK_USERVAR:
		return sql_norm_refuse(n, t, "variables inside a query are not supported");
	case SQL_TOK_PARAM:
		return sql_norm_refuse(n, t, "? without a value");
	case SQL_TOK_END:
		break;
	}
	return 0;
}

static int normalise(struct sql_norm *n)
{
	size_t end = 0; /* of the token before, in the text */
	int rc = sql_lex_next(&n->lx, &n->next, n->err);
	while (rc == 0 && n->next.kind != SQL_TOK_END) {
		struct sql_token t;
		rc = sql_norm_advance(n, &t);
		if (rc < 0)
			return rc;
		rc = sql_norm_follow_from(n, &t);
		if (rc < 0)
			return n->err->code ? rc
			                    : sql_norm_refuse(n, &t, "the statement is too long");
		if (sql_norm_op(&t, ";") && n->next.kind == SQL_TOK_END)
			return 0;
		size_t at = n->out->len;
		/* One space where there was white space or a comment: names of columns come from this text. */
		if (at > 0 && t.at > end)
			(void)buf_addc(n->out, ' ');
		rc = put(n, &t);
		if (rc == 0)
			rc = end_nots(n, &n->last);
		if (rc < 0)
			return n->err->code ? rc
			                    : sql_norm_refuse(n, &t, "the statement is too long");
		end = n->last.at + n->last.text.len;
		n->back[1] = n->back[0];
		n->back[0] = n->last;
		n->back_at = at;
	}
	return rc < 0 ? rc : sql_norm_end_joins(n, &n->frames.v[0]);
}

int sql_normalise(struct str sql, unsigned modes, struct buf *out, struct err *err)
{
	struct err own = ERR_INIT;
	struct sql_norm n = { .sql = sql, .modes = modes, .out = out, .err = err ? err : &own };
	n.err->code = 0;
	sql_lex_init(&n.lx, sql);
	vec_push(&n.frames, (struct sql_frame){ 0 });
	int rc = normalise(&n);
	vec_free(&n.frames);
	for (size_t i = 0; i < n.literals.n; i++)
		free(n.literals.v[i].type);
	vec_free(&n.literals);
	return rc;
}
