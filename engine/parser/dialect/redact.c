#include "engine/parser/dialect/redact.h"

#include "engine/parser/dialect/harmless.h"
#include "engine/parser/dialect/lex.h"
#include "engine/common/s3/sealed.h"
#include "lib/base/mem.h"

enum expect {
	NOTHING,
	VALUE,       /* after the name of a secret */
	ACCOUNT,     /* between PASSWORD FOR and = */
	ANY_LITERAL, /* after IDENTIFIED */
};

struct scan {
	struct sql_token previous;
	enum expect expect;
	bool valid;        /* the statement parses, so no quote is missing */
	bool narrow;       /* a column whose name only mentions a password is no secret */
	bool after_secret; /* the previous token was one */
	bool identified;   /* and it followed IDENTIFIED BY */
	bool seen;         /* a secret, or a string that names one */
	bool shifted; /* a quote is missing in a secret, so any later token may be part of another */
	bool dotted;  /* the last token other than an operator was a string with a dot */
};

static const char *const parts[] = { "secret",  "password", "passwd",
	                             "oauth2.", "jaas",     "authorization" };
static const char *const endings[] = { "key",       "key_id",     "key-id",      "key.pem",
	                               "token",     "credential", "credentials", "external_id",
	                               "user.info", "root_pwd",   "store_pwd" };

/* The words before a list of properties. */
static const char *const openers[] = { "properties", "files", "kafka", "broker", "set" };

/* Case-insensitive; s.len if absent. */
static size_t find(struct str s, const char *word)
{
	size_t n = strlen(word);
	for (size_t i = 0; i + n <= s.len; i++)
		if ((s.p[i] | ' ') == *word && strncasecmp(s.p + i, word, n) == 0)
			return i;
	return s.len;
}

static size_t find_any(struct str s, const char *const *words, size_t n)
{
	size_t first = s.len;
	for (size_t i = 0; i < n; i++) {
		size_t at = find(s, words[i]);
		first = at < first ? at : first;
	}
	return first;
}

static bool is_secret_name(struct str name)
{
	name = str_trim(name);
	for (size_t i = 0; i < ARRAY_LEN(endings); i++) {
		size_t n = strlen(endings[i]);
		if (name.len >= n && (name.p[name.len - 1] | ' ') == endings[i][n - 1] &&
		    strncasecmp(name.p + name.len - n, endings[i], n) == 0)
			return true;
	}
	return find_any(name, parts, ARRAY_LEN(parts)) < name.len;
}

/* Any header of a REST catalog can authenticate, except the one that Iceberg defines. */
static bool is_secret_header(struct str name)
{
	return (str_starts(name, "header.") || str_starts(name, "iceberg.catalog.header.")) &&
	       find(name, "x-iceberg-access-delegation") == name.len;
}

static bool is_url_with_secret(struct str s)
{
	static const char *const parameters[] = { "password=", "pwd=", "token=", "signature=",
		                                  "secret=" };
	size_t scheme = find(s, "://");
	bool colon = false;
	for (size_t i = scheme + 3; i < s.len && s.p[i] != '/' && s.p[i] != ' '; i++) {
		if (colon && s.p[i] == '@')
			return true;
		colon |= s.p[i] == ':';
	}
	return scheme < s.len && find_any(s, parameters, ARRAY_LEN(parameters)) < s.len;
}

bool sql_is_secret_property(struct str name, struct str value)
{
	return is_secret_name(name) || is_secret_header(name) || is_url_with_secret(value) ||
	       str_starts(value, S3_SEALED);
}

static bool names_secret(const struct sql_token *t, const struct sql_token *previous)
{
	if (t->kind == SQL_TOK_WORD || t->kind == SQL_TOK_USERVAR || t->kind == SQL_TOK_QUOTED)
		return find(t->text, "password") < t->text.len ||
		       find(t->text, "secret_") < t->text.len;
	if (t->kind != SQL_TOK_STRING)
		return false;
	const struct str name = { t->text.p + 1, t->text.len - 2 };
	/* After a keyword or a dot it is an operand, such as a quoted column in the Trino dialect. */
	bool operand = previous->kind == SQL_TOK_WORD || str_eqs(previous->text, ".");
	if (!operand && !str_starts(previous->text, "->") && is_secret_header(name))
		return true;
	return (!operand || memchr(t->text.p, '.', t->text.len)) && is_secret_name(name);
}

static bool names_credential(const struct sql_token *t, const struct sql_token *previous)
{
	struct str name = t->text;
	if (t->kind == SQL_TOK_STRING)
		return !str_starts(previous->text, "->");
	name.len -= t->kind == SQL_TOK_QUOTED;
	return find(name, "password") + strlen("password") == name.len ||
	       find(name, "secret_key") < name.len || find(name, "secret_access") < name.len;
}

