#include "engine/parser/query/parse_priv.h"

#include "engine/catalog/state/external.h"
#include "engine/parser/dialect/redact.h"

#define JOIN_WORDS "JOIN INNER CROSS LEFT RIGHT FULL NATURAL SEMI ANTI"

/* [broadcast], [skew|t.a(1, 2)], [_META_]: the planner makes these choices itself. */
void qp_skip_hint(struct qp *p)
{
	const struct sql_token *first = p->t;
	if (!qp_accept(p, "["))
		return;
	json_decref(qp_name(p));
	while (p->t->kind != SQL_TOK_END && !qp_at(p, "]"))
		(void)qp_next(p);
	qp_expect(p, "]");
	qp_spell(p, first, p->t, "");
}

/* ASOF is not reserved, so it may be an alias elsewhere. */
static bool at_join(struct qp *p)
{
	return qp_at(p, JOIN_WORDS) ||
	       (qp_at(p, "ASOF") && qp_is(qp_peek(p, 1), "JOIN INNER LEFT RIGHT FULL SEMI ANTI"));
}

static json_t *aliased(struct qp *p, json_t *ref)
{
	if (qp_accept(p, "AS") || (qp_at_alias(p) && !at_join(p) && !qp_at(p, "PIVOT OUTER") &&
	                           !qp_at_unpivot(p) && !(p->changes && qp_at(p, "SET")))) {
		if (data_is(ref, "type", "JOIN"))
			ref = ast_new_subquery(
				ast_new_select(json_pack("[o]", ast_new_star()), ref, NULL), "");
		json_object_set_new(ref, "alias", qp_name(p));
		if (qp_at(p, "("))
			json_object_set_new(ref, "column_name_alias", qp_names(p));
	}
	qp_skip_hint(p);
	return ref;
}

/* The options become one JSON text. */
static json_t *files(struct qp *p)
{
	_cleanup_json_ json_t *options = json_object();
	do {
		if (p->t->kind != SQL_TOK_STRING || !qp_is(qp_peek(p, 1), "=") ||
		    qp_peek(p, 2)->kind != SQL_TOK_STRING)
			return qp_fail(p, "FILES() requires properties, as in FILES(\"path\" = "
			                  "\"s3://bucket/file\")");
		autofree char *name = sql_token_value(p->t),
			      *value = sql_token_value(qp_peek(p, 2));
		if (json_object_set_new(options, name, json_string(value)) < 0)
			return qp_fail(p, "an option of FILES() must be UTF-8");
		if (sql_is_secret_property(str_of(name), str_of(value)))
			qp_spell(p, qp_peek(p, 2), qp_peek(p, 3), "'" SQL_REDACTED "'");
		p->t = qp_peek(p, 3);
	} while (qp_accept(p, ","));
	qp_expect(p, ")");
	autofree char *text = data_json_text(options);
	return ast_new_call1("files", ast_new_string(text));
}

/* generate_series(start => 1, end => 9, step => 2), in any order */
static json_t *named_series(struct qp *p)
{
	static const char *const names[] = { "START =>", "END =>", "STEP =>" };
	_cleanup_json_ json_t *given = json_object();
	do {
		size_t i = 0;
		while (i < ARRAY_LEN(names) &&
		       (json_object_get(given, names[i]) || !qp_accept(p, names[i])))
			i++;
		if (i == ARRAY_LEN(names))
			return qp_unexpected(p, "one each of start =>, end => and step =>");
		json_object_set_new(given, names[i], qp_expression(p));
	} while (qp_comma(p));
	qp_expect(p, ")");
	json_t *args =
		json_pack("[O,O,O*]", json_object_get(given, names[0]),
	                  json_object_get(given, names[1]), json_object_get(given, names[2]));
	return args ? ast_new_function("generate_series", args)
	            : qp_fail(p, "generate_series() requires start and end");
}

