/* `t JOIN unnest(t.a) u` becomes `(SELECT unnest(t.a) AS c0, t.x AS p1 FROM t) u`, and t.x becomes u.p1 elsewhere. */
#include "engine/planner/query/unnest.h"

#include "engine/parser/ast/ast.h"
#include "engine/parser/functions/functions.h"
#include "lib/base/mem.h"
#include "lib/data/json.h"

struct lowering {
	const json_t *left;
	const json_t *array;
	const char *alias;
	json_t *items;     /* the select list */
	json_t *positions; /* in it, by "relation.column" */
};

static int stop_at_column_of(void *ref, json_t *node, struct err *err)
{
	const char *relation, *column;
	(void)err;
	return -(ast_column(node, &relation, &column) && ast_has_relation(ref, relation));
}

static int stop_at_aggregate(void *arg, json_t *node, struct err *err)
{
	const char *name = ast_str(node, "function_name");
	const struct plan_function *f = *name ? plan_function_called(name) : NULL;
	(void)arg;
	(void)err;
	if (ast_is(node, "SUBQUERY"))
		return AST_SKIP;
	return -(ast_is(node, "WINDOW") || (f && f->flags & PLAN_FN_AGGREGATE));
}

/* The argument of unnest(), or NULL. An aggregate stays in FROM, where DuckDB rejects it. */
static json_t *array_of(const json_t *ref)
{
	const json_t *call = json_object_get(ref, "function");
	json_t *array = data_is(call, "function_name", "unnest") ? ast_argument(call, 0) : NULL;
	return array && ast_walk(array, stop_at_aggregate, NULL, NULL) == 0 ? array : NULL;
}

static void add_unnest(json_t *items, const json_t *array, size_t number)
{
	autofree char *name = xasprintf("c%zu", number);
	json_array_append_new(items,
	                      ast_alias(ast_new_call1("unnest", json_deep_copy(array)), name));
}

/* The number of arrays that the binder has zipped. They are unnested side by side as c1, c2 and so on. */
static size_t zipped(const json_t *array)
{
	return data_is(array, "function_name", "list_zip") ? ast_arg_count(array) : 0;
}

static json_t *new_reference(const struct lowering *l, const json_t *old, char prefix,
                             int64_t number)
{
	autofree char *name = xasprintf("%c%lld", prefix, (long long)number);
	json_t *column = ast_new_column(l->alias, name);
	return *ast_str(old, "alias") ? ast_alias(column, ast_str(old, "alias")) : column;
}

static json_t *redirect(void *arg, json_t *node)
{
	struct lowering *l = arg;
	const char *relation, *column;
	int64_t field;
	if (data_is(node, "function_name", "struct_extract") &&
	    ast_column(ast_argument(node, 0), &relation, &column) &&
	    strcmp(relation, l->alias) == 0 && ast_int(ast_argument(node, 1), &field) &&
	    field >= 1 && (size_t)field <= zipped(l->array))
		return new_reference(l, node, 'c', field);
	if (!ast_column(node, &relation, &column) || !ast_has_relation(l->left, relation))
		return NULL;
	autofree char *key = xasprintf("%s.%s", relation, column);
	if (!json_object_get(l->positions, key)) {
		size_t at = json_array_size(l->items);
		autofree char *name = xasprintf("p%zu", at);
		json_array_append_new(l->items, ast_alias(ast_new_column(relation, column), name));
		json_object_set_new(l->positions, key, json_integer((json_int_t)at));
	}
	return new_reference(l, node, 'p', json_integer_value(json_object_get(l->positions, key)));
}

static int stop_at_element(void *lowering, json_t *node, struct err *err)
{
	const struct lowering *l = lowering;
	const char *relation, *column;
	(void)err;
	return -(ast_column(node, &relation, &column) && strcmp(relation, l->alias) == 0 &&
	         strcmp(column, "c0") == 0);
}

static json_t *lower_join(json_t *select, json_t *join)
{
	_cleanup_json_ json_t *right = json_incref(json_object_get(join, "right")),
			      *positions = json_object();
	json_t *left = json_incref(json_object_get(join, "left"));
	struct lowering l = { left, array_of(right), ast_str(right, "alias"), json_array(),
		              positions };
	bool outer = data_is(join, "join_type", "LEFT");
	(void)json_object_del(join, "left");
	(void)json_object_del(join, "right");
	ast_replace(select, redirect, &l);
	if (!zipped(l.array) || ast_walk(select, stop_at_element, &l, NULL) < 0)
		add_unnest(l.items, l.array, 0);
	for (size_t i = 0; i < zipped(l.array); i++)
		add_unnest(l.items, ast_argument(l.array, i), i + 1);
	if (outer) { /* shorter arrays are padded with NULLs; the binder allows only ON TRUE */
		_cleanup_json_ json_t *one = ast_new_call1("list_value", ast_new_int(0));
		add_unnest(l.items, one, zipped(l.array) + 1);
	}
	json_t *rows = ast_new_subquery(ast_new_select(l.items, left, NULL), l.alias),
	       *on = json_object_get(join, "condition");
	if (outer || !json_is_object(on))
		return rows;
	return ast_new_subquery(
		ast_new_select(json_pack("[o]", ast_new_star()), rows, json_incref(on)), l.alias);
}

static bool is_lateral(const json_t *join)
{
	json_t *array = array_of(json_object_get(join, "right"));
	return array &&
	       (data_is(join, "join_type", "INNER") || data_is(join, "join_type", "LEFT")) &&
	       (data_is(join, "ref_type", "REGULAR") || data_is(join, "ref_type", "CROSS")) &&
	       ast_walk(array, stop_at_column_of, json_object_get(join, "left"), NULL) < 0;
}

static void lower_from(json_t *select, json_t *parent, const char *key)
{
	json_t *ref = json_object_get(parent, key);
	if (array_of(ref)) {
		json_t *items = json_array();
		add_unnest(items, array_of(ref), 0);
		json_object_set_new(
			parent, key,
			ast_new_subquery(ast_new_select(items, NULL, NULL), ast_str(ref, "alias")));
	} else if (data_is(ref, "type", "JOIN")) {
		lower_from(select, ref, "left");
		if (is_lateral(ref))
			json_object_set_new(parent, key, lower_join(select, ref));
		else
			lower_from(select, ref, "right");
	}
}

static int lower_select(void *arg, json_t *node, struct err *err)
{
	(void)arg;
	(void)err;
	if (json_object_get(node, "from_table"))
		lower_from(node, node, "from_table");
	return 0;
}

static int stop_at_unnest(void *arg, json_t *node, struct err *err)
{
	(void)arg;
	(void)err;
	return -(json_object_get(node, "function") && array_of(node));
}

json_t *plan_lower_unnest(json_t *node)
{
	if (ast_walk(node, stop_at_unnest, NULL, NULL) == 0)
		return json_incref(node);
	json_t *copy = json_deep_copy(node);
	(void)ast_walk(copy, lower_select, NULL, NULL);
	return copy;
}
