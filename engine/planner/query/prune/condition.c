#include "engine/planner/query/prune/condition.h"

#include "engine/parser/ast/ast.h"
#include "engine/parser/ast/call.h"
#include "engine/parser/functions/functions.h"
#include "lib/data/json.h"
#include "lib/data/shared_copy.h"

/* A constant weighs 1, so that long IN lists pass. */
enum { NODE_WEIGHT = 16, WEIGHT_MAX = 2048 * NODE_WEIGHT, LEVELS_MAX = 256 };

struct analysis {
	struct plan_condition *of;
	const json_t *select; /* The enclosing subquery's SELECT, or NULL outside subqueries. */
	const struct analysis *outer;
};

static void add_relation(const struct analysis *a, const char *relation)
{
	for (const struct analysis *in = a; in->select; in = in->outer)
		if (ast_has_relation(json_object_get(in->select, "from_table"), relation))
			return;
	if (!plan_condition_reads(a->of, relation))
		vec_push(&a->of->relations, relation);
}

static bool is_row_function(const json_t *node)
{
	const struct str name = str_of(ast_str(node, "function_name"));
	const struct plan_function *f = plan_function_of(node);
	if (!f) /* Trino's date_add() multiplies an interval. */
		return str_eqs(name, "struct_extract") || str_eqs(name, "struct_extract_at") ||
		       str_eqs(name, "multiply");
	return !(f->flags & (PLAN_FN_VOLATILE | PLAN_FN_AGGREGATE | PLAN_FN_WINDOW)) &&
	       !str_eqs(name, "unnest");
}

static bool is_row_expression(const json_t *node, struct str class)
{
	static const char *const plain[] = { "COMPARISON", "CONJUNCTION", "CAST",     "TYPE",
		                             "BETWEEN",    "CASE",        "ARGUMENT", "SUBQUERY" };
	if (str_eqs(class, "FUNCTION") || str_eqs(class, "CALL"))
		return is_row_function(node);
	if (str_eqs(class, "OPERATOR"))
		return !data_is(node, "type", "GROUPING_FUNCTION");
	for (size_t i = 0; i < ARRAY_LEN(plain); i++)
		if (str_eqs(class, plain[i]))
			return true;
	return !class.len;
}

/* NOLINTNEXTLINE(misc-no-recursion): AST_DEPTH_MAX */
static int analyze(void *arg, json_t *node, struct err *err)
{
	const struct analysis *a = arg;
	const struct str class = str_of(ast_class(node));
	const char *relation = NULL, *column = NULL;
	if (str_eqs(class, "CONSTANT"))
		return AST_SKIP;
	if (str_eqs(class, "COLUMN_REF")) {
		if (ast_column(node, &relation, &column))
			add_relation(a, relation);
		else
			a->of->opaque = true;
		return AST_SKIP;
	}
	if (!class.len && node != a->select && json_object_get(node, "from_table")) {
		(void)ast_walk(node, analyze, &(struct analysis){ a->of, node, a }, err);
		return AST_SKIP;
	}
	a->of->nested |= str_eqs(class, "SUBQUERY");
	a->of->opaque |= !a->select && !is_row_expression(node, class);
	return 0;
}

struct plan_condition *plan_condition_new(json_t *e)
{
	struct plan_condition *c = xcalloc(1, sizeof(*c));
	c->e = e;
	(void)ast_walk(e, analyze, &(struct analysis){ .of = c }, NULL);
	return c;
}

void plan_condition_free(struct plan_condition *c)
{
	if (!c)
		return;
	json_decref(c->e);
	vec_free(&c->relations);
	free(c);
}

bool plan_condition_reads(const struct plan_condition *c, const char *relation)
{
	for (size_t i = 0; i < c->relations.n; i++)
		if (strcmp(c->relations.v[i], relation) == 0)
			return true;
	return false;
}

bool plan_condition_reads_from(const struct plan_condition *c, const json_t *ref)
{
	for (size_t i = 0; i < c->relations.n; i++)
		if (ast_has_relation(ref, c->relations.v[i]))
			return true;
	return false;
}

bool plan_condition_is_of(const struct plan_condition *c, const char *relation)
{
	if (c->opaque || c->nested || c->stopped || c->relations.n > 1)
		return false;
	return !c->relations.n || (relation && plan_condition_reads(c, relation));
}

/* == outer joins ============================================================================================= */
static bool is_column_of(const json_t *ref, const json_t *e)
{
	const char *relation = NULL, *column = NULL;
	while (ast_is(e, "CAST"))
		e = json_object_get(e, "child");
	return ast_column(e, &relation, &column) && ast_has_relation(ref, relation);
}

