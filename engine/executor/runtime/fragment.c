/* The statement of a task: its fragment with the inputs that it names. A statement costs by its length and its levels, and a
 * small task is hardly more than its statement: tables that are there as the fragment wants them are named directly. */
#include <ctype.h>
#include <errno.h>
#include <string.h>
#include <strings.h>

#include "engine/executor/runtime/task.h"
#include "lib/base/str.h"

struct token {
	const char *p;
	size_t len;
};

static bool is_word(char c)
{
	return isalnum((unsigned char)c) || c == '_' || c == '$' || (unsigned char)c >= 0x80;
}

/* The next token, without blanks; false at the end, and at what is not looked into. */
static bool next_token(const char **at, struct token *ret)
{
	const char *p = *at;
	while (isspace((unsigned char)*p))
		p++;
	const char *from = p;
	if (*p == '\0' || (p[0] == '-' && p[1] == '-') || (p[0] == '/' && p[1] == '*') || *p == '$')
		return false;
	if (is_word(*p)) {
		while (is_word(*p))
			p++;
		if (*p == '\'') /* E'…' and its like have rules of their own */
			return false;
	} else if (*p == '\'' || *p == '"') {
		char quote = *p++;
		while (*p && (*p != quote || p[1] == quote))
			p += *p == quote ? 2 : 1;
		if (!*p)
			return false;
		p++;
	} else {
		p++;
	}
	*ret = (struct token){ from, (size_t)(p - from) };
	*at = p;
	return true;
}

static bool is(const struct token *t, const char *word)
{
	return t->len == strlen(word) && strncasecmp(t->p, word, t->len) == 0;
}

/* The input that the token names, quoted or not. */
static struct duck_input *named(struct duck_task *t, const struct token *name)
{
	struct token bare = *name;
	if (bare.len > 2 && *bare.p == '"')
		bare = (struct token){ bare.p + 1, bare.len - 2 };
	for (size_t i = 0; i < t->inputs.n; i++) {
		if (is(&bare, t->inputs.v[i].name))
			return &t->inputs.v[i];
	}
	return NULL;
}

/* Whether a table's name may end before the token, its alias not given. */
static bool ends_table(const struct token *after)
{
	static const char *const words[] = { "WHERE", "JOIN",      "INNER",  "LEFT",  "RIGHT",
		                             "FULL",  "CROSS",     "SEMI",   "ANTI",  "ON",
		                             "USING", "GROUP",     "ORDER",  "LIMIT", "HAVING",
		                             "UNION", "INTERSECT", "EXCEPT", "AS",    "QUALIFY" };
	for (size_t i = 0; i < ARRAY_LEN(words); i++) {
		if (is(after, words[i]))
			return true;
	}
	return after->len == 0 || (!is_word(*after->p) && *after->p != '"' && *after->p != '.');
}

/* Appends the fragment to sql with tables in the place of inputs; false when some part of it leaves a doubt. */
static bool name_tables(struct duck_task *t, const char *fragment, struct buf *sql)
{
	struct token before = { "", 0 }, now;
	const char *at = fragment, *copied = at;
	while (next_token(&at, &now)) {
		bool table = is(&before, "FROM") || is(&before, "JOIN") ||
		             (t->is_planned && is(&before, "("));
		bool all = *now.p == '*' && (is(&before, "SELECT") || is(&before, "DISTINCT") ||
		                             is(&before, ",") || is(&before, "."));
		struct duck_input *input = table ? named(t, &now) : NULL;
		const char *next = at;
		struct token after = { "", 0 };
		if (all)
			return false; /* a table may have more columns than the input */
		if (input && input->table && next_token(&next, &after) && !ends_table(&after))
			return false;
		if (input && input->table) {
			(void)buf_add(sql, copied, (size_t)(now.p - copied));
			(void)buf_adds(sql, input->table);
			if (!is(&after, "AS"))
				(void)buf_addf(sql, " AS %.*s", (int)now.len, now.p);
			copied = at;
		} else if (!table && !is(&before, "AS") && *at != '.' && named(t, &now)) {
			return false; /* behind a comma, or no table at all */
		}
		before = now;
	}
	while (isspace((unsigned char)*at))
		at++;
	(void)buf_adds(sql, copied);
	return *at == '\0';
}