static json_t *table_function(struct qp *p)
{
	if (qp_is(qp_peek(p, 3), "=>") && qp_accept(p, "GENERATE_SERIES ("))
		return ast_new_table_function(named_series(p));
	if (qp_at(p, "ASSERT_ROWS"))
		qp_unsupported(p, "ASSERT_ROWS", "use a scalar subquery");
	if (qp_accept(p, "FILES ("))
		return ast_new_table_function(files(p));
	_cleanup_json_ json_t *call = qp_call(p);
	/* Its argument would reach the binder as options, past the checks and masking of secrets. */
	if (strcasecmp(ast_str(call, "function_name"), "files") == 0)
		return qp_fail(p, "the name of FILES() must not be quoted");
	return ast_new_table_function(TAKE_PTR(call));
}

/* The catalog reads these from the table's name: META_IN, then P and the partitions with META_IN between them, or V or T and
 * the text of a version or a time. */
static void add_qualifiers(struct qp *p, struct buf *name)
{
	const struct sql_token *first = p->t;
	bool temporary = qp_is(qp_peek(p, 1), "PARTITION PARTITIONS") && qp_accept(p, "TEMPORARY");
	if (qp_at(p, "PARTITION PARTITIONS") &&
	    (qp_is(qp_peek(p, 1), "(") || qp_is_name(qp_peek(p, 1)))) {
		(void)qp_next(p);
		_cleanup_json_ json_t *names =
			qp_at(p, "(") ? qp_names(p) : json_pack("[o]", qp_name(p));
		if (temporary) /* marked by an empty first name */
			json_array_insert_new(names, 0, json_string(""));
		DATA_EACH(one, names)
			(void)buf_addf(name, META_IN "%s%s", one_at ? "" : "P",
			               json_string_value(one));
		return;
	}
	(void)qp_accept(p, "FOR");
	bool time = qp_accept(p, "TIMESTAMP AS OF") || qp_accept(p, "SYSTEM_TIME AS OF");
	if (!time && !qp_accept(p, "VERSION AS OF") && !qp_accept(p, "SYSTEM_VERSION AS OF")) {
		p->t = first;
		return;
	}
	size_t from = p->t->at;
	json_decref(qp_value(p));
	if (p->rc == 0)
		(void)buf_addf(name, META_IN "%c%.*s", time ? 'T' : 'V',
		               (int)(p->t[-1].at + p->t[-1].text.len - from), p->sql.p + from);
}

static json_t *base_table(struct qp *p)
{
	json_t *ref = qp_offset(p, ast_new_table(""), p->t);
	int parts = 0;
	do {
		json_object_set(ref, "catalog_name", json_object_get(ref, "schema_name"));
		json_object_set(ref, "schema_name", json_object_get(ref, "table_name"));
		json_object_set_new(ref, "table_name", qp_name(p));
	} while (++parts < 3 && qp_accept(p, "."));
	_cleanup_buf_ struct buf name = BUF_INIT(SQL_TEXT_MAX);
	(void)buf_adds(&name, ast_str(ref, "table_name"));
	add_qualifiers(p, &name);
	if (json_object_set_new(ref, "table_name", json_string(buf_cstr(&name))) < 0)
		(void)qp_fail(p, "AS OF takes UTF-8 text");
	if (qp_peek(p, 2)->kind == SQL_TOK_NUMBER &&
	    (qp_accept(p, "TABLET (") || qp_accept(p, "REPLICA (")))
		qp_unsupported(p, "A TABLET or REPLICA clause", "use PARTITION or WHERE");
	if (qp_is(qp_peek(p, 3), "=") && qp_accept(p, "SAMPLE ("))
		qp_unsupported(p, "A SAMPLE clause", "filter with rand()");
	qp_skip_hint(p);
	return ref;
}

static json_t *pivot_aggregates(struct qp *p)
{
	json_t *aggregates = json_array();
	do
		json_array_append_new(aggregates, qp_aliased(p, qp_expression(p)));
	while (qp_comma(p));
	return aggregates;
}

