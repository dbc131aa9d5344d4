/* Windows in an order of chance, as in ROW_NUMBER() OVER (PARTITION BY a ORDER BY RAND()), which DuckDB refuses: FROM and WHERE
 * become a query of their own, and chance a column of it. */
#include <string.h>

#include "engine/planner/bind/scope.h"
#include "engine/parser/ast/ast.h"
#include "engine/parser/functions/functions.h"
#include "lib/base/map.h"
#include "lib/data/json.h"

struct shuffle {
	const struct map *relations; /* of FROM */
	struct map *columns;         /* "relation.column" to its expression in list */
	json_t *list;                /* of the query within */
	const char *name;            /* its own, outside */
};

static bool has_chance(const json_t *e)
{
	return plan_tree_is_volatile((json_t *)(uintptr_t)e);
}

static int find_window(void *arg, json_t *node, struct err *err)
{
	(void)err;
	*(bool *)arg |= ast_is(node, "WINDOW") && has_chance(json_object_get(node, "orders"));
	return 0;
}

static int find_relation(void *arg, json_t *node, struct err *err)
{
	const char *relation, *column;
	(void)err;
	if (ast_column(node, &relation, &column))
		map_put(arg, relation, arg);
	return 0;
}

/* The column outside that e is within; e is stolen. */
static json_t *outside(struct shuffle *s, json_t *e)
{
	char column[24];
	snprintf(column, sizeof(column), "c%zu", json_array_size(s->list));
	json_array_append_new(s->list, ast_alias(e, column));
	return ast_new_column(s->name, column);
}

static json_t *move(void *arg, json_t *node)
{
	struct shuffle *s = arg;
	const char *relation, *column;
	json_t *e = json_object_get(node, "expression");
	if (*ast_str(node, "null_order") && has_chance(e))
		json_object_set_new(node, "expression", outside(s, json_incref(e)));
	if (!ast_column(node, &relation, &column) || !map_get(s->relations, relation))
		return NULL;
	autofree char *key = xasprintf("%s.%s", relation, column);
	json_t *known = map_get(s->columns, key);
	if (!known) {
		known = outside(s, ast_new_column(relation, column));
		map_put(s->columns, key, known); /* the map's, until all is done */
	}
	return ast_alias(json_deep_copy(known), ast_str(node, "alias"));
}

static void free_json(void *e)
{
	json_decref(e);
}

void bind_shuffle(struct bind *b, const struct bind_scope *scope, json_t *node)
{
	static const char *const parts[] = { "select_list", "qualify", "modifiers" };
	bool found = false;
	char name[24];
	for (size_t i = 0; i < ARRAY_LEN(parts); i++)
		(void)ast_walk(json_object_get(node, parts[i]), find_window, &found, NULL);
	if (!found || json_array_size(json_object_get(node, "group_expressions")))
		return;
	snprintf(name, sizeof(name), "__q%zu", b->relations++);
	_cleanup_(map_freep) struct map *relations = map_new(NULL);
	_cleanup_(map_freep) struct map *columns = map_new(free_json);
	for (size_t i = 0; i < scope->columns.n; i++) {
		(void)ast_walk(scope->columns.v[i].expr, find_relation, relations, NULL);
		(void)ast_walk(scope->columns.v[i].both, find_relation, relations, NULL);
	}
	struct shuffle s = { relations, columns, json_array(), name };
	for (size_t i = 0; i < ARRAY_LEN(parts); i++) {
		_cleanup_json_ json_t *holder = json_pack("[O]", json_object_get(node, parts[i]));
		ast_replace(holder, move, &s);
		json_object_set(node, parts[i], json_array_get(holder, 0));
	}
	json_t *within = ast_new_select(s.list, json_incref(json_object_get(node, "from_table")),
	                                json_incref(json_object_get(node, "where_clause")));
	json_object_set_new(node, "from_table", ast_new_subquery(within, name));
	json_object_set_new(node, "where_clause", json_null());
}