/* After a password: it begins no clause, so it may be the rest of a passphrase. */
static bool is_stray_word(const struct sql_token *t)
{
	static const char *const clauses[] = { "default", "replace",  "properties", "with",
		                               "require", "password", "account",    "comment" };
	for (size_t i = 0; i < ARRAY_LEN(clauses); i++)
		if (str_caseeqs(t->text, clauses[i]))
			return false;
	return t->kind != SQL_TOK_OP && t->kind != SQL_TOK_END;
}

/* Advances by one token; true if that is a secret. */
static bool advance(struct scan *s, const struct sql_token *t)
{
	const struct str last = s->previous.text;
	bool after_string = s->previous.kind == SQL_TOK_STRING;
	s->seen |= s->after_secret ||
	           (after_string && find_any(last, parts, ARRAY_LEN(parts)) < last.len);
	s->shifted |= s->seen && (s->after_secret || after_string) && t->kind != SQL_TOK_OP &&
	              t->kind != SQL_TOK_END && t->at == s->previous.at + last.len;
	if (s->shifted && !s->valid)
		return t->kind != SQL_TOK_END;
	bool literal = t->kind == SQL_TOK_STRING || t->kind == SQL_TOK_NUMBER;
	bool assigns = t->kind == SQL_TOK_OP && strchr("=:(", *t->text.p);
	bool unquoted = s->expect == ANY_LITERAL && str_caseeqs(s->previous.text, "by") &&
	                !str_caseeqs(t->text, "password");
	/* 'aws.s3.secret_key' = word */
	unquoted |= s->expect == VALUE && s->dotted && t->kind == SQL_TOK_WORD &&
	            str_eqs(s->previous.text, "=");
	if (t->kind != SQL_TOK_OP)
		s->dotted = t->kind == SQL_TOK_STRING && memchr(t->text.p, '.', t->text.len);
	bool plugin = str_caseeqs(s->previous.text, "with");
	/* Adjacent strings are one value in MySQL, and a typing error here. */
	bool continues = s->after_secret && literal;
	continues |= s->after_secret && s->identified && !s->valid && is_stray_word(t);
	s->identified = (s->expect == ANY_LITERAL && str_caseeqs(last, "by")) ||
	                (s->identified && continues);
	bool secret = unquoted || continues ||
	              (literal && !plugin && (s->expect == VALUE || s->expect == ANY_LITERAL));
	if (continues && names_secret(t, &s->previous)) /* a comma is missing */
		s->expect = VALUE;
	else if (secret || str_eqs(t->text, ";") || str_caseeqs(t->text, "from"))
		s->expect = NOTHING;
	else if (str_caseeqs(t->text, "identified") ||
	         (s->after_secret && str_caseeqs(t->text, "replace"))) /* MySQL's old password */
		s->expect = ANY_LITERAL;
	else if (s->expect == VALUE && str_caseeqs(t->text, "for"))
		s->expect = ACCOUNT;
	else if (s->expect == ACCOUNT)
		s->expect = assigns ? VALUE : ACCOUNT;
	else if (s->expect == ANY_LITERAL)
		s->expect = t->kind == SQL_TOK_OP ? NOTHING : ANY_LITERAL;
	else if (!assigns)
		s->expect = names_secret(t, &s->previous) &&
		                            (!s->narrow || names_credential(t, &s->previous))
		                    ? VALUE
		                    : NOTHING;
	s->previous = *t;
	s->after_secret = secret;
	return secret;
}

/* For SQL inside a string (PREPARE) or a comment. */
static bool embeds_secret(struct str text)
{
	struct sql_lexer lx;
	struct sql_token t;
	struct scan s = { .previous.text = STR_LIT("") };
	sql_lex_init(&lx, text);
	while (sql_lex_next(&lx, &t, NULL) == 0 && t.kind != SQL_TOK_END)
		if (advance(&s, &t) && t.kind == SQL_TOK_STRING)
			return true;
	return false;
}

static bool has_quote(struct str s)
{
	return s.len && (memchr(s.p, '\'', s.len) || memchr(s.p, '"', s.len));
}

static bool string_has_secret(const struct sql_token *t)
{
	_cleanup_buf_ struct buf value = BUF_INIT(SQL_TEXT_MAX);
	struct str inside = { t->text.p + 1, t->text.len - 2 };
	bool json = str_starts(inside, "{") || str_starts(inside, "[");
	return is_url_with_secret(inside) || str_starts(inside, S3_SEALED) ||
	       (!json && has_quote(inside) && sql_token_bytes(t, &value) == 0 &&
	        embeds_secret(buf_str(&value)));
}