/* The word that text begins with; *ret is what follows it. */
static bool begins(const char *text, const char *word, const char **ret)
{
	size_t n = strlen(word);
	if (strncasecmp(text, word, n) != 0 || !isspace((unsigned char)text[n]))
		return false;
	*ret = text + n;
	return true;
}

/* WITH the inputs that are not named directly, joined with the fragment's own WITH. */
static void with_inputs(const struct duck_task *t, const char *fragment, bool direct,
                        struct buf *sql)
{
	const char *rest = fragment;
	bool own = begins(rest, "WITH", &rest), any = false;
	while (own && isspace((unsigned char)*rest))
		rest++;
	bool recursive = own && begins(rest, "RECURSIVE", &rest);
	for (size_t i = 0; i < t->inputs.n; i++) {
		const struct duck_input *in = &t->inputs.v[i];
		if (direct && in->table)
			continue;
		(void)buf_adds(sql, any ? ", " : recursive ? "WITH RECURSIVE " : "WITH ");
		duck_ident(sql, in->name);
		(void)buf_addf(sql, " AS NOT MATERIALIZED (%s)", in->select);
		any = true;
	}
	(void)buf_addf(sql, "%s%s", any && own ? ", " : any ? " " : "", any ? rest : fragment);
}

char *duck_behind_inputs(const struct duck_task *t, const char *select)
{
	_cleanup_buf_ struct buf sql = BUF_INIT(DUCK_SQL_MAX);
	with_inputs(t, select, false, &sql);
	return buf_take(&sql);
}

/* An ORDER BY in a call (windows, aggregates) does not count. */
static enum duck_order order_of(const char *fragment)
{
	enum duck_order order = DUCK_UNSORTED;
	struct token t, next;
	const char *at = fragment;
	int depth = 0, call = 0; /* the level at which the outermost call began; 0: outside */
	while (next_token(&at, &t)) {
		const char *ahead = at;
		if (*t.p == '(') {
			bool query = next_token(&ahead, &next) &&
			             (is(&next, "SELECT") || is(&next, "WITH") || *next.p == '(');
			depth++;
			call = !call && !query ? depth : call;
		} else if (*t.p == ')') {
			call = call == depth ? 0 : call;
			depth--;
		} else if (!call && is(&t, "ORDER")) {
			order = depth ? DUCK_PERHAPS_SORTED : DUCK_SORTED;
		}
	}
	while (isspace((unsigned char)*at))
		at++;
	return *at ? DUCK_PERHAPS_SORTED : order;
}

int duck_fragment(struct duck_task *t, struct err *err)
{
	const char *rest = NULL;
	_cleanup_buf_ struct buf named_ = BUF_INIT(DUCK_SQL_MAX), sql = BUF_INIT(DUCK_SQL_MAX);
	t->is_select = begins(t->fragment, "SELECT", &rest) && !strchr(t->fragment, ';');
	t->is_query =
		t->is_select || (begins(t->fragment, "WITH", &rest) && !strchr(t->fragment, ';'));
	t->order = order_of(t->fragment);
	bool direct = t->names_tables = (t->is_planned ? t->is_query : t->is_select) &&
	                                name_tables(t, t->fragment, &named_);
	with_inputs(t, direct ? buf_cstr(&named_) : t->fragment, direct, &sql);
	if (sql.overflow || named_.overflow)
		return err_set(err, -E2BIG, "the statement is too large");
	free(t->fragment);
	t->fragment = buf_take(&sql);
	return 0;
}

static char *limited(const char *fragment, int rows)
{
	bool own = strcasestr(fragment, "limit") || strcasestr(fragment, "offset") ||
	           strcasestr(fragment, "sample");
	return own ? xasprintf("SELECT * FROM (%s\n) LIMIT %d", fragment, rows)
	           : xasprintf("%s\nLIMIT %d", fragment, rows);
}

char *duck_fragment_limited(const struct duck_task *t, int rows)
{
	return limited(t->fragment, rows);
}

char *duck_fragment_kept(struct duck_task *t, const char *fragment, int rows)
{
	_cleanup_buf_ struct buf sql = BUF_INIT(DUCK_SQL_MAX);
	return t->is_select && name_tables(t, fragment, &sql)
	               ? (rows ? limited(buf_cstr(&sql), rows) : buf_take(&sql))
	               : NULL;
}
