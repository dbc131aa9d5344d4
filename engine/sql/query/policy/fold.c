#include "engine/sql/query/policy/fold.h"

#include "engine/parser/ast/ast.h"
#include "engine/parser/ast/convert.h"
#include "engine/parser/ast/depth.h"
#include "lib/data/json.h"

static void become_boolean(json_t *e, bool value)
{
	json_t *constant = ast_new_string(value ? "true" : "false");
	json_object_set_new(json_object_get(constant, "literal"), "kind", json_string("BOOLEAN"));
	plan_become(e, constant);
}

bool sql_fold_is(const json_t *e, bool value)
{
	return str_eqs(str_of(plan_constant(e, "BOOLEAN")), value ? "true" : "false");
}

/* Whether a subquery is correlated shows when it is bound. */
static int stop_at_column(void *arg, json_t *node, struct err *err)
{
	(void)arg;
	(void)err;
	return ast_is(node, "COLUMN_REF") ? -1 : json_object_get(node, "node") ? AST_SKIP : 0;
}

static bool reads_row(json_t *e)
{
	return ast_walk(e, stop_at_column, NULL, NULL) < 0;
}

/* e becomes `column IN (values of the query)`, if they are known. */
static int fold_membership(const struct sql_fold *f, json_t *e, json_t *column, json_t *query)
{
	_cleanup_json_ json_t *values = NULL;
	if (sql_fold_lookup(f, query, &values) < 0)
		return f->err->code;
	if (json_array_size(values)) {
		json_array_insert(values, 0, column);
		plan_become(e, json_pack("{s:s, s:s, s:s, s:O}", "class", "OPERATOR", "type",
		                         "COMPARE_IN", "alias", "", "children", values));
		json_object_set_new(e, "from_subquery", json_true());
	} else if (json_is_array(values)) {
		become_boolean(e, false);
	}
	return 0;
}

static json_t *select_of(const json_t *e)
{
	return ast_new_select(json_pack("[o]", json_deep_copy(e)), NULL, NULL);
}

static bool is_parameter(const struct sql_fold *f, const json_t *e)
{
	DATA_EACH(p, data_get(e, "column_names.1") ? NULL : f->parameters)
		if (str_caseeqs(str_of(data_text(p, "name")), data_text(e, "column_names.0")))
			return true;
	return false;
}

static bool only_filters(const json_t *select)
{
	static const char *const clauses[] = { "select_list.1", "modifiers.0",
		                               "group_sets.0",  "group_expressions.0",
		                               "having.class",  "qualify.class" };
	const json_t *item = data_get(select, "select_list.0");
	for (size_t i = 0; i < ARRAY_LEN(clauses); i++)
		if (data_get(select, clauses[i]))
			return false;
	return data_is(select, "aggregate_handling", "STANDARD_HANDLING") &&
	       (ast_is(item, "CONSTANT") || ast_is(item, "STAR"));
}

/* EXISTS (SELECT 1 FROM t WHERE x = parameter AND rest) is `parameter IN (SELECT x FROM t WHERE rest)`. The first is known to be
 * correlated. So if the second is not, no column of t hides the parameter. */
static int fold_exists(const struct sql_fold *f, json_t *e)
{
	const json_t *select = data_get(e, "subquery.node");
	_cleanup_json_ json_t *conjuncts = json_array();
	ast_conjuncts(json_object_get(select, "where_clause"), conjuncts);
	DATA_EACH(c, conjuncts) {
		const bool left = is_parameter(f, json_object_get(c, "left"));
		json_t *parameter = json_object_get(c, left ? "left" : "right");
		if (!data_is(c, "type", "COMPARE_EQUAL") || !is_parameter(f, parameter))
			continue;
		json_t *query = json_deep_copy(select);
		json_object_set_new(query, "select_list",
		                    json_pack("[o]", json_deep_copy(json_object_get(
							     c, left ? "right" : "left"))));
		json_array_remove(conjuncts, c_at);
		json_t *rest = ast_and(conjuncts);
		json_object_set_new(query, "where_clause", rest ? rest : json_null());
		return fold_membership(f, e, parameter, query);
	}
	return 0;
}

static int stop_at_parameter(void *arg, json_t *node, struct err *err)
{
	(void)err;
	return -is_parameter(arg, node);
}

static int stop_at_subquery(void *arg, json_t *node, struct err *err)
{
	(void)arg;
	(void)err;
	return -ast_is(node, "SUBQUERY");
}

/* Folds a copy of the EXISTS for each term, with `common AND term` as its condition, and appends those that need no subquery. */
static int fold_terms(const struct sql_fold *f, const json_t *e, const json_t *common,
                      const json_t *terms, json_t *folded)
{
	DATA_EACH(term, terms) {
		_cleanup_json_ json_t *copy = json_deep_copy(e), *all = json_deep_copy(common);
		json_array_append_new(all, json_deep_copy(term));
		(void)data_set(copy, "subquery.node.where_clause", ast_and(all));
		if (sql_fold_condition(f, copy) < 0)
			return f->err->code;
		if (ast_walk(copy, stop_at_subquery, NULL, NULL) == 0)
			json_array_append(folded, copy);
	}
	return 0;
}