/* NOLINTNEXTLINE(misc-no-recursion): AST_DEPTH_MAX */
bool plan_rejects_nulls(const json_t *ref, const json_t *e)
{
	static const char *const strict[] = { "COMPARE_EQUAL",
		                              "COMPARE_NOTEQUAL",
		                              "COMPARE_LESSTHAN",
		                              "COMPARE_GREATERTHAN",
		                              "COMPARE_LESSTHANOREQUALTO",
		                              "COMPARE_GREATERTHANOREQUALTO",
		                              "COMPARE_BETWEEN",
		                              "COMPARE_IN",
		                              "COMPARE_NOT_IN",
		                              "OPERATOR_IS_NOT_NULL" };
	static const char *const operands[] = { "left", "right", "input", "children.0" };
	const char *type = ast_type(e);
	const bool all = strcmp(type, "CONJUNCTION_OR") == 0;
	DATA_EACH(child, ast_is(e, "CONJUNCTION") ? json_object_get(e, "children") : NULL)
		if (plan_rejects_nulls(ref, child) != all)
			return !all;
	if (data_is(e, "function_name", "~~"))
		return is_column_of(ref, ast_argument(e, 0));
	if (data_is(e, "subquery_type", "ANY") && data_is(e, "comparison_type", "COMPARE_EQUAL"))
		return is_column_of(ref, json_object_get(e, "child"));
	for (size_t i = 0; i < ARRAY_LEN(strict); i++)
		for (size_t k = 0; strcmp(type, strict[i]) == 0 && k < ARRAY_LEN(operands); k++)
			if (is_column_of(ref, data_get(e, operands[k])))
				return true;
	return all || is_column_of(ref, e);
}

/* == substitution ============================================================================================ */
struct substitution {
	const char *relation;
	plan_replacement replace;
	void *arg;
	bool *failed;
};

/* NOLINTNEXTLINE(misc-no-recursion): AST_DEPTH_MAX */
static json_t *substituted(const void *arg, json_t *node)
{
	const struct substitution *s = arg;
	const char *relation = NULL, *column = NULL;
	if (!json_is_object(node))
		return json_is_array(node) ? data_copy_changed(node, substituted, s) : NULL;
	/* A subquery may have a relation of the same name. */
	if (ast_is(node, "CONSTANT") ||
	    ast_has_relation(json_object_get(node, "from_table"), s->relation))
		return NULL;
	if (!ast_column(node, &relation, &column))
		return data_copy_changed(node, substituted, s);
	if (strcmp(relation, s->relation) != 0)
		return NULL;
	const json_t *item = s->replace(s->arg, column);
	*s->failed |= !item;
	return item ? ast_alias(json_copy((json_t *)item), ast_str(node, "alias")) : NULL;
}

json_t *plan_substitute(json_t *e, const char *relation, plan_replacement replace, void *arg)
{
	bool failed = false;
	_cleanup_json_ json_t *fresh =
		substituted(&(struct substitution){ relation, replace, arg, &failed }, e);
	if (failed)
		return NULL;
	return fresh ? TAKE_PTR(fresh) : json_incref(e);
}

static const json_t *note_column(void *names, const char *column)
{
	if (!data_has(names, column))
		json_array_append_new(names, json_string(column));
	return NULL;
}

json_t *plan_columns_in(json_t *e, const char *relation)
{
	json_t *names = json_array();
	json_decref(plan_substitute(e, relation, note_column, names));
	return names;
}

/* Subtracts the node's weight from *left. An ARGUMENT weighs as much as its value.
 * NOLINTNEXTLINE(misc-no-recursion): LEVELS_MAX */
static void weigh(json_t *node, const long *arguments, int level, long *left)
{
	if (level == LEVELS_MAX)
		*left = -1;
	if (*left < 0)
		return;
	DATA_EACH(item, json_is_array(node) ? node : NULL)
		weigh(item, arguments, level + 1, left);
	if (!json_is_object(node))
		return;
	const struct str class = str_of(ast_class(node));
	if (str_eqs(class, "CONSTANT")) {
		--*left;
	} else if (str_eqs(class, "ARGUMENT") && arguments) {
		*left -= arguments[data_get_int(node, "index", 0)];
	} else if (str_eqs(class, "CALL")) {
		autofree long *own = xcalloc(ast_arg_count(node) + 1, sizeof(*own));
		for (size_t i = 0; i < ast_arg_count(node); i++) {
			own[i] = *left;
			weigh(ast_argument(node, i), arguments, level + 1, left);
			own[i] -= *left;
		}
		weigh(json_object_get(node, AST_CALL_BODY), own, level + 1, left);
	} else {
		*left -= class.len ? NODE_WEIGHT : 0;
		for (void *at = json_object_iter(node); at; at = json_object_iter_next(node, at))
			weigh(json_object_iter_value(at), arguments, level + 1, left);
	}
}

bool plan_is_light(const json_t *e)
{
	long left = WEIGHT_MAX;
	weigh((json_t *)e, NULL, 0, &left);
	return left >= 0;
}

static json_t *conjunction(json_t *operands, const char *type, const char *if_empty)
{
	_cleanup_json_ json_t *owned = operands;
	if (json_array_size(owned) > 1)
		return json_pack("{s:s, s:s, s:s, s:O}", "class", "CONJUNCTION", "type", type,
		                 "alias", "", "children", owned);
	if (json_array_size(owned))
		return json_incref(json_array_get(owned, 0));
	json_t *constant = ast_new_string(if_empty);
	(void)data_set(constant, "literal.kind", json_string("BOOLEAN"));
	return constant;
}

json_t *plan_all_of(json_t *operands)
{
	return conjunction(operands, "CONJUNCTION_AND", "true");
}

json_t *plan_any_of(json_t *operands)
{
	return conjunction(operands, "CONJUNCTION_OR", "false");
}
