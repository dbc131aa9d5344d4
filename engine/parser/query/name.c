/* The names of result columns that have no alias.
 *
 * A name is the expression's text with synonyms in one spelling: a && b is named "a  AND  b". Clients, views and tables made by
 * CREATE TABLE AS depend on these names, so every spelling is fixed, including its blanks. The rules of the grammar record the
 * spellings while they parse a select item. Spellings never affect the tree. */
#include "engine/parser/query/parse_priv.h"

#include "engine/parser/ast/convert.h"

struct qp_spelling {
	char *text;  /* NULL: as written */
	bool joined; /* no blank precedes it */
};

static bool is_naming(const struct qp *p)
{
	return p->items > 0 && p->rc == 0;
}

static struct qp_spelling *spelling_of(struct qp *p, const struct sql_token *t)
{
	if (!p->spellings)
		p->spellings = xcalloc(p->tokens.n, sizeof(*p->spellings));
	return &p->spellings[t - p->tokens.v];
}

void qp_spellings_free(struct qp *p)
{
	for (size_t i = 0; p->spellings && i < p->tokens.n; i++)
		free(p->spellings[i].text);
	free(p->spellings);
}

static void add_quoted(struct buf *out, const struct sql_token *t, char quote)
{
	autofree char *value = sql_token_value(t);
	buf_add_quoted(out, value, quote);
}

char *qp_spelled(struct qp *p, const struct sql_token *first, const struct sql_token *end)
{
	struct buf out = BUF_INIT(SQL_TEXT_MAX);
	for (const struct sql_token *t = first; is_naming(p) && t < end; t++) {
		const struct qp_spelling s =
			p->spellings ? *spelling_of(p, t) : (struct qp_spelling){ 0 };
		if (t > first && !s.joined && t->at > t[-1].at + t[-1].text.len)
			(void)buf_addc(&out, ' ');
		if (s.text)
			(void)buf_adds(&out, s.text);
		else if (t->kind == SQL_TOK_STRING || t->kind == SQL_TOK_QUOTED)
			add_quoted(&out, t, t->kind == SQL_TOK_STRING ? '\'' : '"');
		else if (qp_is(t, "<=>"))
			(void)buf_adds(&out, " IS NOT DISTINCT FROM ");
		else
			(void)buf_add(&out, t->text.p, t->text.len);
	}
	return buf_take(&out);
}

void qp_spell(struct qp *p, const struct sql_token *first, const struct sql_token *end,
              const char *text)
{
	for (const struct sql_token *t = first; is_naming(p) && t < end; t++) {
		struct qp_spelling *s = spelling_of(p, t);
		free(s->text);
		s->text = xstrdup(t == first ? text : "");
		s->joined |= t > first;
	}
}

void qp_spell_around(struct qp *p, const char *before, const struct sql_token *t, const char *after)
{
	autofree char *own = qp_spelled(p, t, t + 1),
		      *text = xasprintf("%s%s%s", before, own, after);
	qp_spell(p, t, t + 1, text);
}

void qp_spell_joined(struct qp *p, const struct sql_token *first, const struct sql_token *end)
{
	for (const struct sql_token *t = first; is_naming(p) && t < end; t++)
		spelling_of(p, t)->joined = true;
}

bool qp_accept_as(struct qp *p, const char *words, const char *spelling)
{
	const struct sql_token *first = p->t;
	bool accepted = qp_accept(p, words);
	qp_spell(p, first, p->t, spelling);
	return accepted;
}

