#include "engine/parser/query/parse_priv.h"

#include "engine/parser/functions/functions.h"
#include "engine/parser/dialect/mode.h"

#define OPERAND "roost_operand"

json_t *qp_subquery(struct qp *p, const char *kind, json_t *left, const char *comparison)
{
	qp_expect(p, "(");
	json_t *e = ast_new_subquery_value(kind, qp_query(p), left, comparison);
	p->may_alias_subquery |= p->items > 0;
	qp_expect(p, ")");
	return e;
}

/* Stops at what a lambda cannot contain, or may not once it is expanded. */
static int stop_unless_scalar(void *arg, json_t *node, struct err *err)
{
	const struct qp *p = arg;
	(void)err;
	const struct plan_function *f = plan_function_of(node);
	const bool is_call = ast_is(node, "FUNCTION") && !data_get_bool(node, "is_operator", false);
	return -(ast_is(node, "SUBQUERY") || ast_is(node, "WINDOW") ||
	         (p->may_alias_subquery && ast_is(node, "COLUMN_REF")) ||
	         (is_call && (!f || f->flags & PLAN_FN_AGGREGATE)));
}

/* Each arm compares the operand. It is bound to a lambda's parameter instead of being copied if it is not deterministic,
 * or if its copies would be large. */
static json_t *case_expression(struct qp *p)
{
	enum { COPIED_MAX = 7, SMALL_NODES = 8, COPIED_NODES_MAX = 20000 };
	const size_t before = p->nodes;
	const int around = p->copied_cases;
	p->copied_cases = 0;
	_cleanup_json_ json_t *operand = qp_at(p, "WHEN") ? NULL : qp_expression(p);
	const int copied = p->copied_cases + (operand != NULL);
	const size_t nodes = p->nodes - before;
	p->copied_cases = around > copied ? around : copied;
	json_t *arms = json_array();
	do {
		qp_expect(p, "WHEN");
		json_t *when = qp_expression(p);
		qp_expect(p, "THEN");
		json_array_append_new(arms, ast_new_branch(when, qp_expression(p)));
	} while (qp_at(p, "WHEN"));
	json_t *e = ast_new_case_of(arms, qp_accept(p, "ELSE") ? qp_expression(p) : ast_new_null());
	qp_expect(p, "END");
	const bool grows =
		copied > COPIED_MAX ||
		(nodes > SMALL_NODES && nodes * (json_array_size(arms) - 1) > COPIED_NODES_MAX);
	const bool once = plan_tree_is_volatile(operand) ||
	                  (grows && ast_walk(e, stop_unless_scalar, p, NULL) == 0);
	DATA_EACH(arm, operand ? arms : NULL)
		json_object_set_new(
			arm, "when_expr",
			ast_new_compare("COMPARE_EQUAL",
		                        once ? ast_new_parameter(OPERAND) : qp_copy(p, operand),
		                        json_incref(json_object_get(arm, "when_expr"))));
	if (!once)
		return e;
	e = ast_new_call2("array_map", ast_new_lambda(OPERAND, e),
	                  ast_new_call1("list_value", TAKE_PTR(operand)));
	return qp_operator("ARRAY_EXTRACT", json_pack("[o,o]", e, ast_new_int(1)));
}

static json_t *parenthesized(struct qp *p)
{
	if (qp_at_subquery(p))
		return qp_subquery(p, "SCALAR", NULL, NULL);
	(void)qp_next(p);
	if (qp_at(p, ")"))
		return qp_unexpected(p, "an expression");
	_cleanup_json_ json_t *items = qp_list(p, ")");
	if (json_array_size(items) == 1 && !qp_is(p->t - 2, ","))
		return json_incref(json_array_get(items, 0));
	json_t *row = ast_new_function("row", TAKE_PTR(items));
	json_object_set_new(row, QP_TUPLE, json_true());
	return row;
}

/* [a, b] or {k: v} */
static json_t *collection(struct qp *p)
{
	if (qp_accept(p, "["))
		return ast_new_function("list_value", qp_list(p, "]"));
	json_t *keys = json_array(), *values = json_array();
	qp_expect(p, "{");
	for (bool more = !qp_at(p, "}"); more; more = qp_comma(p)) {
		json_array_append_new(keys, qp_expression(p));
		qp_expect(p, ":");
		json_array_append_new(values, qp_expression(p));
	}
	qp_expect(p, "}");
	return ast_new_call2("map", ast_new_function("list_value", keys),
	                     ast_new_function("list_value", values));
}

/* {fn f(x)}, {d '…'}, {t '…'}, {ts '…'} */
static json_t *odbc_escape(struct qp *p)
{
	const char *type = qp_accept(p, "D")    ? "DATE"
	                   : qp_accept(p, "TS") ? "DATETIME"
	                   : qp_accept(p, "T")  ? "TIME"
	                                        : NULL;
	if (!type)
		qp_expect(p, "FN");
	json_t *e = qp_expression(p);
	qp_expect(p, "}");
	return type ? ast_new_cast(e, type) : e;
}

/* database.function(…) */
static json_t *qualified_call(struct qp *p)
{
	json_t *db = qp_name(p);
	qp_expect(p, ".");
	json_t *call = qp_call(p);
	(void)json_object_set_new(call, "schema", db);
	return call;
}

static json_t *column(struct qp *p)
{
	if (qp_is(qp_peek(p, 1), ".") && qp_is_name(qp_peek(p, 2)) && qp_is(qp_peek(p, 3), "("))
		return qualified_call(p);
	json_t *e = ast_new_parameter(""), *names = json_array();
	do
		json_array_append_new(names, qp_name(p));
	while (qp_accept(p, "."));
	if (qp_at(p, "("))
		qp_unsupported(p, "A catalog in a function's name", "write database.function");
	json_object_set_new(e, "column_names", names);
	return e;
}

