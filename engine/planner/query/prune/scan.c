#include "engine/planner/query/prune/scan.h"

#include "engine/parser/ast/ast.h"
#include "engine/parser/ast/copy.h"
#include "engine/parser/ast/convert.h"
#include "engine/parser/ast/parameter.h"
#include "engine/planner/query/rules.h"
#include "lib/data/json.h"

enum { TRANSITIVE_CONDITIONS_MAX = 256 };

struct equality {
	const char *column; /* The column of another scan that equals `ours`. */
	const json_t *ours;
};

static const json_t *equal_column(void *equality, const char *column)
{
	const struct equality *e = equality;
	return strcmp(column, e->column) == 0 ? e->ours : NULL;
}

/* Equal values of these types cannot be told apart, unlike 0.0 and -0.0. */
static bool are_interchangeable(const char *a, const char *b)
{
	const struct types_type type = types_parse(a);
	return strcmp(a, b) == 0 &&
	       (types_is_exact(type) || types_is_time(type) || type.kind == TYPES_VARCHAR);
}

/* If ours = theirs, the conditions on their column hold for ours too. */
static void add_transitive(const struct plan_query *q, const struct plan_scan *s,
                           const struct plan_reading *r, const json_t *ours, const json_t *theirs,
                           json_t *to)
{
	const char *relation = NULL, *column = NULL, *other = NULL;
	struct equality equality = { .ours = ours };
	if (!ast_column(ours, &relation, &column) || strcmp(relation, s->name) != 0 ||
	    !ast_column(theirs, &other, &equality.column))
		return;
	const struct plan_scan *partner = plan_query_find(q, other);
	if (!partner || !are_interchangeable(plan_column_type(s->table, column),
	                                     plan_column_type(partner->table, equality.column)))
		return;
	for (size_t i = 0; i < r->conditions.n; i++) {
		const struct plan_condition *c = r->conditions.v[i];
		if (c->relations.n && plan_condition_is_of(c, other))
			(void)json_array_append_new(
				to, plan_substitute(c->e, other, equal_column, &equality));
	}
}

json_t *plan_reading_conjuncts(const struct plan_query *q, const struct plan_scan *s,
                               const struct plan_reading *r)
{
	const bool transitive = (s->table->lake || s->table->partitions) &&
	                        r->conditions.n <= TRANSITIVE_CONDITIONS_MAX;
	json_t *all = json_array();
	for (size_t i = 0; i < r->conditions.n; i++) {
		const struct plan_condition *c = r->conditions.v[i];
		if (plan_condition_is_of(c, s->name) &&
		    (c->relations.n || !(q->disabled_rules & PLAN_RULE_BOUNDS)))
			json_array_append(all, c->e);
		if (!transitive || c->stopped || c->relations.n != 2 ||
		    !data_is(c->e, "type", "COMPARE_EQUAL"))
			continue;
		const json_t *left = json_object_get(c->e, "left"),
			     *right = json_object_get(c->e, "right");
		add_transitive(q, s, r, left, right, all);
		add_transitive(q, s, r, right, left, all);
	}
	return all;
}

json_t *plan_find_equal(const json_t *list, const json_t *e)
{
	DATA_EACH(item, list)
		if (item == e || json_equal(item, e))
			return item;
	return NULL;
}

json_t *plan_select_among(const json_t *conditions, const json_t *others, bool among)
{
	_cleanup_json_ json_t *texts = json_object();
	json_t *selected = json_array();
	DATA_EACH(e, json_array_size(conditions) ? others : NULL) {
		autofree char *text = data_json_text(e);
		json_object_set_new_nocheck(texts, text, json_true());
	}
	DATA_EACH(e, conditions) {
		autofree char *text = data_json_text(e);
		if ((json_object_get(texts, text) != NULL) == among)
			json_array_append(selected, e);
	}
	return selected;
}

/* Later passes change the query's tree in place, so a condition must not share its nodes. */
static void add_copy(struct plan_scan *s, const json_t *e)
{
	enum { COMPARED_MAX = 16 };
	json_t *filter =
		json_array_size(s->filters) <= COMPARED_MAX ? plan_find_equal(s->filters, e) : NULL;
	json_array_append_new(s->conditions, filter ? json_incref(filter) : ast_copy(e));
}

static bool is_common(const json_t *alternatives, const json_t *e)
{
	enum { COMPARED_MAX = 256 };
	DATA_EACH(alternative, json_array_size(alternatives) > 1 ? alternatives : NULL)
		if (json_array_size(alternative) > COMPARED_MAX || !plan_find_equal(alternative, e))
			return false;
	return true;
}

void plan_add_alternatives(struct plan_scan *s, const json_t *alternatives)
{
	_cleanup_json_ json_t *any = json_array();
	bool restricts = true;
	DATA_EACH(alternative, alternatives) {
		json_t *own = json_array();
		DATA_EACH(e, alternative) {
			if (!is_common(alternatives, e))
				json_array_append(own, e);
			else if (!alternative_at)
				add_copy(s, e);
		}
		restricts &= json_array_size(own) > 0;
		if (restricts)
			json_array_append_new(any, plan_all_of(own));
		else
			json_decref(own);
	}
	_cleanup_json_ json_t *rest = restricts ? plan_any_of(TAKE_PTR(any)) : NULL;
	if (rest)
		add_copy(s, rest);
}

