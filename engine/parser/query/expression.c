#include "engine/parser/query/parse_priv.h"

#include "engine/parser/ast/convert.h"
#include "engine/parser/dialect/mode.h"

/* Binary operators on values, from the loosest to the tightest. */
enum level {
	NONE,
	WRAPPED /* OPERATOR(+) */,
	SHIFT_WORD,
	BIT_OR,
	BIT_AND,
	SHIFT,
	SUM,
	PRODUCT,
	BIT_XOR,
	CONCAT
};

static const struct binary {
	const char *words, *function;
	enum level level;
} binaries[] = {
	{ "+", "+", SUM },
	{ "-", "-", SUM },
	{ "*", "*", PRODUCT },
	{ "/ /", "//", PRODUCT },
	{ "/", "/", PRODUCT },
	{ "%", "%", PRODUCT },
	{ "DIV", "//", PRODUCT },
	{ "MOD", "%", PRODUCT },
	{ "|", "|", BIT_OR },
	{ "&", "&", BIT_AND },
	{ "<<", "<<", SHIFT },
	{ ">>", ">>", SHIFT },
	{ "^", "^", BIT_XOR },
	{ "||", "||", CONCAT },
	{ "BITSHIFTLEFT", "<<", SHIFT_WORD },
	{ "BITSHIFTRIGHT", ">>", SHIFT_WORD },
	{ "BITSHIFTRIGHTLOGICAL", "bit_shift_right_logical", SHIFT_WORD },
};

enum { CHAIN_MAX = 100 }; /* a longer chain of an associative operator becomes a balanced tree */

struct term {
	const char *function; /* the operator before it */
	json_t *value;
};

json_t *qp_operator(const char *type, json_t *children)
{
	return json_pack("{s:s, s:s, s:s, s:o}", "class", "OPERATOR", "type", type, "alias", "",
	                 "children", children);
}

json_t *qp_not(json_t *e)
{
	return qp_operator("OPERATOR_NOT", json_pack("[o]", e));
}

json_t *qp_conjunction(const char *type, json_t *children)
{
	_cleanup_json_ json_t *given = children;
	if (json_array_size(given) == 1)
		return json_incref(json_array_get(given, 0));
	json_t *flat = json_array();
	DATA_EACH(child, given) {
		if (strcmp(ast_type(child), type) == 0)
			json_array_extend(flat, json_object_get(child, "children"));
		else
			json_array_append(flat, child);
	}
	return json_pack("{s:s, s:s, s:s, s:o}", "class", "CONJUNCTION", "type", type, "alias", "",
	                 "children", flat);
}

static json_t *signed_value(char sign, json_t *e)
{
	const char *number = plan_constant(e, "INTEGER");
	number = number ? number : plan_constant(e, "NUMERIC");
	if (sign == '-' && number) {
		json_object_set_new(json_object_get(e, "literal"), "text",
		                    *number == '-' ? json_string(number + 1)
		                                   : json_sprintf("-%s", number));
		return e;
	}
	json_t *call = ast_new_call1((char[]){ sign, '\0' }, e);
	json_object_set_new(call, "is_operator", json_true());
	return call;
}

/* The sign of -5::TEXT belongs to the number, which may have replaced a parameter. */
static json_t *negative_cast(json_t *e)
{
	json_t *number = e;
	while (ast_is(number, "CAST"))
		number = json_object_get(number, "child");
	if (!plan_constant(number, "INTEGER") && !plan_constant(number, "NUMERIC"))
		return signed_value('-', e);
	(void)signed_value('-', number);
	return e;
}

static json_t *negation(struct qp *p);

static json_t *unary(struct qp *p)
{
	if (qp_at(p, "NOT"))
		return negation(p);
	bool wrapped = qp_is(qp_peek(p, 3), ")") && qp_is(qp_peek(p, 2), "- + ~") &&
	               qp_accept(p, "OPERATOR (");
	if (!qp_at(p, "- + ~ !"))
		return qp_primary(p);
	const struct sql_token *first = qp_next(p);
	char sign = *first->text.p;
	p->t += wrapped;
	if (sign == '-' && p->t->kind == SQL_TOK_NUMBER && qp_is(qp_peek(p, 1), "::"))
		return negative_cast(qp_primary(p));
	int entered = qp_enter(p);
	json_t *e = unary(p);
	qp_leave(p, entered);
	if (sign == '!')
		qp_spell_not(p, first);
	return sign == '!' ? qp_not(e) : signed_value(sign, e);
}

static struct binary accept_binary(struct qp *p)
{
	bool wrapped = qp_accept(p, "OPERATOR (");
	for (const struct binary *b = binaries; b < binaries + ARRAY_LEN(binaries); b++) {
		if (!qp_accept(p, b->words))
			continue;
		if ((wrapped && !qp_accept(p, ")")) ||
		    (b->level == CONCAT && !wrapped &&
		     !(p->options->modes & SQL_MODE_PIPES_AS_CONCAT)))
			break;
		return (struct binary){ b->words, b->function, wrapped ? WRAPPED : b->level };
	}
	return (struct binary){ .level = NONE };
}