void qp_spell_name(struct qp *p, const struct sql_token *t)
{
	static const char always[] =
		"ANALYSE ASOF ASYMMETRIC AT AUTHORIZATION COLLATION CONCURRENTLY DEFERRABLE DO END "
		"FREEZE GLOB INITIALLY ISNULL LAMBDA NOTNULL OFFSET ONLY OVERLAPS PIVOT_LONGER "
		"PIVOT_WIDER PLACING POSITIONAL REFERENCES RETURNING SOME SUMMARIZE SYMMETRIC "
		"TABLESAMPLE UNPACK VARIADIC VERBOSE";
	static const char like_alias[] =
		"CENTURIES CENTURY DAY DAYS DECADE DECADES ESCAPE EXCLUDE FILTER HOUR HOURS IGNORE "
		"MICROSECOND MICROSECONDS MILLENNIA MILLENNIUM MILLISECOND MILLISECONDS MINUTE "
		"MINUTES MONTH MONTHS OVER PRECISION QUARTER QUARTERS RENAME REPLACE RESPECT "
		"SECOND SECONDS VARYING WEEK WEEKS WITHIN WITHOUT YEAR YEARS";
	if (!is_naming(p) || t == p->tokens.v || qp_is(t + 1, "("))
		return;
	bool follows_word = t[-1].kind != SQL_TOK_OP || qp_is(t - 1, ")");
	if (qp_is(t, always) ||
	    (follows_word &&
	     (t->kind == SQL_TOK_STRING || (qp_is(t + 1, ", FROM") && qp_is(t, like_alias))))) {
		_cleanup_buf_ struct buf text = BUF_INIT(SQL_TEXT_MAX);
		add_quoted(&text, t, '"');
		qp_spell(p, t, t + 1, buf_cstr(&text));
	}
}

void qp_spell_constant(struct qp *p, const struct sql_token *first, const json_t *constant)
{
	if (!is_naming(p))
		return;
	_cleanup_buf_ struct buf text = BUF_INIT(SQL_TEXT_MAX);
	(void)buf_adds(&text, plan_constant(constant, "HEX") ? "x" : "");
	buf_add_quoted(&text, data_text(constant, "literal.text"), '\'');
	qp_spell(p, first, p->t, buf_cstr(&text));
}

void qp_spell_not(struct qp *p, const struct sql_token *sign)
{
	bool bare = qp_is(sign + 1, "CASE");
	qp_spell(p, sign, sign + 1, bare ? " NOT " : "(NOT ");
	if (bare)
		return;
	qp_spell_around(p, "", p->t - 1, ")");
	p->not_first = sign;
	p->not_end = p->t;
}

void qp_spell_interval(struct qp *p, const struct sql_token *amount)
{
	bool word = amount->kind == SQL_TOK_WORD;
	bool enclosed = word || amount->kind == SQL_TOK_QUOTED || qp_is(amount, "- +");
	qp_spell(p, amount - 1, amount, enclosed ? "INTERVAL (" : "INTERVAL ");
	if (!enclosed)
		return;
	qp_spell_around(p, "", p->t - 1, ")");
	if (!word || !qp_is(amount + 1, "("))
		qp_spell_joined(p, amount, amount + 1 + (amount->kind == SQL_TOK_OP));
}

void qp_spell_parameters(struct qp *p, const struct sql_token *first, const json_t *names)
{
	_cleanup_buf_ struct buf text = BUF_INIT(SQL_TEXT_MAX);
	bool many = json_array_size(names) > 1;
	DATA_EACH(name, names)
		(void)buf_addf(&text, "%s%s",
		               name_at ? ", "
		               : many  ? "("
		                       : "",
		               json_string_value(name));
	(void)buf_adds(&text, many ? ") ->" : " ->");
	qp_spell(p, first, p->t, buf_cstr(&text));
}

void qp_spell_separator(struct qp *p, const struct sql_token *keyword,
                        const struct sql_token *order)
{
	autofree char *value = qp_spelled(p, keyword + 1, p->t),
		      *text = xasprintf(", separator(%s) ", value);
	qp_spell(p, keyword, p->t, "");
	qp_spell_around(p, text, order, "");
}

void qp_spell_typed(struct qp *p, const struct sql_token *type, const struct sql_token *bracket)
{
	autofree char *name = qp_spelled(p, type, bracket), *text = xasprintf(" AS %s)", name);
	qp_spell(p, type, bracket, qp_is(bracket, "{") ? "CAST(MAP" : "CAST(");
	qp_spell_around(p, "", p->t - 1, text);
}