static void take_readings(const struct plan_query *q, struct plan_scan *s,
                          const struct plan_readings *readings)
{
	_cleanup_json_ json_t *alternatives = json_array();
	for (size_t i = 0; i < readings->all.n; i++)
		json_array_append_new(alternatives,
		                      plan_reading_conjuncts(q, s, &readings->all.v[i]));
	plan_add_alternatives(s, alternatives);
	s->empty = !readings->all.n;
	plan_check_empty(s);
}

void plan_find_conditions(struct plan_query *q)
{
	_cleanup_(plan_derived_freep) struct plan_derived *d =
		q->n_scans && !(q->disabled_rules & PLAN_RULE_DERIVE) ? plan_derive(q, false)
								      : NULL;
	for (size_t i = 0; i < q->n_scans; i++) {
		struct plan_scan *s = &q->scans[i];
		json_decref(s->conditions);
		s->conditions = json_array();
		if (d && !d->scans[i].unknown)
			take_readings(q, s, &d->scans[i]);
		else
			json_array_extend(s->conditions, s->filters);
	}
}

/* == constant conditions ===================================================================================== */
/* Returns the text that a literal of that kind has in this run, or NULL for other expressions and parameters without a value. */
static const char *text_of(const struct plan_scan *s, const json_t *e, const char *kind)
{
	const bool is_integer = strcmp(kind, "INTEGER") == 0;
	for (; ast_is(e, "CAST"); e = json_object_get(e, "child")) {
		const struct types_type to = types_parse(data_text(e, "type_expr.type_name"));
		if (data_get_bool(e, "try_cast", false) ||
		    !(is_integer ? types_is_integer(to) : to.kind == TYPES_VARCHAR))
			return NULL;
	}
	if (!plan_constant(e, kind) || (json_object_get(e, AST_PARAMETER) && !s->parameters))
		return NULL;
	const struct str written = data_str(data_get(e, "literal.text"));
	return strlen(written.p) == written.len ? plan_scan_constant(s, e) : NULL;
}

static bool compare_literals(const struct plan_scan *s, const json_t *a, const json_t *b, int *ret)
{
	const char *x = text_of(s, a, "STRING"), *y = x ? text_of(s, b, "STRING") : NULL;
	int64_t m = 0, n = 0;
	if (y) {
		*ret = strcmp(x, y);
		return true;
	}
	x = text_of(s, a, "INTEGER");
	y = x ? text_of(s, b, "INTEGER") : NULL;
	if (!y || str_to_i64(str_of(x), &m) < 0 || str_to_i64(str_of(y), &n) < 0)
		return false;
	*ret = (m > n) - (m < n);
	return true;
}

static enum plan_truth truth_of_comparison(const struct plan_scan *s, const json_t *e)
{
	static const struct {
		const char *type;
		bool holds[3]; /* if the left side is less, equal and greater */
	} known[] = { { "COMPARE_EQUAL", { false, true, false } },
		      { "COMPARE_NOTEQUAL", { true, false, true } },
		      { "COMPARE_LESSTHAN", { true, false, false } },
		      { "COMPARE_LESSTHANOREQUALTO", { true, true, false } },
		      { "COMPARE_GREATERTHAN", { false, false, true } },
		      { "COMPARE_GREATERTHANOREQUALTO", { false, true, true } } };
	int order = 0;
	if (!compare_literals(s, json_object_get(e, "left"), json_object_get(e, "right"), &order))
		return PLAN_MAY_HOLD;
	for (size_t i = 0; i < ARRAY_LEN(known); i++)
		if (data_is(e, "type", known[i].type))
			return known[i].holds[(order >= 0) + (order > 0)] ? PLAN_HOLDS : PLAN_FAILS;
	return PLAN_MAY_HOLD;
}

/* NOLINTNEXTLINE(misc-no-recursion): AST_DEPTH_MAX */
enum plan_truth plan_truth_of(const struct plan_scan *s, const json_t *e)
{
	const struct str class = str_of(ast_class(e));
	if (str_eqs(class, "COMPARISON"))
		return truth_of_comparison(s, e);
	if (str_eqs(class, "CONSTANT") && plan_constant(e, "BOOLEAN"))
		return data_is(e, "literal.text", "true") ? PLAN_HOLDS : PLAN_FAILS;
	if (!str_eqs(class, "CONJUNCTION"))
		return PLAN_MAY_HOLD;
	const bool any = data_is(e, "type", "CONJUNCTION_OR");
	enum plan_truth truth = any ? PLAN_FAILS : PLAN_HOLDS;
	DATA_EACH(child, json_object_get(e, "children")) {
		const enum plan_truth one = plan_truth_of(s, child);
		truth = (any ? one > truth : one < truth) ? one : truth;
	}
	return truth;
}

void plan_check_empty(struct plan_scan *s)
{
	DATA_EACH(e, s->conditions)
		s->empty = s->empty || plan_truth_of(s, e) == PLAN_FAILS;
}

void plan_prune_scan(struct plan_scan *s)
{
	plan_find_keys(s, s->conditions);
	s->n_pruned = 0;
	if (!s->table->partitions || !json_array_size(s->conditions))
		return;
	_cleanup_json_ json_t *all = plan_all_of(json_incref(s->conditions));
	plan_prune_by(s, all);
}
