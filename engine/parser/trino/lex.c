#include <ctype.h>
#include <stdarg.h>

#include "engine/parser/trino/trino_priv.h"
#include "engine/parser/dialect/minus.h"
#include "lib/base/stack.h"

enum { BYTES_MAX = 8 * SQL_TEXT_MAX };

static struct str from(struct str s, size_t at)
{
	return (struct str){ s.p + at, s.len - at };
}

static size_t skip_space(struct str s, size_t at)
{
	while (at < s.len) {
		const char *close = str_starts(from(s, at), "--")   ? "\n"
		                    : str_starts(from(s, at), "/*") ? "*/"
		                                                    : NULL;
		const char *end =
			close ? memmem(s.p + at + 2, s.len - at - 2, close, strlen(close)) : NULL;
		if (close ? !end && *close == '*' : !isspace((unsigned char)s.p[at]))
			break;
		at = end ? (size_t)(end - s.p) + strlen(close) : close ? s.len : at + 1;
	}
	return at;
}

static bool in_word(char c)
{
	return isalnum((unsigned char)c) || c == '_' || c == '$' || c == '@' || c & 0x80;
}

/* 0: it has no end. */
static size_t quoted_length(struct str s)
{
	for (size_t n = 1; n < s.len && s.p[n]; n += s.p[n] == *s.p ? 2 : 1)
		if (s.p[n] == *s.p && (n + 1 == s.len || s.p[n + 1] != *s.p))
			return n + 1;
	return 0;
}

struct sql_token trino_token_after(struct str sql, struct sql_token t)
{
	size_t at = skip_space(sql, t.at + t.text.len), n = 1;
	struct str s = from(sql, at);
	if (!s.len)
		return (struct sql_token){ SQL_TOK_END, s, at };
	if (*s.p && strchr("'\"`", *s.p) && quoted_length(s))
		return (struct sql_token){ *s.p == '\'' ? SQL_TOK_STRING : SQL_TOK_QUOTED,
			                   { s.p, quoted_length(s) },
			                   at };
	bool number = isdigit((unsigned char)s.p[*s.p == '.' && s.len > 1]), variable = *s.p == '@';
	if (!number && !in_word(*s.p)) {
		t = (struct sql_token){ SQL_TOK_OP, { s.p, s.len > 1 ? 2 : 1 }, at };
		t.text.len = trino_is(t, "<> != <= >= || -> => {{ {%") ? 2 : 1;
		return t;
	}
	while (n < s.len &&
	       (in_word(s.p[n]) || ((number || variable) && s.p[n] == '.') ||
	        (number && (s.p[n] == '-' || s.p[n] == '+') && (s.p[n - 1] | ' ') == 'e')))
		n++;
	return (struct sql_token){ number     ? SQL_TOK_NUMBER
		                   : variable ? SQL_TOK_SYSVAR
		                              : SQL_TOK_WORD,
		                   { s.p, n },
		                   at };
}

int trino_split(struct str *rest, struct str *ret)
{
	struct sql_token t = { .at = 0 };
	do
		t = trino_token_after(*rest, t);
	while (trino_is(t, ";"));
	*ret = t.text;
	bool changes = trino_is(t, "INSERT UPDATE DELETE MERGE"), ambiguous = false;
	for (; t.kind != SQL_TOK_END && !trino_is(t, ";"); t = trino_token_after(*rest, t)) {
		ret->len = (size_t)(t.text.p - ret->p) + t.text.len;
		ambiguous = changes && sql_minus_follows(*rest, &t);
	}
	if (ambiguous) /* the translation must see the last comment, to reject it */
		ret->len = (size_t)(t.text.p - ret->p);
	*rest = from(*rest, t.at);
	return ret->len > 0;
}

/* == texts and errors ======================================================================================== */
const char *trino_missing(struct trino *p, size_t at, const char *what)
{
	if (p->notes && p->sql.len)
		p->notes->note(p->notes->arg, at, true, what);
	if (p->rc == 0)
		p->rc = sql_syntax_error(p->sql, at, p->err,
		                         "not supported in the dialect of Trino: %s", what);
	return "NULL";
}

static const char *stop(struct trino *p, const char *why)
{
	(void)trino_missing(p, p->t.at, why);
	p->sql.len = 0;
	p->t = (struct sql_token){ SQL_TOK_END, p->sql, 0 };
	return "NULL";
}

const char *trino_unexpected(struct trino *p, const char *wanted)
{
	struct str found = p->t.text.len ? p->t.text : STR_LIT("the end");
	autofree char *why = xasprintf("%.*s where %s is expected", STR_ARG(found), wanted);
	return stop(p, trino_is(p->t, "{{ {%") ? "a template (take dbt's target/compiled)" : why);
}

