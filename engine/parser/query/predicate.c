#include "engine/parser/query/parse_priv.h"
#include "engine/parser/ast/convert.h"

#define EQUAL "COMPARE_EQUAL"
#define UNEQUAL "COMPARE_NOTEQUAL"
#define LESS "COMPARE_LESSTHAN"
#define GREATER "COMPARE_GREATERTHAN"
#define OR_EQUAL "OREQUALTO"
#define SAME "COMPARE_NOT_DISTINCT_FROM"
#define DISTINCT "COMPARE_DISTINCT_FROM"

static const struct comparison {
	const char *words, *type, *opposite;
	const char *strict; /* of an ordering: what decides before the last value of a row */
} comparisons[] = {
	{ "= =", EQUAL, UNEQUAL, NULL },
	{ "=", EQUAL, UNEQUAL, NULL },
	{ "!=", UNEQUAL, EQUAL, NULL },
	{ "<>", UNEQUAL, EQUAL, NULL },
	{ "<", LESS, GREATER OR_EQUAL, LESS },
	{ "<=", LESS OR_EQUAL, GREATER, LESS },
	{ ">", GREATER, LESS OR_EQUAL, GREATER },
	{ ">=", GREATER OR_EQUAL, LESS, GREATER },
	{ "<=>", SAME, DISTINCT, NULL },
	{ "IS NOT DISTINCT FROM", SAME, DISTINCT, NULL },
	{ "IS DISTINCT FROM", DISTINCT, SAME, NULL },
};

static json_t *compare(struct qp *p, const char *type, const char *strict, json_t *left,
                       json_t *right);

static json_t *compare_at(struct qp *p, const char *type, const char *strict, const json_t *left,
                          const json_t *right, size_t i)
{
	return compare(p, type, strict, qp_copy(p, ast_argument(left, i)),
	               qp_copy(p, ast_argument(right, i)));
}

/* Rows are compared value by value, so that NULL is unknown and types are converted as elsewhere. */
static json_t *compare(struct qp *p, const char *type, const char *strict, json_t *left,
                       json_t *right)
{
	if (!json_object_get(left, QP_TUPLE) || !json_object_get(right, QP_TUPLE))
		return ast_new_compare(type, left, right);
	_cleanup_json_ json_t *a = left, *b = right;
	size_t n = ast_arg_count(a);
	if (n != ast_arg_count(b))
		return qp_fail(p, "Operand should contain %zu column(s)", n);
	json_t *parts = json_array();
	for (size_t i = 0; i < n && p->rc == 0; i++) {
		json_t *all = json_array();
		for (size_t k = 0; strict && k < i; k++)
			json_array_append_new(all, compare_at(p, EQUAL, NULL, a, b, k));
		json_array_append_new(
			all, compare_at(p, strict && i + 1 < n ? strict : type, strict, a, b, i));
		json_array_append_new(parts, qp_conjunction("CONJUNCTION_AND", all));
	}
	bool every = strcmp(type, EQUAL) == 0 || strcmp(type, SAME) == 0;
	return qp_conjunction(every ? "CONJUNCTION_AND" : "CONJUNCTION_OR", parts);
}

/* In standard SQL, the test of a row must hold for each of its values. */
static json_t *null_test(const struct qp *p, json_t *left, bool negated)
{
	const char *type = negated ? "OPERATOR_IS_NOT_NULL" : "OPERATOR_IS_NULL";
	if (!qp_is_standard(p) || !json_object_get(left, QP_TUPLE))
		return qp_operator(type, json_pack("[o]", left));
	json_t *all = json_array();
	for (size_t i = 0; i < ast_arg_count(left); i++)
		json_array_append_new(all, qp_operator(type, json_pack("[o]", ast_arg(left, i))));
	json_decref(left);
	return qp_conjunction("CONJUNCTION_AND", all);
}

static json_t *is_test(struct qp *p, json_t *left)
{
	bool negated = qp_accept(p, "NOT");
	if (qp_at(p, "TRUE FALSE"))
		return ast_new_compare(negated ? DISTINCT : SAME, ast_new_cast(left, "BOOLEAN"),
		                       qp_literal(p));
	if (!qp_accept(p, "UNKNOWN"))
		qp_expect(p, "NULL");
	return null_test(p, left, negated);
}

