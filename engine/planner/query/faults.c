/* The pass over a statement, and the rules for its queries. */
#include <string.h>

#include "engine/parser/ast/ast.h"
#include "engine/parser/functions/functions.h"
#include "engine/planner/query/correlated.h"
#include "engine/planner/query/faults_priv.h"
#include "lib/base/mem.h"
#include "lib/data/json.h"
#include "lib/data/shared_copy.h"

/* The constructs that a statement contains. */
struct survey {
	int null_tests, limits;
	bool outer_join, window, frames_months, row_number, subquery, random;
};

struct place {
	const struct survey *all;
	bool counts_rows;         /* True if a count replaces row_number(). */
	bool below_outer_join;    /* An outer join of the same FROM clause is above. */
	const json_t *correlated; /* The query of the innermost subquery, if that is correlated. */
};

json_t *plan_faults_hide(json_t *e)
{
	return ast_alias(ast_new_call1("greatest", ast_alias(json_copy(e), "")),
	                 ast_str(e, "alias"));
}

static bool is_null_test(const json_t *e)
{
	const char *type = ast_type(e);
	return str_starts(str_of(type), "OPERATOR_IS_") || str_ends(str_of(type), "DISTINCT_FROM");
}

static bool is_outer_join(const json_t *node)
{
	const char *type = ast_str(node, "join_type");
	return strcmp(type, "LEFT") == 0 || strcmp(type, "RIGHT") == 0 || strcmp(type, "FULL") == 0;
}

static int look(void *arg, json_t *node, struct err *err)
{
	struct survey *s = arg;
	const struct str type = str_of(ast_type(node));
	(void)err;
	if (str_eqs(type, "COLUMN_REF") || str_eqs(type, "VALUE_CONSTANT"))
		return AST_SKIP;
	if (str_eqs(type, "FUNCTION")) {
		const struct str name = str_of(ast_str(node, "function_name"));
		s->random |= str_eqs(name, "random") || str_starts(name, "uuid");
		return 0;
	}
	s->null_tests += is_null_test(node);
	s->limits += str_eqs(type, "LIMIT_MODIFIER");
	s->outer_join |= str_eqs(type, "JOIN") && is_outer_join(node);
	s->window |= str_starts(type, "WINDOW");
	s->frames_months |= str_starts(type, "WINDOW") && plan_faults_frames_months(node);
	s->row_number |= str_starts(type, "WINDOW") && data_is(node, "function_name", "row_number");
	s->subquery |= str_eqs(type, "SUBQUERY") && ast_is(node, "SUBQUERY");
	return 0;
}

static struct survey survey_of(json_t *tree)
{
	struct survey s = { 0 };
	(void)ast_walk(tree, look, &s, NULL);
	return s;
}

int plan_faults_count_null_tests(json_t *tree)
{
	return survey_of(tree).null_tests;
}

/* Replaces a field of *node, which is a reference to a node that may be shared. The value is stolen; NULL changes nothing. */
static void replace(json_t **node, const char *key, json_t *value)
{
	if (!value)
		return;
	_cleanup_json_ json_t *before = *node;
	*node = json_copy(before);
	json_object_set_new(*node, key, value);
}

static bool has_modifier(const json_t *query, const char *type)
{
	DATA_EACH(modifier, json_object_get(query, "modifiers"))
		if (data_is(modifier, "type", type))
			return true;
	return false;
}

/* == SELECT ================================================================================================== */
/* Below a DISTINCT of plain columns, DuckDB removes an outer join whose columns are not read, even if a window function or a LIMIT
 * between them depends on the rows that it multiplies. */
static bool may_lose_join(const struct place *p, const json_t *select)
{
	if (!p->all->outer_join || !has_modifier(select, "DISTINCT_MODIFIER"))
		return false;
	DATA_EACH(item, json_object_get(select, "select_list"))
		if (ast_is(item, "WINDOW"))
			return false;
	return p->all->window || p->all->limits > (int)has_modifier(select, "LIMIT_MODIFIER");
}

static int stop_at_aggregate(void *arg, json_t *node, struct err *err)
{
	(void)arg;
	(void)err;
	if (!ast_is(node, "FUNCTION"))
		return 0;
	/* A kernel that is not in the registry may be an aggregate. */
	const struct plan_function *f = plan_function_called(ast_str(node, "function_name"));
	return !f || f->flags & PLAN_FN_AGGREGATE ? -1 : 0;
}

/* In a correlated subquery, DuckDB omits the total of no rows if all its select items would be NULL. That is right only if nothing
 * else in the subquery reads that row. */
static bool may_lose_total(const struct place *p, bool is_top, json_t *select)
{
	if (!p->correlated)
		return false;
	bool has_total = !data_get(select, "group_expressions.0");
	DATA_EACH(set, json_object_get(select, "group_sets"))
		has_total |= json_array_size(set) == 0;
	if (!has_total || (is_top && !data_get(select, "modifiers.0") &&
	                   !data_get(select, "group_sets.0") && !survey_of(select).window))
		return false;
	return ast_walk(json_object_get(select, "select_list"), stop_at_aggregate, NULL, NULL) <
	               0 ||
	       ast_walk(json_object_get(select, "having"), stop_at_aggregate, NULL, NULL) < 0;
}