void trino_translated(struct trino *p, size_t at, const char *what)
{
	if (p->notes && p->sql.len)
		p->notes->note(p->notes->arg, at, false, what);
}

const char *trino_keep(struct trino *p, struct buf *b)
{
	p->bytes += b->cap + sizeof(*b);
	if (b->overflow || p->bytes > BYTES_MAX)
		return stop(p, "so long a statement");
	vec_push(&p->texts, buf_take(b));
	return p->texts.v[p->texts.n - 1];
}

const char *trino_text(struct trino *p, const char *format, ...)
{
	TRINO_LIST(b);
	autofree char *text = NULL;
	va_list all;
	va_start(all, format);
	if (vasprintf(&text, format, all) < 0)
		abort();
	va_end(all);
	(void)buf_adds(&b, text);
	return trino_keep(p, &b);
}

/* == the cursor ============================================================================================== */
struct sql_token trino_peek(const struct trino *p)
{
	return trino_token_after(p->sql, p->t);
}

const char *trino_take(struct trino *p)
{
	TRINO_LIST(b);
	struct sql_token t = p->t;
	char quote = t.kind == SQL_TOK_STRING ? '\'' : '`';
	p->t = trino_peek(p);
	if (t.kind != SQL_TOK_STRING && t.kind != SQL_TOK_QUOTED)
		return trino_text(p, "%.*s", STR_ARG(t.text));
	(void)buf_addc(&b, quote);
	for (size_t i = 1; i + 1 < t.text.len; i++) {
		char c = t.text.p[i];
		(void)buf_add(&b, (char[]){ c, c },
		              c == quote || (c == '\\' && quote == '\'') ? 2 : 1);
		i += c == *t.text.p;
	}
	(void)buf_addc(&b, quote);
	return trino_keep(p, &b);
}

bool trino_is(struct sql_token t, const char *words)
{
	for (struct str rest = str_of(words), word; str_split(&rest, ' ', &word);)
		if (str_caseeq(t.text, word))
			return true;
	return false;
}

static bool match(const struct trino *p, struct str words, struct sql_token *ret)
{
	struct sql_token t = p->t;
	for (struct str word; str_split(&words, ' ', &word); t = trino_token_after(p->sql, t))
		if (!str_caseeq(t.text, word))
			return false;
	*ret = t;
	return true;
}

bool trino_at(const struct trino *p, const char *words)
{
	struct sql_token after;
	return match(p, str_of(words), &after);
}

bool trino_accept(struct trino *p, const char *words)
{
	return match(p, str_of(words), &p->t);
}

const char *trino_option(struct trino *p, const char *choices)
{
	for (struct str rest = str_of(choices), words; str_split(&rest, '|', &words);)
		if (match(p, words, &p->t))
			return trino_text(p, " %.*s", STR_ARG(words));
	return "";
}

void trino_expect(struct trino *p, const char *words)
{
	if (!trino_accept(p, words))
		(void)trino_unexpected(p, words);
}

bool trino_at_name(const struct trino *p)
{
	return p->t.kind == SQL_TOK_QUOTED ||
	       (p->t.kind == SQL_TOK_WORD &&
	        !trino_is(p->t, "AND AS BETWEEN BY CASE CROSS DISTINCT ELSE END ESCAPE EXCEPT FOR "
	                        "FROM FULL GROUP HAVING IN INNER INTERSECT INTO IS JOIN LEFT LIKE "
	                        "NATURAL NOT ON OR ORDER OUTER RIGHT SELECT TABLE THEN UNION USING "
	                        "VALUES WHEN WHERE WITH"));
}

const char *trino_name(struct trino *p)
{
	if (!trino_at_name(p))
		return trino_unexpected(p, "a name");
	return p->t.kind == SQL_TOK_QUOTED ? trino_take(p) : trino_text(p, "`%s`", trino_take(p));
}

const char *trino_list(struct trino *p, const char *(*item)(struct trino *p))
{
	TRINO_LIST(b);
	do
		(void)buf_addf(&b, "%s%s", b.len ? ", " : "", item(p));
	while (trino_accept(p, ","));
	return trino_keep(p, &b);
}

const char *trino_closed(struct trino *p, const char *inside)
{
	trino_expect(p, ")");
	return trino_text(p, "(%s)", inside);
}

const char *trino_deeper(struct trino *p, const char *(*rule)(struct trino *p))
{
	const char *text = ++p->depth > SQL_DEPTH_MAX || stack_is_low()
	                           ? stop(p, "so deep a nesting")
	                           : rule(p);
	p->depth--;
	return text;
}
