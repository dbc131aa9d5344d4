/* The parts of a query block, and what its expressions contain. */
#include "engine/parser/ast/convert.h"
#include "engine/parser/functions/functions.h"
#include "engine/planner/normalize/normalize_priv.h"

const char *const normalize_clauses[] = { "select_list", "where_clause", "group_expressions",
	                                  "having",      "qualify",      "modifiers",
	                                  NULL };

static void add_object(json_t *list, json_t *node)
{
	if (json_is_object(node))
		json_array_append(list, node);
}

/* Collects the tables and ON conditions of a join tree. Either list may be NULL.
 * NOLINTNEXTLINE(misc-no-recursion): depth.h limits a bound tree */
static void take_apart(json_t *ref, json_t *tables, json_t *conditions)
{
	if (strcmp(ast_type(ref), "JOIN") != 0) {
		add_object(tables, ref);
		return;
	}
	take_apart(json_object_get(ref, "left"), tables, conditions);
	take_apart(json_object_get(ref, "right"), tables, conditions);
	add_object(conditions, json_object_get(ref, "condition"));
}

json_t *normalize_tables(const json_t *select)
{
	json_t *tables = json_array();
	take_apart(json_object_get(select, "from_table"), tables, NULL);
	return tables;
}

json_t *normalize_conditions(const json_t *select)
{
	json_t *conditions = json_array();
	take_apart(json_object_get(select, "from_table"), NULL, conditions);
	add_object(conditions, json_object_get(select, "where_clause"));
	return conditions;
}

json_t *normalize_expressions(const json_t *select)
{
	_cleanup_json_ json_t *tables = json_array();
	json_t *trees = json_array();
	take_apart(json_object_get(select, "from_table"), tables, trees);
	for (const char *const *key = normalize_clauses; *key; key++)
		(void)json_array_append(trees, json_object_get(select, *key));
	DATA_EACH(table, tables)
		if (!json_object_get(table, "subquery"))
			json_array_append(trees, table);
	return trees;
}

json_t *normalize_arms(const json_t *node)
{
	json_t *arms = json_array();
	(void)json_array_extend(arms, json_object_get(node, "children"));
	add_object(arms, json_object_get(node, "left"));
	add_object(arms, json_object_get(node, "right"));
	return arms;
}

const json_t *normalize_items(const json_t *node)
{
	while (node && !json_object_get(node, "select_list"))
		node = data_get(node, "children.0") ? data_get(node, "children.0")
		                                    : json_object_get(node, "left");
	return json_object_get(node, "select_list");
}

bool normalize_is_aggregate(const json_t *e)
{
	const struct plan_function *f = plan_function_of(e);
	return (f && f->flags & PLAN_FN_AGGREGATE) || strcmp(ast_type(e), "GROUPING_FUNCTION") == 0;
}

static bool has_effect(const json_t *e)
{
	if (!ast_is(e, "FUNCTION") && !ast_is(e, "CALL"))
		return false;
	const struct plan_function *f = plan_function_of(e);
	return !f || f->flags & (PLAN_FN_VOLATILE | PLAN_FN_TABLE);
}

struct survey {
	const json_t *from;
	unsigned found;
};

static int stop_at_own_column(void *arg, json_t *node, struct err *err)
{
	const struct survey *s = arg;
	const char *relation, *column;
	(void)err;
	return -(ast_column(node, &relation, &column) && ast_has_relation(s->from, relation));
}

/* A subquery's aggregate of outer columns belongs to the outer query. */
static int survey_subquery(void *arg, json_t *node, struct err *err)
{
	struct survey *s = arg;
	if (normalize_is_aggregate(node) && ast_walk(node, stop_at_own_column, s, err) < 0)
		s->found |= NORMALIZE_AGGREGATE | NORMALIZE_EFFECT;
	return 0;
}

static int survey(void *arg, json_t *node, struct err *err)
{
	struct survey *s = arg;
	if (ast_is(node, "COLUMN_REF")) {
		s->found |= json_array_size(json_object_get(node, "column_names")) > 1
		                    ? NORMALIZE_COLUMN
		                    : 0U;
		return AST_SKIP;
	}
	if (json_object_get(node, "node")) {
		s->found |=
			NORMALIZE_SUBQUERY | (plan_tree_is_volatile(node) ? NORMALIZE_EFFECT : 0U);
		(void)ast_walk(node, survey_subquery, s, err);
		return AST_SKIP;
	}
	s->found |= (normalize_is_aggregate(node) ? NORMALIZE_AGGREGATE : 0U) |
	            (ast_is(node, "WINDOW") ? NORMALIZE_WINDOW : 0U) |
	            (has_effect(node) ? NORMALIZE_EFFECT : 0U) |
	            (plan_constant(node, "NULL_LITERAL") ? NORMALIZE_NULL : 0U);
	return 0;
}

unsigned normalize_contents(const json_t *select, json_t *tree)
{
	struct survey s = { json_object_get(select, "from_table"), 0 };
	(void)ast_walk(tree, survey, &s, NULL);
	return s.found;
}

bool normalize_aggregates(const json_t *select)
{
	static const char *const clauses[] = { "select_list", "qualify", "modifiers" };
	bool found = json_array_size(json_object_get(select, "group_sets")) ||
	             json_is_object(json_object_get(select, "having"));
	for (size_t i = 0; !found && i < ARRAY_LEN(clauses); i++)
		found = normalize_contents(select, json_object_get(select, clauses[i])) &
		        NORMALIZE_AGGREGATE;
	return found;
}

size_t normalize_position(const json_t *reference)
{
	const char *relation, *column;
	uint64_t at = 0;
	return ast_column(reference, &relation, &column) && *column == 'c' &&
	                       str_to_u64(str_of(column + 1), &at) == 0
	               ? (size_t)at
	               : SIZE_MAX;
}