static enum level peek_level(struct qp *p)
{
	const struct sql_token *t = p->t;
	enum level level = accept_binary(p).level;
	p->t = t;
	return level;
}

static bool is_associative(const struct term *terms, size_t n)
{
	for (size_t i = 1; i < n; i++)
		if (!strchr("+-*&|^", *terms[i].function) ||
		    str_starts(str_of(ast_str(terms[i].value, "function_name")),
		               "to_")) /* an INTERVAL */
			return false;
	return true;
}

/* standard: the binder applies the rules of STANDARD_SQL to the operands. */
static json_t *combine(const char *op, json_t *a, json_t *b, bool standard)
{
	json_t *e = strcmp(op, "pow") == 0 ? ast_new_call2(op, a, b) : ast_new_operator(op, a, b);
	if (standard && strcmp(op, "//") != 0 && *op != '%')
		json_object_set_new(e, "standard", json_true());
	return e;
}

/* Signs are relative to the first term: a - b - c + d is (a - b) - (c - d). */
static json_t *balanced(const struct term *terms, size_t n, bool standard)
{
	if (n == 1)
		return terms->value;
	const char *op = terms[n / 2].function;
	if (*terms->function == '-')
		op = *op == '-' ? "+" : "-";
	return combine(op, balanced(terms, n / 2, standard),
	               balanced(terms + n / 2, n - n / 2, standard), standard);
}

static json_t *binary(struct qp *p, enum level above);

static json_t *chain(struct qp *p, json_t *first, enum level level)
{
	enum { BALANCED_HEIGHT = 14 };
	const bool powers = level == BIT_XOR && qp_is_standard(p);
	const bool standard = (level == WRAPPED && qp_is(qp_peek(p, 2), "||")) ||
	                      (level == SUM && p->options->modes & SQL_MODE_DATES_NEED_INTERVALS) ||
	                      (qp_is_standard(p) && (level == SUM || level == PRODUCT || powers));
	VEC(struct term) terms = { 0 };
	vec_push(&terms, (struct term){ "", first });
	while (peek_level(p) == level) {
		if (qp_at(p, "DIV MOD"))
			qp_spell(p, p->t, p->t + 1, qp_at(p, "DIV") ? " // " : " % ");
		if (level == WRAPPED && qp_is(qp_peek(p, 2), "||"))
			qp_spell(p, p->t, qp_peek(p, 4), " || ");
		const char *function = accept_binary(p).function;
		const struct term next = { powers ? "pow" : function, binary(p, level) };
		vec_push(&terms, next);
	}
	bool balance = terms.n > CHAIN_MAX && is_associative(terms.v, terms.n);
	qp_grow(p, balance ? BALANCED_HEIGHT : terms.n - 1);
	json_t *e = balance ? balanced(terms.v, terms.n, standard) : first;
	for (size_t i = 1; !balance && i < terms.n; i++) {
		if (p->rc)
			json_decref(terms.v[i].value);
		else
			e = combine(terms.v[i].function, e, terms.v[i].value, standard);
	}
	vec_free(&terms);
	return e;
}

static json_t *binary(struct qp *p, enum level above)
{
	int entered = qp_enter(p);
	json_t *e = unary(p);
	for (enum level level; (level = peek_level(p)) > above;)
		e = chain(p, e, level);
	qp_leave(p, entered);
	return e;
}

json_t *qp_value(struct qp *p)
{
	return binary(p, NONE);
}

static json_t *predicate(struct qp *p)
{
	json_t *e = qp_value(p);
	for (json_t *outer; (outer = qp_predicate(p, e)); e = outer)
		qp_grow(p, 1);
	return e;
}

static json_t *negation(struct qp *p)
{
	int entered = qp_enter(p);
	json_t *e = qp_accept(p, "NOT") ? qp_not(negation(p)) : predicate(p);
	for (json_t *outer; (outer = qp_comparison(p, e, predicate)); e = outer)
		qp_grow(p, 1);
	qp_leave(p, entered);
	return e;
}

static json_t *conjunction(struct qp *p)
{
	json_t *all = json_array();
	do
		json_array_append_new(all, negation(p));
	while (qp_accept(p, "AND") || qp_accept_as(p, "&&", " AND "));
	return qp_conjunction("CONJUNCTION_AND", all);
}

json_t *qp_expression(struct qp *p)
{
	json_t *any = json_array();
	do
		json_array_append_new(any, conjunction(p));
	while (qp_accept(p, "OR") || qp_accept_as(p, "||", " OR "));
	return qp_conjunction("CONJUNCTION_OR", any);
}

json_t *qp_expressions(struct qp *p)
{
	json_t *all = json_array();
	do
		json_array_append_new(all, qp_expression(p));
	while (qp_comma(p));
	return all;
}

json_t *qp_list(struct qp *p, const char *close)
{
	json_t *items = qp_at(p, close) ? json_array() : qp_expressions(p);
	qp_expect(p, close);
	return items;
}