void qp_spell_limit(struct qp *p, const struct sql_token *offset, const struct sql_token *comma)
{
	autofree char *skipped = qp_spelled(p, offset, comma),
		      *count = qp_spelled(p, comma + 1, p->t);
	autofree char *text = xasprintf("%s OFFSET %s", count, skipped);
	qp_spell(p, offset, p->t, text);
}

static void add_type(struct buf *out, const json_t *type)
{
	const json_t *parts = json_object_get(type, "children");
	if (data_is(type, "type_name", "list")) {
		add_type(out, json_array_get(parts, 0));
		(void)buf_adds(out, "[]");
		return;
	}
	(void)buf_adds(out, ast_is(type, "TYPE") ? ast_str(type, "type_name")
	                                         : data_text(type, "literal.text"));
	DATA_EACH(part, parts) {
		(void)buf_adds(out, !part_at ? "(" : ast_is(part, "TYPE") ? ", " : ",");
		if (*ast_str(part, "alias")) {
			buf_add_quoted(out, ast_str(part, "alias"), '"');
			(void)buf_addc(out, ' ');
		}
		add_type(out, part);
	}
	(void)buf_adds(out, json_array_size(parts) ? ")" : "");
}

void qp_spell_type(struct qp *p, const struct sql_token *first, const json_t *type)
{
	if (!is_naming(p))
		return;
	_cleanup_buf_ struct buf text = BUF_INIT(SQL_TEXT_MAX);
	if (qp_is(first + 1, "<")) {
		add_type(&text, type);
		qp_spell(p, first, p->t, buf_cstr(&text));
	} else if (qp_is(first, "SIGNED UNSIGNED")) {
		qp_spell(p, first + 1, p->t, "");
	}
}

/* (a + 1), unlike (a, b), (SELECT 1) and (a) + (b) */
static bool is_enclosed(const struct sql_token *first, const struct sql_token *end)
{
	if (!qp_is(first, "(") || qp_begins_query(first + 1))
		return false;
	int depth = 1;
	for (const struct sql_token *t = first + 1; t < end - 1; t++) {
		depth += qp_is(t, "( [ {") - qp_is(t, ") ] }");
		if (depth == 0 ||
		    (depth == 1 && qp_is(t, ", UNION EXCEPT MINUS INTERSECT ORDER LIMIT")))
			return false;
	}
	return true;
}

void qp_name_item(struct qp *p, json_t *item, const struct sql_token *first)
{
	const struct sql_token *end = p->t;
	for (; p->rc == 0 && is_enclosed(first, end); first++)
		end--;
	autofree char *text = qp_spelled(p, first, end);
	struct str name = str_trim(str_of(text));
	if (first == p->not_first && end == p->not_end && name.len > 2)
		name = (struct str){ name.p + 1, name.len - 2 };
	if (str_eq(name, ast_source(item, p->sql)))
		return;
	qp_count(p, name.len / QP_NODE_BYTES);
	(void)json_object_set_new(item, "query_name", json_stringn(name.p, name.len));
}

char *qp_column_name(const json_t *item, struct str sql)
{
	const json_t *names = json_object_get(item, "column_names");
	const struct str text = ast_source(item, sql);
	const char *spelled = data_get_str(item, "query_name");
	/* A string is named by its value, unless it has replaced a variable. */
	bool variable = str_starts(spelled ? str_of(spelled) : text, "@");
	const char *known[] = { *ast_str(item, "alias") ? ast_str(item, "alias") : NULL,
		                json_string_value(
					json_array_get(names, json_array_size(names) - 1)),
		                variable ? NULL : plan_constant(item, "STRING"), spelled };
	for (size_t i = 0; i < ARRAY_LEN(known); i++)
		if (known[i])
			return xstrdup(known[i]);
	return text.len ? str_dup(text) : xstrdup("expr");
}