bool sql_comment_has_secret(struct str gap)
{
	for (struct str line; has_quote(gap) && str_split(&gap, '\n', &line);) {
		while (line.len && strchr(" \t-#/*+!", *line.p))
			line = (struct str){ line.p + 1, line.len - 1 };
		if (has_quote(line) && embeds_secret(line))
			return true;
	}
	return false;
}

/* For logs: a statement may span several comments, or follow an apostrophe. */
static bool comments_have_secret(struct str gap)
{
	if (!has_quote(gap))
		return false;
	autofree char *text = xmalloc(gap.len);
	for (size_t i = 0; i < gap.len; i++)
		text[i] = (char)(strchr("-#/*", gap.p[i]) ? ' ' : gap.p[i]);
	const size_t starts[] = { 0, find(gap, "identified"), find(gap, "password") };
	for (size_t i = 0; i < ARRAY_LEN(starts); i++)
		if (embeds_secret((struct str){ text + starts[i], gap.len - starts[i] }))
			return true;
	return false;
}

static void add(struct buf *out, struct str s)
{
	size_t room = out->max - out->len;
	(void)buf_add(out, s.p, s.len < room ? s.len : room);
}

/* With unbalanced quotes, any part of the text may be a literal. */
static struct str safe_prefix(struct str sql)
{
	static const char *const others[] = { "identified", "://", "header." };
	struct str safe = sql;
	safe.len = find_any(safe, parts, ARRAY_LEN(parts));
	safe.len = find_any(safe, endings, ARRAY_LEN(endings));
	safe.len = find_any(safe, others, ARRAY_LEN(others));
	return safe;
}

static void add_untokenized(struct buf *out, struct str sql, bool ciphers, bool valid)
{
	struct str safe = safe_prefix(sql);
	safe.len = ciphers ? find(safe, "crypt") : safe.len;
	if (ciphers && !valid) { /* any property may have lost its quote */
		const size_t list = find(safe, "(");
		safe.len = list + find((struct str){ safe.p + list, safe.len - list }, "=");
	}
	add(out, safe);
	add(out, str_of(safe.len < sql.len ? SQL_REDACTED : ""));
}

/* A bit for each open parenthesis, the innermost lowest. */
struct ciphers {
	uint64_t calls; /* it belongs to an encryption function */
	uint64_t keys;  /* whose first argument has ended */
};

static bool is_cipher_key(struct ciphers *c, const struct sql_token *t, struct str previous)
{
	if (t->kind != SQL_TOK_OP)
		return c->keys && t->kind != SQL_TOK_WORD && t->kind != SQL_TOK_QUOTED &&
		       t->kind != SQL_TOK_USERVAR && t->kind != SQL_TOK_END;
	if (*t->text.p == '(') {
		previous.len -= str_ends(previous, "`");
		c->calls =
			c->calls << 1 | (find(previous, "crypt") + strlen("crypt") == previous.len);
		c->keys <<= 1;
	} else if (*t->text.p == ')') {
		c->calls >>= 1;
		c->keys >>= 1;
	} else if (*t->text.p == ',') {
		c->keys |= c->calls & 1;
	}
	return false;
}

struct properties {
	struct sql_token last, before; /* the two previous tokens */
	bool rejected;                 /* the statement may be malformed */
	bool in_list, in_value;
};

static struct str unquoted_text(const struct sql_token *t)
{
	return t->kind == SQL_TOK_STRING || t->kind == SQL_TOK_QUOTED
	               ? (struct str){ t->text.p + 1, t->text.len - 2 }
	               : t->text;
}

static bool is_op(const struct sql_token *t, const char *any_of)
{
	return t->kind == SQL_TOK_OP && t->text.len == 1 && strchr(any_of, *t->text.p);
}

static bool opens_list(const struct properties *p)
{
	for (size_t i = 0; p->last.text.len && i < ARRAY_LEN(openers); i++)
		if (str_caseeqs(unquoted_text(&p->last), openers[i]))
			return true;
	return p->before.kind == SQL_TOK_WORD && str_caseeqs(p->before.text, "broker");
}

/* Unlike is_url_with_secret(), it allows for a slash in the password. */
static bool may_be_url_with_login(struct str s)
{
	bool colon = false;
	for (size_t i = find(s, "://") + 3; i < s.len; i++) {
		if (colon && s.p[i] == '@')
			return !memchr(s.p, ' ', s.len);
		colon |= s.p[i] == ':';
	}
	return false;
}

