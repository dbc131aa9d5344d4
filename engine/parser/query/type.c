#include "engine/parser/query/parse_priv.h"

enum { LEVELS_MAX = 32 };

static json_t *type(struct qp *p, int level);

/* The lexer reads the end of two nested types as one operator: this consumes its first half. */
static void close_angle(struct qp *p)
{
	struct sql_token *t = &p->tokens.v[p->t - p->tokens.v];
	if (qp_is(t, ">>"))
		*t = (struct sql_token){ SQL_TOK_OP, { t->text.p + 1, 1 }, t->at + 1 };
	else
		qp_expect(p, ">");
}

static json_t *nested(struct qp *p, int level)
{
	bool array = qp_at(p, "ARRAY"), map = qp_is(qp_next(p), "MAP");
	bool angle = qp_is(qp_next(p), "<");
	json_t *t = ast_new_type(array ? "list"
	                         : map ? "MAP"
	                               : "STRUCT"),
	       *parts = json_object_get(t, "children");
	do {
		json_t *name = array || map ? json_string("") : qp_name(p);
		json_t *part = type(p, level + 1);
		json_object_set_new(part, "alias", name);
		json_array_append_new(parts, part);
	} while (!array && qp_accept(p, ",") && !qp_at(p, ")"));
	if (map && json_array_size(parts) != 2)
		(void)qp_fail(p, "MAP takes a key type and a value type");
	if (angle)
		close_angle(p);
	else
		qp_expect(p, ")");
	return t;
}

static json_t *scalar(struct qp *p)
{
	static const char *const synonyms[][2] = {
		{ "DOUBLE PRECISION", "DOUBLE" },
		{ "SIGNED INTEGER", "SIGNED" },
		{ "SIGNED INT", "SIGNED" },
		{ "UNSIGNED INTEGER", "UNSIGNED" },
		{ "UNSIGNED INT", "UNSIGNED" },
		{ "CHARACTER VARYING", "VARCHAR" },
		{ "CHAR VARYING", "VARCHAR" },
		{ "CHARACTER", "VARCHAR" },
		{ "NCHAR VARYING", "VARCHAR" },
		{ "TIME WITHOUT TIME ZONE", "TIME" },
		{ "NCHAR", "VARCHAR" },
		{ "DEC", "DECIMAL" },
		{ "NUMBER", "DECIMAL" },
		{ "TIMESTAMP WITHOUT TIME ZONE", "TIMESTAMP" },
		{ "INT4", "INT" },
		{ "INT8", "BIGINT" },
		{ "FLOAT8", "DOUBLE" },
	};
	while (qp_is(qp_peek(p, 1), ".")) /* a schema */
		p->t += 2;
	(void)qp_accept(p, "SETOF");
	(void)qp_accept(p, "NATIONAL");
	if (!qp_is_name(p->t) && p->t->kind != SQL_TOK_STRING)
		return qp_unexpected(p, "a type");
	json_t *t = ast_new_type(""), *name = NULL;
	for (size_t i = 0; !name && i < ARRAY_LEN(synonyms); i++)
		name = qp_accept(p, synonyms[i][0]) ? json_string(synonyms[i][1]) : NULL;
	json_object_set_new(t, "type_name", name ? name : qp_name(p));
	if (qp_accept(p, "("))
		json_object_set_new(t, "children", qp_list(p, ")"));
	return t;
}

static json_t *type(struct qp *p, int level)
{
	if (level > LEVELS_MAX)
		return qp_fail(p, "a type can have at most %d levels", LEVELS_MAX);
	json_t *t = qp_at(p, "ARRAY MAP STRUCT ROW") && qp_is(qp_peek(p, 1), "< (")
	                    ? nested(p, level)
	                    : scalar(p);
	/* INT[] is a type, but ARRAY<INT>[] is an empty array. */
	while (p->rc == 0 && !qp_is(p->t - 1, ">") && level++ < LEVELS_MAX &&
	       (qp_accept(p, "[ ]") || qp_accept(p, "ARRAY"))) {
		json_t *list = ast_new_type("list");
		json_array_append_new(json_object_get(list, "children"), t);
		t = list;
	}
	return t;
}

json_t *qp_type(struct qp *p)
{
	const bool standard = !qp_is(qp_peek(p, 1), ".") && qp_accept_as(p, "STANDARD", "");
	const struct sql_token *first = p->t;
	json_t *t = type(p, 0);
	qp_spell_type(p, first, t);
	if (standard)
		json_object_set_new(t, "standard", json_true());
	return t;
}

json_t *qp_cast(json_t *e, json_t *type)
{
	json_t *cast = ast_new_cast(e, "");
	json_object_set_new(cast, "type_expr", type);
	return cast;
}

json_t *qp_explicit_cast(struct qp *p, json_t *e)
{
	const struct sql_token *first = p->t;
	json_t *t = qp_type(p);
	if (qp_is_standard(p)) /* Stored text marks only the types whose values differ. */
		json_object_set_new(t, "standard", json_true());
	return qp_cast(e, qp_locate(p, t, first));
}