/* Returns the select list with one item hidden. A constant is the last choice, because DuckDB folds it. */
static json_t *with_hidden_item(const json_t *select)
{
	json_t *items = json_copy(json_object_get(select, "select_list"));
	size_t at = 0;
	while (at + 1 < json_array_size(items) && ast_is(json_array_get(items, at), "CONSTANT"))
		at++;
	json_t *item = json_array_get(items, at), *hidden = plan_faults_hide(item);
	const char *relation = NULL, *column = NULL;
	if (!*ast_str(item, "alias") && ast_column(item, &relation, &column))
		ast_alias(hidden, column);
	json_array_set_new(items, at, hidden);
	return items;
}

/* DuckDB pushes a random condition below a GROUP BY, and so evaluates it for each row. It cannot if the condition reads an aggregate. */
static json_t *having_for_each_group(const json_t *select)
{
	json_t *having = json_object_get(select, "having");
	if (!data_get(select, "group_expressions.0") || !survey_of(having).random)
		return NULL;
	json_t *counted = ast_new_compare("COMPARE_GREATERTHANOREQUALTO",
	                                  ast_new_call1("count", ast_new_int(1)), ast_new_int(0));
	return ast_new_case(counted, json_incref(having), ast_new_null());
}

/* DuckDB also pushes a random condition into a derived table that removes duplicates. No condition moves below a LIMIT. */
static json_t *fenced(json_t *query)
{
	const bool merges_rows = has_modifier(query, "DISTINCT_MODIFIER") ||
	                         data_get(query, "group_expressions.0") ||
	                         (data_is(query, "type", "SET_OPERATION_NODE") &&
	                          !data_get_bool(query, "setop_all", false));
	if (!merges_rows || has_modifier(query, "LIMIT_MODIFIER"))
		return NULL;
	json_t *modifiers = json_array(), *copy = json_incref(query);
	json_array_extend(modifiers, json_object_get(query, "modifiers"));
	json_array_append_new(modifiers, ast_new_limit(ast_new_int(INT64_MAX / 4), NULL));
	replace(&copy, "modifiers", modifiers);
	return copy;
}

/* == the pass ================================================================================================ */
static void change_join(const struct place *p, json_t **join)
{
	json_t *on = json_object_get(*join, "condition");
	if (!json_is_object(on) || !data_is(*join, "ref_type", "REGULAR"))
		return;
	/* Only a NULL test elsewhere can make an anti join. */
	if (p->below_outer_join && p->all->null_tests > plan_faults_count_null_tests(on))
		replace(join, "condition", plan_faults_repeat_null_tests(*join));
	if (is_outer_join(*join))
		replace(join, "condition", plan_faults_limit_ranges(*join));
}

/* Returns the changed node, or NULL if nothing in it changes.
 * NOLINTNEXTLINE(misc-no-recursion): depth.h limits a bound tree */
static json_t *avoided(const void *place, json_t *node)
{
	struct place p = *(const struct place *)place;
	if (!json_is_object(node))
		return json_is_array(node) ? data_copy_changed(node, avoided, &p) : NULL;
	const struct str type = str_of(ast_type(node));
	if (str_eqs(type, "COLUMN_REF") || str_eqs(type, "VALUE_CONSTANT"))
		return NULL;
	const bool is_join = str_eqs(type, "JOIN"), is_subquery = str_eqs(type, "SUBQUERY");
	p.below_outer_join = is_join && (p.below_outer_join || is_outer_join(node));
	if (is_subquery && ast_is(node, "SUBQUERY")) {
		json_t *query = data_get(node, "subquery.node");
		p.correlated = plan_is_correlated(query) ? query : NULL;
	}
	json_t *copy = data_copy_changed(node, avoided, &p);
	_cleanup_json_ json_t *result = copy ? copy : json_incref(node);
	json_t *count = p.counts_rows ? plan_faults_count_instead(result) : NULL;
	if (count)
		return count;
	if (p.all->frames_months && plan_faults_frames_months(result))
		replace(&result, "orders", plan_faults_hide_orders(result));
	if (is_join)
		change_join(&p, &result);
	if (str_eqs(type, "SELECT_NODE") &&
	    (may_lose_join(&p, result) || may_lose_total(&p, node == p.correlated, result)))
		replace(&result, "select_list", with_hidden_item(result));
	if (p.all->random) {
		replace(&result, "having", having_for_each_group(result));
		replace(&result, "query_node", fenced(json_object_get(result, "query_node")));
		json_t *derived = is_subquery && !ast_is(node, "SUBQUERY")
		                          ? fenced(data_get(result, "subquery.node"))
		                          : NULL;
		replace(&result, "subquery", derived ? json_pack("{s:o}", "node", derived) : NULL);
	}
	return result == node ? NULL : TAKE_PTR(result);
}

json_t *plan_avoid_faults(json_t *tree)
{
	const struct survey all = survey_of(tree);
	const bool counts_rows = all.row_number && plan_faults_computes_from_numbers(tree);
	if (!all.outer_join && !all.subquery && !all.random && !all.frames_months && !counts_rows)
		return NULL;
	return avoided(&(struct place){ .all = &all, .counts_rows = counts_rows }, tree);
}