/* Advances by one token; true if that is a location or a property's value, and not known to be harmless. */
static bool is_doubtful_value(struct properties *p, const struct sql_token *t)
{
	const bool string = t->kind == SQL_TOK_STRING, assigned = is_op(&p->last, "=");
	bool value = false;
	if (is_op(t, "("))
		p->in_list |= opens_list(p);
	else if (is_op(t, ")"))
		p->in_list = p->in_value = false;
	else if (is_op(t, "=,"))
		p->in_value = p->in_list && is_op(t, "=");
	else if (string && p->in_list)
		value = p->in_value || !is_op(&p->last, "(,");
	else if (p->rejected && t->kind != SQL_TOK_OP && t->kind != SQL_TOK_END)
		value = p->in_value || (string && assigned && p->before.kind == SQL_TOK_STRING);
	if (value && assigned && (string || t->kind == SQL_TOK_NUMBER))
		value = !sql_is_harmless_property(unquoted_text(&p->before), unquoted_text(t));
	p->before = p->last;
	p->last = *t;
	return value || (string && may_be_url_with_login(t->text));
}

/* Where SQL in a string or comment may begin to have keys or properties. */
static size_t find_embedded(struct str text)
{
	const size_t cipher = find(text, "crypt"),
		     list = find_any(text, openers, ARRAY_LEN(openers));
	return cipher < list ? cipher : list;
}

/* Adds the text with only its keys and doubtful values masked, so that they cannot hide the tables beside them. */
static void add_masked_from(struct buf *out, struct str text, size_t from)
{
	struct sql_lexer lx;
	struct sql_token t;
	struct ciphers c = { 0 };
	struct str previous = STR_LIT("");
	size_t at = 0;
	struct properties p = { 0 };
	add(out, (struct str){ text.p, from });
	text = (struct str){ text.p + from, text.len - from };
	sql_lex_init(&lx, text);
	for (; sql_lex_next(&lx, &t, NULL) == 0 && t.kind != SQL_TOK_END; previous = t.text) {
		const bool doubtful = is_doubtful_value(&p, &t);
		if (!(is_cipher_key(&c, &t, previous) || doubtful) || t.kind != SQL_TOK_STRING)
			continue;
		add(out, (struct str){ text.p + at, t.at - at });
		add(out, STR_LIT(SQL_REDACTED));
		at = lx.at;
	}
	add(out, (struct str){ text.p + at, text.len - at });
}

/* Two passes, because the word at which one starts may be inside quotes. */
static void add_without_keys(struct buf *out, struct str text)
{
	_cleanup_buf_ struct buf first = BUF_INIT(SQL_TEXT_MAX);
	add_masked_from(&first, text, find(text, "crypt"));
	add_masked_from(out, buf_str(&first), find_embedded(buf_str(&first)));
}

/* A string may hold SQL, as in PREPARE. */
static void add_string_without_keys(struct buf *out, const struct sql_token *t)
{
	_cleanup_buf_ struct buf value = BUF_INIT(SQL_TEXT_MAX), masked = BUF_INIT(SQL_TEXT_MAX);
	if (has_quote(unquoted_text(t)) && find_embedded(t->text) < t->text.len &&
	    sql_token_bytes(t, &value) == 0)
		add_without_keys(&masked, buf_str(&value));
	if (!masked.len || str_eq(buf_str(&masked), buf_str(&value))) {
		add(out, t->text);
		return;
	}
	add(out, STR_LIT("'"));
	for (const char *c = masked.p; c < masked.p + masked.len; c++) {
		add(out, str_of(*c == '\'' || *c == '\\' ? "\\" : ""));
		add(out, (struct str){ c, 1 });
	}
	add(out, STR_LIT("'"));
}

static bool contains_any(const char *text, const char *const *words, size_t n)
{
	for (size_t i = 0; i < n; i++)
		if (strstr(text, words[i]))
			return true;
	return false;
}

/* Spares most statements the lexer: every rule above needs one of these words, which only an escape could hide. */
static bool may_have_secret(struct str sql, bool logged)
{
	static const char *const others[] = { "identified", "://", "header.", "crypt", "\\" };
	if (!sql.len || memchr(sql.p, 0, sql.len) ||
	    memmem(sql.p, sql.len, S3_SEALED, strlen(S3_SEALED)))
		return true;
	autofree char *lower = xmalloc(sql.len + 1);
	for (size_t i = 0; i < sql.len; i++)
		lower[i] = (char)(sql.p[i] >= 'A' && sql.p[i] <= 'Z' ? sql.p[i] | ' ' : sql.p[i]);
	lower[sql.len] = '\0';
	return (logged && contains_any(lower, openers, ARRAY_LEN(openers))) ||
	       contains_any(lower, parts, ARRAY_LEN(parts)) ||
	       contains_any(lower, others, ARRAY_LEN(others)) ||
	       contains_any(lower, endings, ARRAY_LEN(endings));
}