/* k IN ('a', 'b') */
static json_t *pivot_on(struct qp *p, json_t *source, json_t *aggregates)
{
	json_t *entries = json_array();
	json_t *keys = qp_accept(p, "(") ? qp_list(p, ")") : json_pack("[o]", qp_value(p));
	qp_expect(p, "IN (");
	do {
		json_t *value = qp_aliased(p, qp_expression(p));
		json_array_append_new(entries, json_pack("{s:o, s:s}", "star_expr", value, "alias",
		                                         ast_str(value, "alias")));
	} while (qp_comma(p));
	qp_expect(p, ")");
	qp_grow(p, 1);
	return json_pack("{s:s, s:s, s:o, s:o, s:[{s:o, s:o}], s:[]}", "type", "PIVOT", "alias", "",
	                 "source", source, "aggregates", aggregates, "pivots", "pivot_expressions",
	                 keys, "entries", entries, "column_name_alias");
}

static json_t *pivoted(struct qp *p, json_t *ref)
{
	for (;; ref = aliased(p, ref)) {
		if (qp_at_unpivot(p)) {
			ref = qp_unpivot(p, ref);
		} else if (qp_accept(p, "PIVOT (")) {
			json_t *aggregates = pivot_aggregates(p);
			qp_expect(p, "FOR");
			ref = pivot_on(p, ref, aggregates);
			qp_expect(p, ")");
		} else {
			return ref;
		}
	}
}

/* PIVOT t ON k IN (…) [USING sum(v)] */
json_t *qp_pivot_query(struct qp *p)
{
	json_t *source = qp_from(p);
	qp_expect(p, "ON");
	json_t *ref =
		pivot_on(p, source, json_pack("[o]", ast_new_function("count_star", json_array())));
	if (qp_accept(p, "USING"))
		json_object_set_new(ref, "aggregates", pivot_aggregates(p));
	return ast_new_select(json_pack("[o]", ast_new_star()), ref, NULL);
}

static json_t *relations(struct qp *p, bool outermost);

static json_t *unaliased(struct qp *p)
{
	json_t *ref;
	if (qp_accept_as(p, "LATERAL", "") && qp_at(p, "("))
		return qp_fail(p, "LATERAL (SELECT …) is not supported");
	bool wrapped = qp_at(p, "TABLE");
	bool subquery = qp_at_subquery(p), call = qp_is(qp_peek(p, 1), "(");
	if (qp_accept(p, "("))
		ref = subquery ? ast_new_subquery(qp_query(p), "") : relations(p, false);
	else if (qp_accept_as(p, "TABLE (", ""))
		ref = table_function(p);
	else if (call && qp_accept(p, "VALUES"))
		return ast_new_subquery(qp_values(p), "");
	else if (qp_is_name(p->t) || p->t->kind == SQL_TOK_STRING)
		return call ? table_function(p) : base_table(p);
	else
		return qp_unexpected(p, "a table");
	qp_expect(p, ")");
	if (wrapped)
		qp_spell(p, p->t - 1, p->t, "");
	return ref;
}

static json_t *relation(struct qp *p)
{
	qp_count(p, 1);
	return pivoted(p, aliased(p, unaliased(p)));
}

/* == joins =================================================================================================== */
struct step { /* a join's operator and right side */
	const struct sql_token *first;
	const char *type;
	bool natural, cross, asof, swapped, closed;
	json_t *right, *on, *columns;
};
typedef VEC(struct step) steps;

static void join_type(struct qp *p, struct step *s)
{
	s->type = qp_at(p, "LEFT")    ? "LEFT"
	          : qp_at(p, "RIGHT") ? "RIGHT"
	          : qp_at(p, "FULL")  ? "FULL"
	                              : "INNER";
	if (qp_accept(p, s->type))
		(void)qp_accept(p, "OUTER");
	if (!qp_at(p, "SEMI ANTI"))
		return;
	if (qp_is(p->t - 1, "LEFT")) {
		qp_spell(p, p->t - 1, p->t, "");
		qp_spell_joined(p, p->t, p->t + 1);
	}
	s->swapped = strcmp(s->type, "RIGHT") == 0;
	s->type = qp_is(qp_next(p), "SEMI") ? "SEMI" : "ANTI";
}

