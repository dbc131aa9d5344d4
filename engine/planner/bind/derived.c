#include "engine/planner/bind/derived.h"

#include "engine/parser/ast/ast.h"
#include "lib/base/mem.h"
#include "lib/data/json.h"

struct search {
	const char *key, *name;
	const json_t *found;
};

static int stop_at_relation(void *search, json_t *node, struct err *err)
{
	struct search *s = search;
	(void)err;
	if (*ast_class(node) || !data_is(node, s->key, s->name))
		return 0;
	s->found = node;
	return -1;
}

static const json_t *find(json_t *tree, const char *key, const char *name)
{
	struct search s = { .key = key, .name = name };
	(void)ast_walk(tree, stop_at_relation, &s, NULL);
	return s.found;
}

json_t *bind_derived_query(json_t *tree, const char *alias)
{
	const json_t *ref = find(tree, "alias", alias);
	if (ref && !data_is(ref, "type", "BASE_TABLE"))
		return data_get(ref, "subquery.node");
	return data_get(find(tree, "key", ref ? ast_str(ref, "table_name") : alias),
	                "value.query_node");
}

json_t *bind_derived_item(json_t *tree, const char *alias, const char *column)
{
	uint64_t at = 0;
	if (*column != 'c' || str_to_u64(str_of(column + 1), &at) < 0)
		return NULL;
	return json_array_get(json_object_get(bind_derived_query(tree, alias), "select_list"), at);
}

/* NOLINTNEXTLINE(misc-no-recursion): depth.h limits a bound tree */
void bind_derived_outputs(const json_t *query, size_t at, json_t *values)
{
	(void)json_array_append(values, json_array_get(json_object_get(query, "select_list"), at));
	/* EXCEPT and INTERSECT return only rows of their first part. */
	DATA_EACH(part, json_object_get(query, "children"))
		if (part_at == 0 || data_is(query, "setop_type", "UNION"))
			bind_derived_outputs(part, at, values);
	if (data_is(query, "type", "RECURSIVE_CTE_NODE")) {
		bind_derived_outputs(json_object_get(query, "left"), at, values);
		bind_derived_outputs(json_object_get(query, "right"), at, values);
	}
}

void bind_derived_templates(json_t *item, json_t *values)
{
	DATA_EACH(check, json_object_get(item, "case_checks"))
		(void)json_array_append(values, json_object_get(check, "then_expr"));
	(void)json_array_append(values,
	                        ast_is(item, "CASE") ? json_object_get(item, "else_expr") : item);
}

static void add_array_items(const json_t *array, json_t *values)
{
	for (size_t i = 0; data_is(array, "function_name", "list_pack") && i < ast_arg_count(array);
	     i++)
		(void)json_array_append(values, ast_argument(array, i));
}

void bind_derived_values(json_t *tree, const char *alias, const char *column, json_t *values)
{
	const bool is_of_values = str_starts(str_of(column), "col");
	uint64_t at = 0;
	if (*column != 'c' ||
	    str_to_u64(str_of(column + (is_of_values ? strlen("col") : 1)), &at) < 0)
		return;
	const json_t *list = find(tree, "alias", alias);
	if (data_is(list, "function.function_name", "unnest")) {
		add_array_items(ast_argument(json_object_get(list, "function"), 0), values);
		return;
	}
	if (!is_of_values) {
		bind_derived_outputs(bind_derived_query(tree, alias), at, values);
		return;
	}
	DATA_EACH(row, json_object_get(list, "values"))
		(void)json_array_append(values, json_array_get(row, at));
	bind_derived_templates(json_array_get(data_get(list, "subquery.node.select_list"), at),
	                       values);
}

static int stop_at_optional(void *alias, json_t *node, struct err *err)
{
	(void)err;
	if (data_get(node, "group_sets.1"))
		return -(find(json_object_get(node, "from_table"), "alias", alias) != NULL);
	if (!data_is(node, "type", "JOIN") || data_is(node, "join_type", "INNER"))
		return 0;
	return -((!data_is(node, "join_type", "LEFT") &&
	          find(json_object_get(node, "left"), "alias", alias)) ||
	         (!data_is(node, "join_type", "RIGHT") &&
	          find(json_object_get(node, "right"), "alias", alias)));
}

bool bind_derived_is_optional(json_t *tree, const char *alias)
{
	return ast_walk(tree, stop_at_optional, (void *)(uintptr_t)alias, NULL) < 0;
}

static bool may_drop_rows(const json_t *select)
{
	static const char *const clauses[] = { "where_clause",      "having",
		                               "qualify",           "sample",
		                               "from_table.sample", "modifiers.0" };
	for (size_t i = 0; i < ARRAY_LEN(clauses); i++)
		if (json_is_object(data_get(select, clauses[i])))
			return true;
	return false;
}

bool bind_derived_has_row(json_t *tree, const json_t *query)
{
	enum { LEVELS_MAX = 16 };
	for (size_t level = 0; level < LEVELS_MAX; level++) {
		const json_t *from = json_object_get(query, "from_table");
		if (!from || may_drop_rows(query) || data_is(from, "type", "JOIN"))
			return false;
		if (data_is(from, "type", "EMPTY") || data_is(from, "type", "EXPRESSION_LIST"))
			return true;
		query = bind_derived_query(tree, ast_str(from, "alias"));
	}
	return false;
}
