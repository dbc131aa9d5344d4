#include "engine/parser/dialect/nested.h"

#include <errno.h>

#include "lib/base/buf.h"
#include "lib/base/mem.h"

enum { LEVELS = 32, PARAMETERS = 16 };

struct reading {
	const struct sql_ahead *at;
	struct buf *out;
	struct err *err;
	int closed; /* of >>: the second half is still to be taken */
};

static int advance(const struct sql_ahead *at, struct err *err)
{
	*at->last = *at->next;
	return sql_lex_next(at->lx, at->next, err);
}

static bool is_op(const struct sql_token *t, const char *op)
{
	return t->kind == SQL_TOK_OP && str_eqs(t->text, op);
}

static int wanted(const struct reading *r, const char *what)
{
	return sql_syntax_error(r->at->lx->sql, r->at->next->at, r->err, "%s is expected", what);
}

static bool ends(const struct reading *r)
{
	return r->closed > 0 || is_op(r->at->next, ">") || is_op(r->at->next, ">>");
}

static int close_type(struct reading *r)
{
	if (r->closed > 0) {
		r->closed--;
		return 0;
	}
	if (!ends(r))
		return wanted(r, "> behind a type");
	r->closed = is_op(r->at->next, ">>");
	return advance(r->at, r->err);
}

static int type(struct reading *r, int level);

/* INT, DECIMAL(10, 2) */
static int plain(struct reading *r)
{
	if (r->at->next->kind != SQL_TOK_WORD)
		return wanted(r, "a type");
	(void)buf_add(r->out, r->at->next->text.p, r->at->next->text.len);
	int rc = advance(r->at, r->err);
	if (rc < 0 || !is_op(r->at->next, "("))
		return rc;
	do {
		(void)buf_add(r->out, r->at->next->text.p, r->at->next->text.len);
		rc = advance(r->at, r->err);
	} while (rc == 0 && !is_op(r->at->last, ")") && r->at->next->kind != SQL_TOK_END);
	return rc;
}

static int fields(struct reading *r, int level, bool named)
{
	for (;;) {
		int rc = 0;
		if (named) {
			_cleanup_buf_ struct buf name = BUF_INIT(1024);
			if ((r->at->next->kind != SQL_TOK_WORD &&
			     r->at->next->kind != SQL_TOK_QUOTED) ||
			    sql_token_bytes(r->at->next, &name) < 0)
				return wanted(r, "the name of a field");
			(void)buf_addc(r->out, '"');
			for (size_t i = 0; i < name.len; i++)
				(void)buf_addf(r->out, name.p[i] == '"' ? "\"%c" : "%c", name.p[i]);
			(void)buf_adds(r->out, "\" ");
			rc = advance(r->at, r->err);
		}
		if (rc == 0)
			rc = type(r, level + 1);
		if (rc < 0 || r->closed || !is_op(r->at->next, ","))
			return rc;
		(void)buf_adds(r->out, ", ");
		rc = advance(r->at, r->err);
		if (rc < 0)
			return rc;
	}
}

/* Behind the word and before its <. */
static int inside(struct reading *r, struct str word, int level)
{
	bool array = str_caseeqs(word, "ARRAY"), map = str_caseeqs(word, "MAP");
	if (level > LEVELS)
		return wanted(r, "a type of fewer levels");
	int rc = advance(r->at, r->err);
	(void)buf_adds(r->out, array ? "" : map ? "MAP(" : "STRUCT(");
	if (rc == 0)
		rc = array ? type(r, level + 1) : fields(r, level, !map);
	if (rc == 0)
		rc = close_type(r);
	return rc < 0 ? rc : buf_adds(r->out, array ? "[]" : ")");
}

static int type(struct reading *r, int level)
{
	static const char *const words[] = { "ARRAY", "MAP", "STRUCT" };
	const struct sql_token t = *r->at->next;
	for (size_t i = 0; i < ARRAY_LEN(words); i++) {
		if (t.kind != SQL_TOK_WORD || !str_caseeqs(t.text, words[i]))
			continue;
		int rc = advance(r->at, r->err);
		if (rc == 0 && !is_op(r->at->next, "<"))
			return wanted(r, "< and a type");
		return rc < 0 ? rc : inside(r, t.text, level);
	}
	return plain(r);
}

int sql_nested_type(const struct sql_ahead *at, struct buf *out, struct err *err)
{
	struct reading r = { .at = at, .out = out, .err = err };
	int rc = inside(&r, at->last->text, 0);
	return rc == 0 && r.closed ? wanted(&r, "< before >>") : rc;
}

int sql_lambda_head(const struct sql_ahead *at, struct buf *out, bool *ret_done, struct err *err)
{
	struct sql_lexer lx = *at->lx;
	struct sql_token last = *at->last, next = *at->next;
	const struct sql_ahead look = { &lx, &last, &next };
	struct err ignored = ERR_INIT;
	_cleanup_buf_ struct buf names = BUF_INIT(4096);
	bool many = is_op(&last, "(");
	*ret_done = false;
	for (int n = 0; n < PARAMETERS; n++) {
		if (many && advance(&look, &ignored) < 0)
			return 0;
		if (last.kind != SQL_TOK_WORD)
			return 0;
		(void)buf_addf(&names, "%s\"%.*s\"", n ? ", " : "", STR_ARG(last.text));
		if (!many || !is_op(&next, ","))
			break;
		if (advance(&look, &ignored) < 0)
			return 0;
	}
	if (many && (!is_op(&next, ")") || advance(&look, &ignored) < 0))
		return 0;
	if (!is_op(&next, "->") || advance(&look, &ignored) < 0 ||
	    (!many && next.kind == SQL_TOK_STRING)) /* a value under a path */
		return 0;
	*at->lx = lx;
	*at->last = last;
	*at->next = next;
	*ret_done = true;
	(void)err;
	return buf_addf(out, "lambda %s:", buf_cstr(&names));
}