json_t *qp_comparison(struct qp *p, json_t *left, json_t *(*operand)(struct qp *p))
{
	for (const struct comparison *c = comparisons; c < comparisons + ARRAY_LEN(comparisons);
	     c++) {
		if (!qp_accept(p, c->words))
			continue;
		if (!qp_at(p, "ALL ANY SOME") || !qp_is(qp_peek(p, 1), "("))
			return compare(p, c->type, c->strict, left, operand(p));
		return qp_is(qp_next(p), "ALL") ? qp_not(qp_subquery(p, "ANY", left, c->opposite))
		                                : qp_subquery(p, "ANY", left, c->type);
	}
	if (qp_is_standard(p) && qp_at(p, "ISNULL NOTNULL"))
		return null_test(p, left, qp_is(qp_next(p), "NOTNULL"));
	bool not_null = qp_at(p, "NOT") && qp_is(qp_peek(p, 1), "NULL");
	return not_null || qp_accept(p, "IS") ? is_test(p, left) : NULL;
}

/* The rest of a long list of integers or of strings, as a query on one constant; NULL, with p unchanged, for other lists. */
static json_t *packed_list(struct qp *p)
{
	enum { DIGITS_MAX = 38, BIGINT_DIGITS = 18 };
	static const char separator[] = "\037";
	_cleanup_buf_ struct buf all = BUF_INIT(SQL_TEXT_MAX);
	const struct sql_token *t = p->t;
	bool strings = t->kind == SQL_TOK_STRING, large = false;
	size_t n = 0;
	do {
		if (!strings && qp_is(t, "-"))
			(void)buf_addc(&all, *t++->text.p);
		size_t from = all.len;
		if (t->kind != (strings ? SQL_TOK_STRING : SQL_TOK_NUMBER) ||
		    sql_token_bytes(t, &all) < 0)
			return NULL;
		t++;
		const char *value = buf_cstr(&all) + from;
		size_t len = all.len - from;
		if (strings ? strcspn(value, separator) < len
		            : len > DIGITS_MAX || strspn(value, "0123456789") < len)
			return NULL;
		large |= !strings && len > BIGINT_DIGITS;
		(void)buf_adds(&all, qp_is(t, ",") ? separator : "");
		n++;
	} while (qp_is(t++, ","));
	json_t *text = n > SQL_ITEMS_MAX && qp_is(t - 1, ")") ? qp_constant("STRING", buf_str(&all))
	                                                      : NULL;
	if (!text)
		return NULL;
	p->t = t;
	json_t *values =
		ast_new_call1("unnest", ast_new_call2("split", text, ast_new_string(separator)));
	json_t *item = ast_new_cast(ast_new_parameter("unnest"), strings ? "VARCHAR"
	                                                         : large ? "LARGEINT"
	                                                                 : "BIGINT");
	return ast_new_select(json_pack("[o]", item), ast_new_table_function(values), NULL);
}

static json_t *in_list(struct qp *p, json_t *left)
{
	if (qp_at_subquery(p))
		return qp_subquery(p, "ANY", left, EQUAL);
	qp_expect(p, "(");
	if (qp_at(p, ")"))
		(void)qp_unexpected(p, "an expression");
	json_t *packed = packed_list(p);
	if (packed)
		return ast_new_subquery_value("ANY", packed, left, EQUAL);
	json_t *items = qp_list(p, ")");
	if (!json_object_get(left, QP_TUPLE)) {
		json_array_insert_new(items, 0, left);
		return qp_operator("COMPARE_IN", items);
	}
	DATA_EACH(item, items)
		json_array_set_new(items, item_at,
		                   compare(p, EQUAL, NULL, qp_copy(p, left), json_incref(item)));
	json_decref(left);
	return qp_conjunction("CONJUNCTION_OR", items);
}

static json_t *between(struct qp *p, json_t *left)
{
	if (qp_is(qp_peek(p, 1), "("))
		(void)qp_accept(p, "ASYMMETRIC");
	json_t *lower = qp_value(p);
	qp_expect(p, "AND");
	json_t *upper = qp_value(p);
	if (!json_object_get(left, QP_TUPLE))
		return json_pack("{s:s, s:s, s:s, s:o, s:o, s:o}", "class", "BETWEEN", "type",
		                 "COMPARE_BETWEEN", "alias", "", "input", left, "lower", lower,
		                 "upper", upper);
	lower = compare(p, GREATER OR_EQUAL, GREATER, qp_copy(p, left), lower);
	return qp_conjunction(
		"CONJUNCTION_AND",
		json_pack("[o,o]", lower, compare(p, LESS OR_EQUAL, LESS, left, upper)));
}

static int find_backslash(void *arg, json_t *node, struct err *err)
{
	(void)arg;
	(void)err;
	return strchr(ast_str(node, "text"), '\\') || ast_is(node, "COLUMN_REF") ? -1 : 0;
}