/* EXISTS (a OR b) is EXISTS (a) OR EXISTS (b). EXISTS (a AND b) only implies both, so they prune and the subquery remains. */
static int split_exists(const struct sql_fold *f, json_t *e)
{
	_cleanup_json_ json_t *all = json_array(), *common = json_array(), *terms = json_array(),
			      *folded = json_array();
	const json_t *select = data_get(e, "subquery.node");
	struct sql_fold names = *f;
	if (!only_filters(select))
		return 0;
	ast_conjuncts(json_object_get(select, "where_clause"), all);
	DATA_EACH(c, all)
		json_array_append(ast_walk(c, stop_at_parameter, &names, NULL) < 0 ? terms : common,
		                  c);
	if (json_array_size(terms) > 1) {
		if (fold_terms(f, e, common, terms, folded) < 0)
			return f->err->code;
		json_array_append_new(folded, json_copy(e));
		plan_become(e, ast_and(folded));
		return 0;
	}
	if (!data_is(terms, "0.type", "CONJUNCTION_OR"))
		return fold_exists(f, e);
	const json_t *alternatives = data_get(terms, "0.children");
	if (fold_terms(f, e, common, alternatives, folded) < 0)
		return f->err->code;
	if (json_array_size(folded) < json_array_size(alternatives))
		return 0;
	plan_become(e, json_copy(json_array_get(terms, 0)));
	json_object_set(e, "children", folded);
	return sql_fold_condition(f, e);
}

static int fold_constant(const struct sql_fold *f, json_t *e)
{
	_cleanup_json_ json_t *rows = NULL;
	if (sql_fold_lookup(
		    f, ast_new_select(json_pack("[o]", ast_new_int(1)), NULL, json_deep_copy(e)),
		    &rows) < 0)
		return f->err->code;
	if (json_is_array(rows))
		become_boolean(e, json_array_size(rows));
	return json_is_false(rows) && data_is(e, "subquery_type", "EXISTS") ? split_exists(f, e)
	                                                                    : 0;
}

static int fold_conjunction(const struct sql_fold *f, json_t *e)
{
	const bool decisive = data_is(e, "type", "CONJUNCTION_OR");
	_cleanup_json_ json_t *rest = json_array();
	DATA_EACH(child, json_object_get(e, "children")) {
		if (sql_fold_condition(f, child) < 0)
			return f->err->code;
		if (sql_fold_is(child, decisive)) {
			become_boolean(e, decisive);
			return 0;
		}
		if (!sql_fold_is(child, !decisive))
			json_array_append(rest, child);
	}
	if (json_array_size(rest) > 1)
		json_object_set(e, "children", rest);
	else if (json_array_size(rest))
		plan_become(e, json_incref(json_array_get(rest, 0)));
	else
		become_boolean(e, !decisive);
	return 0;
}

static bool is_choice(const json_t *e)
{
	return ast_is(e, "CASE") || data_is(e, "function_name", "if");
}

static bool is_predicate(const json_t *e)
{
	return ast_is(e, "COMPARISON") || ast_is(e, "CONJUNCTION") || plan_constant(e, "BOOLEAN") ||
	       (ast_is(e, "SUBQUERY") && !data_is(e, "subquery_type", "SCALAR"));
}

/* Otherwise, removing a branch may change the type to which the others are converted. */
static bool chooses_predicate(json_t *e)
{
	if (!ast_is(e, "CASE"))
		return is_predicate(ast_argument(e, 1)) && is_predicate(ast_argument(e, 2));
	DATA_EACH(check, json_object_get(e, "case_checks"))
		if (!is_predicate(json_object_get(check, "then_expr")))
			return false;
	return is_predicate(json_object_get(e, "else_expr"));
}

static int fold_choice(const struct sql_fold *f, json_t *e,
                       int (*fold_branch)(const struct sql_fold *f, json_t *e))
{
	if (ast_check_stack(f->err) < 0)
		return f->err->code;
	if (!ast_is(e, "CASE"))
		plan_become(e, ast_new_case(ast_arg(e, 0), ast_arg(e, 1), ast_arg(e, 2)));
	_cleanup_json_ json_t *open = json_array();
	json_t *last = json_object_get(e, "else_expr");
	DATA_EACH(check, json_object_get(e, "case_checks")) {
		json_t *when = json_object_get(check, "when_expr");
		if (sql_fold_condition(f, when) < 0)
			return f->err->code;
		if (sql_fold_is(when, true)) {
			last = json_object_get(check, "then_expr");
			break;
		}
		if (!sql_fold_is(when, false))
			json_array_append(open, check);
	}
	if (!json_array_size(open)) {
		plan_become(e, json_incref(last));
		return fold_branch(f, e);
	}
	json_object_set(e, "else_expr", last);
	json_object_set(e, "case_checks", open);
	/* CASE WHEN c THEN TRUE ELSE FALSE END would not prune. */
	if (fold_branch == sql_fold_condition && json_array_size(open) == 1 &&
	    sql_fold_is(data_get(open, "0.then_expr"), true) && sql_fold_is(last, false))
		plan_become(e, json_incref(data_get(open, "0.when_expr")));
	return 0;
}

int sql_fold_condition(const struct sql_fold *f, json_t *e)
{
	if (ast_check_stack(f->err) < 0)
		return f->err->code;
	if (ast_is(e, "CONJUNCTION"))
		return fold_conjunction(f, e);
	if (is_choice(e) && (!f->optional || chooses_predicate(e)))
		return fold_choice(f, e, sql_fold_condition);
	if (!reads_row(e))
		return plan_constant(e, "BOOLEAN") ? 0 : fold_constant(f, e);
	json_t *child = json_object_get(e, "child"), *left = json_object_get(e, "left"),
	       *right = json_object_get(e, "right");
	if (data_is(e, "comparison_type", "COMPARE_EQUAL") && data_is(e, "subquery_type", "ANY"))
		return fold_membership(f, e, child, json_deep_copy(data_get(e, "subquery.node")));
	if (data_is(e, "type", "COMPARE_EQUAL") && data_is(right, "subquery_type", "SCALAR"))
		return fold_membership(f, e, left, select_of(right));
	return 0;
}

int sql_fold_value(const struct sql_fold *f, json_t *e)
{
	return is_choice(e) ? fold_choice(f, e, sql_fold_value) : 0;
}