/* The part of a long statement that decides its truncated output. The words that mark a secret precede it, or are in its token. */
static struct str shown_part(struct str sql, const struct buf *out)
{
	enum { TOKEN_BYTES = 4096 };
	const size_t room = out->max - out->len;
	return sql.len > room && sql.len - room > TOKEN_BYTES
	               ? (struct str){ sql.p, room + TOKEN_BYTES }
	               : sql;
}

/* ciphers: NULL leaves the keys of encryption functions and unknown properties, which a view's definition needs. */
static struct str redact(bool valid, struct ciphers *ciphers, struct str sql, struct buf *out)
{
	struct sql_lexer lx;
	struct sql_token t;
	struct scan s = { .previous.text = STR_LIT(""), .valid = valid };
	size_t start = out->len;
	struct properties p = { .rejected = !valid };
	if ((valid || !ciphers) && !may_have_secret(shown_part(sql, out), ciphers != NULL)) {
		add(out, sql);
		return buf_str(out);
	}
	sql_lex_init(&lx, sql);
	for (size_t at = 0; at < sql.len && out->len < out->max; at = lx.at) {
		if (sql_lex_next(&lx, &t, NULL) < 0) {
			out->len = start;
			add_untokenized(out, sql, ciphers != NULL, valid);
			break;
		}
		struct str gap = { sql.p + at, t.at - at };
		if (sql_comment_has_secret(gap) || (p.in_list && has_quote(gap)) ||
		    (ciphers && comments_have_secret(gap)))
			add(out, STR_LIT(" /* " SQL_REDACTED " */ "));
		else if (ciphers && has_quote(gap))
			add_without_keys(out, gap);
		else
			add(out, gap);
		bool secret = ciphers && is_cipher_key(ciphers, &t, s.previous.text);
		secret |= ciphers && is_doubtful_value(&p, &t);
		secret |= advance(&s, &t) || (t.kind == SQL_TOK_STRING && string_has_secret(&t));
		if (!secret && ciphers && t.kind == SQL_TOK_STRING)
			add_string_without_keys(out, &t);
		else
			add(out, secret ? STR_LIT("'" SQL_REDACTED "'") : t.text);
	}
	return buf_str(out);
}

struct str sql_redact(struct str sql, struct buf *out)
{
	return redact(false, NULL, sql, out);
}

struct str sql_redact_valid(struct str sql, struct buf *out)
{
	return redact(true, NULL, sql, out);
}

struct str sql_redact_logged(bool valid, struct str sql, struct buf *out)
{
	return redact(valid, &(struct ciphers){ 0 }, sql, out);
}

bool sql_has_credential(struct str sql)
{
	struct sql_lexer lx;
	struct sql_token t;
	struct scan s = { .previous.text = STR_LIT(""), .narrow = true };
	sql_lex_init(&lx, sql);
	for (size_t at = 0; at < sql.len; at = lx.at) {
		if (sql_lex_next(&lx, &t, NULL) < 0)
			return safe_prefix(sql).len < sql.len;
		if (sql_comment_has_secret((struct str){ sql.p + at, t.at - at }) ||
		    advance(&s, &t) || (t.kind == SQL_TOK_STRING && string_has_secret(&t)))
			return true;
	}
	return false;
}

char *sql_redact_in_place(struct str sql)
{
	struct sql_lexer lx;
	struct sql_token t;
	struct scan s = { .previous.text = STR_LIT("") };
	char *copy = xcalloc(sql.len + 1, 1);
	if (sql.len)
		memcpy(copy, sql.p, sql.len);
	sql_lex_init(&lx, sql);
	for (size_t at = 0; at < sql.len; at = lx.at) {
		if (sql_lex_next(&lx, &t, NULL) < 0) {
			size_t safe = safe_prefix(sql).len;
			memset(copy + safe, '*', sql.len - safe);
			break;
		}
		size_t quote = t.kind == SQL_TOK_STRING;
		if (sql_comment_has_secret((struct str){ sql.p + at, t.at - at }))
			memset(copy + at, '*', t.at - at);
		if (advance(&s, &t) || (quote && string_has_secret(&t)))
			memset(copy + t.at + quote, '*', t.text.len - 2 * quote);
	}
	return copy;
}