static struct step join_step(struct qp *p)
{
	struct step s = { .first = p->t };
	s.closed = s.natural = qp_accept(p, "NATURAL");
	s.cross = qp_accept(p, "CROSS");
	s.asof = !s.natural && !s.cross && qp_accept(p, "ASOF");
	bool by = qp_accept(p, "JOIN BY ( TYPE");
	join_type(p, &s);
	if (s.asof && s.swapped)
		(void)qp_fail(p, "ASOF cannot be combined with RIGHT SEMI or RIGHT ANTI");
	qp_expect(p, by ? ")" : "JOIN");
	qp_skip_hint(p);
	s.right = relation(p);
	qp_grow(p, 1);
	return s;
}

static bool needs_condition(const struct step *s)
{
	return !s->closed && (s->asof || strcmp(s->type, "INNER") != 0);
}

/* Joins the steps from `from` on to left, and removes them. */
static json_t *fold(struct qp *p, json_t *left, steps *all, size_t from)
{
	for (size_t i = from; i < all->n; i++) {
		const struct step *s = &all->v[i];
		if (needs_condition(s))
			(void)qp_unexpected(p, "ON or USING");
		if (!s->closed && qp_is(s->first, "JOIN"))
			qp_spell_around(p, "CROSS ", s->first, "");
		else if (s->closed == s->cross)
			qp_spell(p, s->first, s->first + 1, s->cross ? "INNER" : "CROSS");
		left = s->swapped ? ast_new_join(s->right, left, s->on)
		                  : ast_new_join(left, s->right, s->on);
		json_object_update_new(left, json_pack("{s:s, s:s, s:o*}", "join_type", s->type,
		                                       "ref_type",
		                                       s->natural  ? "NATURAL"
		                                       : s->asof   ? "ASOF"
		                                       : s->closed ? "REGULAR"
		                                                   : "CROSS",
		                                       "using_columns", s->columns));
	}
	all->n = from;
	return left;
}

/* A condition belongs to the last join without one; a CROSS JOIN yields it to an outer join that waits. */
static struct step *owner_of_condition(const steps *all)
{
	struct step *owner = NULL;
	bool waits = false;
	for (size_t i = 0; i < all->n; i++) {
		waits |= needs_condition(&all->v[i]);
		if (!all->v[i].closed && !(all->v[i].cross && waits))
			owner = &all->v[i];
	}
	return owner;
}

static json_t *joined(struct qp *p)
{
	steps all = { 0 };
	json_t *ref = relation(p);
	while (at_join(p)) {
		const struct step next = join_step(p);
		vec_push(&all, next);
		for (struct step *s; qp_at(p, "ON USING") && (s = owner_of_condition(&all));
		     s->closed = true) {
			s->right = fold(p, s->right, &all, (size_t)(s - all.v) + 1);
			if (qp_is(qp_next(p), "ON"))
				s->on = qp_expression(p);
			else
				s->columns = qp_names(p);
		}
		if (qp_at(p, "PIVOT") || qp_at_unpivot(p))
			ref = pivoted(p, fold(p, ref, &all, 0));
	}
	ref = fold(p, ref, &all, 0);
	vec_free(&all);
	return ref;
}

static json_t *relations(struct qp *p, bool outermost)
{
	int entered = qp_enter(p);
	json_t *ref = joined(p);
	while (qp_comma(p)) {
		if (!outermost)
			qp_spell(p, p->t - 1, p->t, " CROSS JOIN ");
		ref = ast_new_join(ref, joined(p), NULL);
		json_object_set_new(ref, "is_implicit", json_boolean(outermost));
		qp_grow(p, 1);
	}
	qp_leave(p, entered);
	return ref;
}

json_t *qp_from(struct qp *p)
{
	return relations(p, true);
}

json_t *qp_nested_from(struct qp *p)
{
	return relations(p, false);
}

json_t *qp_table(struct qp *p)
{
	return aliased(p, base_table(p));
}