/* The backslash is named as the escape character only where it can occur, because the plain form is much faster. */
static json_t *like(struct qp *p, json_t *left, bool negated, bool exact)
{
	const struct sql_token *first = p->t;
	/* Trino's patterns are translated to LIKE (…), also in stored views. */
	bool verbatim = !qp_is_standard(p) && (qp_at(p, "(") || first[-1].kind == SQL_TOK_OP);
	json_t *pattern = qp_value(p);
	json_t *escape = qp_accept(p, "ESCAPE") ? qp_value(p)
	                 : !verbatim && ast_walk(pattern, find_backslash, NULL, NULL) < 0
	                         ? ast_new_string("\\")
	                         : NULL;
	if (!escape)
		return ast_new_operator(&(exact ? "!~~" : "!~~*")[!negated], left, pattern);
	if (exact && p->t == first + 1 && ast_is(pattern, "CONSTANT"))
		qp_spell_around(p, "", first, " ESCAPE '\\'");
	json_t *call = ast_new_function(exact ? "like_escape" : "ilike_escape",
	                                json_pack("[o,o,o]", left, pattern, escape));
	json_object_set_new(call, "is_operator", json_true());
	return negated ? qp_not(call) : call;
}

static json_t *replaced(const char *function, json_t *e, const char *from, const char *to)
{
	return ast_new_function(function,
	                        json_pack("[o,o,o]", e, ast_new_string(from), ast_new_string(to)));
}

/* The pattern of SIMILAR TO, which may be a column, as a regular expression. Each token first gets a mark, so that escaped
 * characters and those in brackets are not replaced. */
static json_t *similar_pattern(struct qp *p)
{
#define MARK "\xef\xbf\xbf" /* U+FFFF is no character */
	static const char *const tokens[][2] = { { MARK "%", ".*" },  { MARK "_", "." },
		                                 { MARK ".", "\\." }, { MARK "^", "\\^" },
		                                 { MARK "$", "\\$" }, { MARK "\\", "\\\\" },
		                                 { MARK, "" } };
	json_t *e = qp_value(p);
	_cleanup_json_ json_t *given = qp_accept(p, "ESCAPE") ? qp_value(p) : ast_new_string("\\");
	const char *escape = plan_constant(given, "STRING");
	if (!escape || strlen(escape) != 1) {
		json_decref(e);
		return qp_fail(p, "the ESCAPE of SIMILAR TO must be one ASCII character in quotes");
	}
	autofree char *token =
			      xasprintf("(?s)\\x%02x.|\\[\\^?\\]?(?:\\[:\\w+:\\]|\\\\.|[^]])*\\]|.",
	                                (unsigned)*escape),
		      *marked = xasprintf(MARK "%s", escape);
	e = replaced("replace", replaced("regexp_replace", e, token, MARK "\\0"), marked, "\\");
	for (size_t i = 0; i < ARRAY_LEN(tokens); i++)
		e = replaced("replace", e, tokens[i][0], tokens[i][1]);
	qp_grow(p, ARRAY_LEN(tokens) + 3);
	return ast_new_operator("||", ast_new_string("(?s)"), e);
#undef MARK
}

json_t *qp_predicate(struct qp *p, json_t *left)
{
	const struct sql_token *first = p->t;
	bool negated = qp_accept(p, "NOT");
	negated = negated || (qp_is(qp_peek(p, 1), "~") && qp_accept(p, "!"));
	json_t *e = NULL;
	if (qp_accept(p, "ILIKE") || qp_accept(p, "~ ~ *"))
		return like(p, left, negated, false);
	if (qp_accept(p, "LIKE") || qp_accept(p, "~ ~"))
		return like(p, left, negated, true);
	if (qp_at(p, "RLIKE REGEXP")) {
		qp_spell(p, first, p->t + 1, negated ? " !~ " : " ~ ");
		qp_spell_joined(p, first, p->t);
	}
	if (qp_accept(p, "IN"))
		e = in_list(p, left);
	else if (qp_accept(p, "BETWEEN"))
		e = between(p, left);
	else if (qp_accept(p, "REGEXP") || qp_accept(p, "RLIKE") || qp_accept(p, "~"))
		e = ast_new_call2("regexp", left, qp_value(p));
	else if (qp_accept(p, "SIMILAR TO"))
		e = ast_new_call2("regexp_full_match", left,
		                  qp_is_standard(p) ? similar_pattern(p) : qp_value(p));
	else
		p->t = first;
	return e && negated ? qp_not(e) : e;
}