/* STANDARD_SQL(e), in the text of a generated column, which stores no mode. */
static json_t *in_standard_mode(struct qp *p)
{
	const struct qp_options *outer = p->options;
	struct qp_options options = *outer;
	options.modes |= SQL_MODE_STANDARD;
	p->options = &options;
	json_t *e = parenthesized(p);
	p->options = outer;
	return e;
}

static json_t *word(struct qp *p)
{
	const struct sql_token *next = qp_peek(p, 1);
	if (qp_accept(p, "CASE"))
		return case_expression(p);
	if (qp_is(next, "(") && qp_accept(p, "EXISTS"))
		return qp_subquery(p, "EXISTS", NULL, NULL);
	if (qp_is(next, "(") && qp_accept(p, "STANDARD_SQL"))
		return in_standard_mode(p);
	if (qp_is_standard(p) && qp_at(p, "ROW") && qp_is(next, "(")) {
		json_t *row = qp_call(p);
		if (ast_is(row, "FUNCTION") && ast_arg_count(row))
			json_object_set_new(row, QP_TUPLE, json_true());
		return row;
	}
	bool operand = next->kind == SQL_TOK_OP ? qp_is(next, "( - + ~")
	               : next->kind == SQL_TOK_WORD
	                       ? qp_is_name(next) || qp_is(next, "CASE NULL TRUE FALSE")
	                       : next->kind != SQL_TOK_END;
	if (operand && !(qp_is(next, "OPERATOR") && qp_is(qp_peek(p, 3), "||")) &&
	    qp_accept(p, "INTERVAL"))
		return qp_interval(p);
	if ((qp_is(next, "[") && qp_accept_as(p, "ARRAY", "")) ||
	    (qp_is(next, "{") && qp_accept(p, "MAP")))
		return collection(p);
	if (qp_at(p, "ARRAY MAP") && qp_is(next, "<")) {
		json_t *type = qp_type(p);
		const struct sql_token *bracket = p->t;
		json_t *e = qp_cast(collection(p), type);
		qp_spell_typed(p, next - 1, bracket);
		return e;
	}
	if (!qp_is_name(p->t))
		return qp_unexpected(p, "an expression");
	return qp_is(next, "(") ? qp_call(p) : column(p);
}

static json_t *atom(struct qp *p)
{
	qp_count(p, 1);
	json_t *e = qp_literal(p);
	if (!e && p->t > p->tokens.v && qp_is(p->t - 1, "( ,"))
		e = qp_lambda(p);
	if (e)
		return e;
	if (qp_is_variable(p->t))
		return qp_variable(p);
	if (p->t->kind == SQL_TOK_PARAM)
		return qp_fail(p, "? without a value");
	if (qp_at(p, "("))
		return parenthesized(p);
	if (qp_at(p, "["))
		return collection(p);
	return qp_accept(p, "{") ? odbc_escape(p) : word(p);
}

static json_t *subscript(struct qp *p, json_t *e)
{
	json_t *index = qp_at(p, ":") ? json_null() : qp_expression(p);
	if (qp_at(p, ":"))
		qp_unsupported(p, "An array slice", "use array_slice()");
	qp_expect(p, "]");
	return qp_operator("ARRAY_EXTRACT", json_pack("[o,o]", e, index));
}

/* Strings are compared by their bytes. */
static void collation(struct qp *p)
{
	_cleanup_json_ json_t *name = qp_name(p);
	const char *suffix = strrchr(json_string_value(name), '_');
	if (p->rc == 0 && !p->options->metadata && !str_caseeqs(str_of(suffix), "_bin") &&
	    !str_caseeqs(data_str(name), "binary"))
		qp_unsupported(p, "COLLATE with a non-binary collation",
		               "use lower() to ignore case");
}

json_t *qp_primary(struct qp *p)
{
	const struct sql_token *first = p->t;
	for (json_t *e = qp_offset(p, atom(p), first);; qp_grow(p, 1)) {
		if (qp_peek(p, 2)->kind == SQL_TOK_STRING && qp_is(qp_peek(p, 3), "]") &&
		    qp_is(qp_peek(p, 4), "]") && qp_accept_as(p, "[ [", "->")) {
			e = ast_new_call2("json_query", e, atom(p));
			(void)qp_accept_as(p, "] ]", "");
		} else if (qp_accept(p, "[")) {
			e = subscript(p, e);
		} else if (qp_is(qp_peek(p, 2), "(") && qp_accept(p, ".")) {
			e = qp_method(p, e);
		} else if (qp_accept(p, ".")) {
			_cleanup_json_ json_t *name = qp_name(p);
			e = qp_operator(
				"STRUCT_EXTRACT",
				json_pack("[o,o]", e, qp_constant("STRING", data_str(name))));
		} else if (qp_at(p, "-> ->>")) {
			const char *function =
				qp_is(qp_next(p), "->") ? "json_query" : "get_json_string";
			qp_spell_joined(p, p->t, p->t + 1);
			bool path = p->t->kind == SQL_TOK_STRING || p->t->kind == SQL_TOK_USERVAR;
			e = ast_new_call2(function, e,
			                  path ? atom(p) : qp_unexpected(p, "a path in quotes"));
		} else if (qp_accept(p, "::")) {
			e = qp_explicit_cast(p, e);
		} else if (qp_accept(p, "COLLATE")) {
			collation(p);
		} else {
			return e;
		}
	}
}
