#include "engine/sql/dispatch/hints.h"

#include "engine/parser/grammar/standard.h"
#include "engine/parser/dialect/lex.h"
#include "engine/parser/dialect/seal.h"
#include "engine/sql/query/variables.h"
#include "engine/sql/session/audit.h"
#include "engine/sql/session/scope_priv.h"
#include "engine/sql/session/vars.h"
#include "engine/sql/session/warnings.h"

static void remember(struct sql_session *s, struct sql_hints *h, const char *name, bool user)
{
	const char *before = map_get(user ? s->user_variables : s->variables, name);
	vec_push(&h->set,
	         (struct sql_hint){ xstrdup(name), before ? xstrdup(before) : NULL, user });
}

/* The translation of the statement has skipped its comments. */
static int evaluate(struct sql_session *s, const char *expression, char **ret_text,
                    char **ret_literal, struct err *err)
{
	_cleanup_buf_ struct buf translated = BUF_INIT(SQL_TEXT_MAX);
	autofree char *enclosed = xasprintf("(%s\n)", expression);
	struct str sql = str_of(enclosed);
	int rc = sql_standard_translate(&sql, modes(s), &translated, err);
	return rc < 0 ? rc
	              : sql_variables_eval(s, translated.len ? buf_cstr(&translated) : expression,
	                                   ret_text, ret_literal, err);
}

static int set_user(struct sql_session *s, struct sql_hints *h, const char *name,
                    const char *expression, struct err *err)
{
	autofree char *text = NULL, *literal = NULL;
	if (map_get(s->user_variables, name))
		return err_set(err, SQL_ERR(1064),
		               "Getting analyzing error. Detail message: Failed to evaluate user "
		               "variable hint '%s', because the user variable name in the hint "
		               "must not match any existing variable names.",
		               name);
	/* To the checks and the audit line of its statement, a hint is a comment. */
	int rc = sql_reject_sealed(str_of(expression), err);
	if (rc == 0)
		rc = evaluate(s, expression, &text, &literal, err);
	sql_audit_work(
		s->server,
		&(struct sql_audit_work){
			.user = s->user, .peer = s->peer, .db = s->db, .rc = rc, .session = s },
		"(hint) SELECT %s", expression);
	if (rc < 0)
		return err_wrap(err, "the hint of @%s", name);
	remember(s, h, name, true);
	map_put(s->user_variables, name, TAKE_PTR(literal));
	return 0;
}

/* An unknown variable can tune another version of StarRocks. A known one, such as time_zone, can decide the result. */
static int set_system(struct sql_session *s, struct sql_hints *h, const char *name,
                      const char *value, struct err *err)
{
	struct err why = ERR_INIT;
	if (h->modes) {
		if (strcasecmp(name, "sql_mode") == 0)
			(void)sql_mode_parse(value, h->modes, &why);
		return 0;
	}
	remember(s, h, name, false);
	const int rc = sql_var_set(s, name, SQL_SCOPE_SESSION, value, &why);
	if (rc == SQL_ERR(1193))
		sql_warn(s, 1618, "The SET_VAR hint is ignored: %s", why.msg);
	else if (rc < 0)
		return err_set(err, rc, "Invalid SET_VAR hint: %s", why.msg);
	return 0;
}

/* name = value */
static int one(struct sql_session *s, struct sql_hints *h, struct str text, bool user,
               struct err *err)
{
	struct sql_lexer lx;
	struct sql_token name, t;
	sql_lex_init(&lx, text);
	if (sql_lex_next(&lx, &name, NULL) < 0 || sql_lex_next(&lx, &t, NULL) < 0 ||
	    !str_eqs(t.text, "="))
		return 0;
	struct str value = str_trim((struct str){ text.p + t.at + 1, text.len - t.at - 1 });
	autofree char *called = sql_token_value(&name), *expression = str_dup(value);
	if (user)
		return name.kind == SQL_TOK_USERVAR && !h->modes
		               ? set_user(s, h, called, expression, err)
		               : 0;
	if (sql_lex_next(&lx, &t, NULL) == 0 && t.text.len == value.len) {
		autofree char *word = sql_token_value(&t);
		return set_system(s, h, called, word, err);
	}
	return 0;
}

/* The assignments in parentheses, with which text begins. */
static int assignments(struct sql_session *s, struct sql_hints *h, struct str text, bool user,
                       struct err *err)
{
	struct sql_lexer lx;
	struct sql_token t;
	size_t from = 1;
	int depth = 0, rc = 0;
	sql_lex_init(&lx, text);
	while (rc == 0 && sql_lex_next(&lx, &t, NULL) == 0 && t.kind != SQL_TOK_END) {
		bool op = t.kind == SQL_TOK_OP;
		depth += op && str_eqs(t.text, "(");
		depth -= op && str_eqs(t.text, ")");
		if (depth == 0 || (depth == 1 && op && str_eqs(t.text, ","))) {
			rc = one(s, h, (struct str){ text.p + from, t.at - from }, user, err);
			from = t.at + t.text.len;
		}
		if (depth == 0)
			break;
	}
	return rc;
}

/* What stands between the comment's signs. */
static int comment(struct sql_session *s, struct sql_hints *h, struct str text, struct err *err)
{
	struct sql_lexer lx;
	struct sql_token t, next;
	int rc = 0;
	sql_lex_init(&lx, text);
	while (rc == 0 && sql_lex_next(&lx, &t, NULL) == 0 && t.kind != SQL_TOK_END) {
		bool user = str_caseeqs(t.text, "SET_USER_VARIABLE");
		if (!user && !str_caseeqs(t.text, "SET_VAR"))
			continue;
		if (sql_lex_next(&lx, &next, NULL) == 0 && str_eqs(next.text, "("))
			rc = assignments(s, h, (struct str){ text.p + next.at, text.len - next.at },
			                 user, err);
	}
	return rc;
}

int sql_hints_begin(struct sql_session *s, struct str sql, struct sql_hints *h, struct err *err)
{
	struct sql_lexer lx;
	struct sql_token t = { .kind = SQL_TOK_OP };
	size_t end = 0;
	int rc = 0;
	if (!sql_has_hints(sql))
		return 0;
	sql_lex_init(&lx, sql);
	/* Comments are what lies between tokens. */
	while (rc == 0 && t.kind != SQL_TOK_END && sql_lex_next(&lx, &t, NULL) == 0) {
		struct str gap = { sql.p + end, t.at - end };
		const char *from = memmem(gap.p, gap.len, "/*+", 3);
		while (rc == 0 && from) {
			from += 3;
			size_t rest = (size_t)(gap.p + gap.len - from);
			const char *to = memmem(from, rest, "*/", 2);
			if (!to)
				break;
			rc = comment(s, h, (struct str){ from, (size_t)(to - from) }, err);
			from = memmem(to, (size_t)(gap.p + gap.len - to), "/*+", 3);
		}
		end = t.at + t.text.len;
	}
	return rc;
}

void sql_hints_end(struct sql_session *s, struct sql_hints *h)
{
	for (size_t i = h->set.n; i-- > 0;) {
		struct sql_hint *one = &h->set.v[i];
		struct map *of = one->user ? s->user_variables : s->variables;
		if (one->before)
			map_put(of, one->name, one->before);
		else
			(void)map_del(of, one->name);
		free(one->name);
	}
	vec_free(&h->set);
}

unsigned sql_hints_modes(struct sql_session *s, struct str sql)
{
	unsigned bits = modes(s);
	if (sql.len)
		(void)sql_hints_begin(s, sql, &(struct sql_hints){ .modes = &bits },
		                      &(struct err)ERR_INIT);
	return bits;
}
