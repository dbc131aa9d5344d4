/* GROUP BY ALL, HAVING without groups, totals, and ungrouped columns where sql_mode lacks ONLY_FULL_GROUP_BY. */
#include "engine/common/sqlerr.h"
#include "engine/parser/ast/ast.h"
#include "engine/parser/ast/blame.h"
#include "engine/parser/ast/convert.h"
#include "engine/parser/functions/functions.h"
#include "engine/planner/bind/aliases.h"
#include "engine/planner/bind/fitting.h"
#include "engine/planner/bind/scope.h"
#include "engine/planner/bind/typed.h"
#include "engine/planner/query/correlated.h"
#include "lib/base/map.h"
#include "lib/data/json.h"

struct grouping {
	struct map *relations; /* of the SELECT's own FROM */
	const json_t *keys;
	bool in_subquery, has_totals;
	bool has_column, has_aggregate, has_window; /* set by survey() */
};

static int note_relation(void *relations, json_t *node, struct err *err)
{
	const char *relation, *column;
	(void)err;
	if (ast_column(node, &relation, &column))
		map_put(relations, relation, relations);
	return 0;
}

static struct grouping grouping_of(const struct bind_scope *scope, const json_t *node)
{
	struct grouping g = { .relations = map_new(NULL),
		              .keys = json_object_get(node, "group_expressions") };
	for (size_t i = 0; i < scope->columns.n; i++)
		(void)ast_walk(scope->columns.v[i].expr, note_relation, g.relations, NULL);
	return g;
}

static void grouping_release(struct grouping *g)
{
	map_free(g->relations);
}

static bool is_own_column(const struct grouping *g, const json_t *node)
{
	const char *relation, *column;
	return ast_column(node, &relation, &column) && map_get(g->relations, relation);
}

static bool is_aggregate(const json_t *node)
{
	const struct plan_function *f =
		ast_is(node, "FUNCTION") ? plan_function_called(ast_str(node, "function_name"))
					 : NULL;
	return (f && f->flags & PLAN_FN_AGGREGATE) || data_is(node, "type", "GROUPING_FUNCTION");
}

/* A subquery has its own aggregates and windows. */
static int survey(void *arg, json_t *node, struct err *err)
{
	struct grouping *g = arg;
	g->has_column |= is_own_column(g, node);
	if (g->in_subquery)
		return 0;
	g->has_aggregate |= is_aggregate(node);
	g->has_window |= ast_is(node, "WINDOW");
	if (!ast_is(node, "SUBQUERY"))
		return 0;
	(void)ast_walk(json_object_get(node, "child"), survey, g, err);
	g->in_subquery = true;
	(void)ast_walk(json_object_get(node, "subquery"), survey, g, err);
	g->in_subquery = false;
	return AST_SKIP;
}

bool bind_has_aggregate(json_t *e)
{
	_cleanup_(grouping_release) struct grouping g = { .relations = map_new(NULL) };
	(void)ast_walk(e, survey, &g, NULL);
	return g.has_aggregate;
}

/* Returns true if two expressions differ only in their names and text positions. With but_try, they may also differ in whether Trino's
 * casts are under TRY. */
static bool is_alike(json_t *a, json_t *b, bool but_try)
{
	const char *key;
	json_t *value;
	if (json_is_array(a)) {
		DATA_EACH(item, a)
			if (!is_alike(item, json_array_get(b, item_at), but_try))
				return false;
		return json_array_size(a) == json_array_size(b);
	}
	if (!json_is_object(a) || !json_is_object(b))
		return json_equal(a, b);
	if (but_try && data_is(a, "function_name", "trino_for") &&
	    data_is(b, "function_name", "trino_for"))
		return is_alike(ast_argument(a, 0), ast_argument(b, 0), true) &&
		       is_alike(ast_argument(a, 1), ast_argument(b, 1), true) &&
		       is_alike(ast_argument(a, 3), ast_argument(b, 3), true);
	json_object_foreach(a, key, value)
	{
		if (!bind_is_one_of(key,
		                    "alias qualified_name query_location query_location_length "
		                    "query_name " AST_OFFSET " " PLAN_ARGUMENT_OF) &&
		    !is_alike(value, json_object_get(b, key), but_try))
			return false;
	}
	return true;
}

static bool is_same(json_t *a, json_t *b)
{
	return is_alike(a, b, false);
}

bool bind_is_group_key(const json_t *keys, json_t *e)
{
	DATA_EACH(key, keys)
		if (strcmp(ast_type(key), ast_type(e)) == 0 && is_same(key, e))
			return true;
	return false;
}

void bind_group_by_all(const struct bind_scope *scope, json_t *node)
{
	_cleanup_(grouping_release) struct grouping g = grouping_of(scope, node);
	json_t *keys = json_object_get(node, "group_expressions"), *set = json_array();
	DATA_EACH(item, json_object_get(node, "select_list")) {
		g.has_column = g.has_aggregate = g.has_window = false;
		(void)ast_walk(item, survey, &g, NULL);
		if (!g.has_column || g.has_aggregate || g.has_window || bind_reads_chain(item) ||
		    bind_is_group_key(keys, item))
			continue;
		json_array_append_new(set, json_integer((json_int_t)json_array_size(keys)));
		json_array_append_new(keys, json_deep_copy(item));
	}
	json_object_set_new(node, "group_sets", json_pack("[o]", set));
	json_object_set_new(node, "aggregate_handling", json_string("STANDARD_HANDLING"));
}

static int stop_at_same(void *column, json_t *node, struct err *err)
{
	(void)err;
	return -(ast_is(node, "COLUMN_REF") && is_same(node, column));
}

static json_t *compare_grouping_to_0(const char *comparison, const json_t *key)
{
	json_t *grouping =
		json_pack("{s:s, s:s, s:s, s:[o]}", "class", "OPERATOR", "type",
	                  "GROUPING_FUNCTION", "alias", "", "children", json_deep_copy(key));
	return ast_new_compare(comparison, grouping, ast_new_int(0));
}

static json_t *unless_total(const json_t *key, json_t *value)
{
	return ast_new_case(compare_grouping_to_0("COMPARE_EQUAL", key), value, ast_new_null());
}

bool bind_is_grouped(const json_t *keys, json_t *node)
{
	return is_aggregate(node) || (*ast_class(node) && bind_is_group_key(keys, node));
}

/* The column may be part of another spelling of a key, so it is NULL where that key is totaled. In several keys it stays ungrouped,
 * which is an error. */
static json_t *any_value(void *arg, json_t *node)
{
	const struct grouping *g = arg;
	const json_t *user = NULL;
	if (bind_is_grouped(g->keys, node))
		return json_incref(node);
	if (!is_own_column(g, node))
		return NULL;
	DATA_EACH(key, g->keys) {
		if (!g->has_totals || ast_walk(key, stop_at_same, node, NULL) == 0)
			continue;
		if (user)
			return NULL;
		user = key;
	}
	json_t *value = ast_new_call1("any_value", json_incref(node));
	return user ? unless_total(user, value) : value;
}

/* The clauses that are evaluated for each group. */
static const char *const parts[] = { "select_list", "having", "qualify", "modifiers" };

static int stop_at_trino_cast(void *arg, json_t *node, struct err *err)
{
	(void)arg;
	(void)err;
	return -data_is(node, "function_name", "trino_for");
}

static int become_key(void *keys, json_t *node, struct err *err)
{
	(void)err;
	if (!*ast_class(node))
		return 0;
	if (is_aggregate(node) || ast_is(node, "SUBQUERY") || bind_is_group_key(keys, node))
		return AST_SKIP;
	DATA_EACH(key, (json_t *)keys) {
		if (strcmp(ast_type(key), ast_type(node)) != 0 || !is_alike(key, node, true))
			continue;
		plan_become(node, json_deep_copy(key));
		return AST_SKIP;
	}
	return 0;
}

void bind_tried_keys(json_t *node)
{
	json_t *keys = json_object_get(node, "group_expressions");
	if (ast_walk(keys, stop_at_trino_cast, NULL, NULL) == 0)
		return;
	for (size_t i = 0; i < ARRAY_LEN(parts); i++)
		(void)ast_walk(json_object_get(node, parts[i]), become_key, keys, NULL);
}

void bind_add_key_beside(const json_t *node, size_t at, json_t *key)
{
	json_t *keys = json_object_get(node, "group_expressions");
	DATA_EACH(set, json_object_get(node, "group_sets"))
		for (size_t k = json_array_size(set); k-- > 0;)
			if (json_integer_value(json_array_get(set, k)) == (json_int_t)at)
				json_array_append_new(
					set, json_integer((json_int_t)json_array_size(keys)));
	json_array_append_new(keys, key);
}

static bool aggregates(struct grouping *g, json_t *node)
{
	for (size_t i = 0; i < ARRAY_LEN(parts); i++)
		(void)ast_walk(json_object_get(node, parts[i]), survey, g, NULL);
	return g->has_aggregate || data_get(node, "group_sets.0");
}

static void replace_in_parts(json_t *node, ast_map replacement, void *arg)
{
	for (size_t i = 0; i < ARRAY_LEN(parts); i++) {
		_cleanup_json_ json_t *holder = json_pack("[O?]", json_object_get(node, parts[i]));
		ast_replace(holder, replacement, arg);
		json_object_set(node, parts[i], json_array_get(holder, 0));
	}
}

void bind_ungrouped(const struct bind_scope *scope, json_t *node)
{
	_cleanup_(grouping_release) struct grouping g = grouping_of(scope, node);
	if (!aggregates(&g, node))
		return;
	g.has_totals = json_array_size(json_object_get(node, "group_sets")) > 1;
	replace_in_parts(node, any_value, &g);
}

struct ungrouped {
	const struct grouping *grouping;
	const struct bind_scope *scope;
	json_t *columns;
	/* The latest text offset seen. For a struct's field or a USING column, it is on a node above the column. */
	json_t *offset;
};

static int note_ungrouped(void *arg, json_t *node, struct err *err)
{
	struct ungrouped *u = arg;
	(void)err;
	if (bind_is_grouped(u->grouping->keys, node))
		return AST_SKIP;
	if (json_object_get(node, AST_OFFSET))
		u->offset = json_object_get(node, AST_OFFSET);
	if (!is_own_column(u->grouping, node))
		return 0;
	const json_t *names = json_object_get(node, "column_names");
	for (size_t i = 0; i < u->scope->columns.n; i++) {
		const struct bind_column *c = &u->scope->columns.v[i];
		if (!json_equal(names, json_object_get(c->expr, "column_names")))
			continue;
		json_array_append_new(u->columns,
		                      json_pack("{s:s, s:O, s:O*}", "name", c->name, "bound_name",
		                                json_array_get(names, 1), "offset", u->offset));
		break;
	}
	return 0;
}

void bind_list_ungrouped(const struct bind_scope *scope, json_t *node, json_t *columns)
{
	_cleanup_(grouping_release) struct grouping g = grouping_of(scope, node);
	if (!aggregates(&g, node))
		return;
	struct ungrouped u = { .grouping = &g, .scope = scope, .columns = columns };
	for (size_t i = 0; i < ARRAY_LEN(parts); i++)
		(void)ast_walk(json_object_get(node, parts[i]), note_ungrouped, &u, NULL);
}

void bind_having_as_where(const struct bind_scope *scope, json_t *node)
{
	json_t *having = json_object_get(node, "having");
	if (!json_is_object(having) || data_get(node, "group_sets.0"))
		return;
	_cleanup_(grouping_release) struct grouping g = grouping_of(scope, node);
	if (aggregates(&g, node) || plan_tree_is_volatile(having))
		return;
	_cleanup_json_ json_t *all = json_array();
	ast_conjuncts(json_object_get(node, "where_clause"), all);
	ast_conjuncts(having, all);
	json_object_set_new(node, "where_clause", ast_and(all));
	json_object_set_new(node, "having", json_null());
}

/* If no row matches a correlated subquery, DuckDB 2.0.0 returns its total with NULL for GROUPING(). */
static json_t *grouping_or_total(void *select, json_t *node)
{
	if (json_object_get(node, "select_list"))
		return json_incref(node);
	if (!data_is(node, "type", "GROUPING_FUNCTION"))
		return NULL;
	const json_t *keys = data_get(node, "children.0")
	                             ? json_object_get(node, "children")
	                             : json_object_get(select, "group_expressions");
	uint64_t total = 0;
	for (size_t i = 0; i < json_array_size(keys); i++)
		total = total << 1 | 1;
	json_t *value = ast_alias(json_deep_copy(node), "");
	return ast_alias(ast_new_coalesce(value, ast_new_int((int64_t)total)),
	                 ast_str(node, "alias"));
}

/* If all of several grouping sets are empty, DuckDB 2.0.0 gives DISTINCT aggregates no input, and returns one row if there is no
 * aggregate. Such a SELECT gets a further set with a constant key, whose row HAVING drops. */
static void keep_repeated_totals(json_t *node)
{
	json_t *keys = json_object_get(node, "group_expressions");
	if (json_array_size(keys))
		return;
	/* DuckDB would take an equal expression of the query for this key, so it has a type that no query can name.
	 * Exchanges must have that type, or one node would read all rows. */
	json_t *key = ast_new_cast(ast_new_null(), "USMALLINT");
	json_array_append_new(keys, key);
	json_array_append_new(json_object_get(node, "group_sets"), json_pack("[i]", 0));
	_cleanup_json_ json_t *all =
		json_pack("[o]", compare_grouping_to_0("COMPARE_DISTINCT_FROM", key));
	ast_conjuncts(json_object_get(node, "having"), all);
	json_object_set_new(node, "having", ast_and(all));
}

int bind_totals(const struct bind_scope *scope, const struct bind_cte *ctes, json_t *node,
                struct err *err)
{
	if (!data_get(node, "group_sets.1"))
		return 0;
	/* A CTE may be correlated too. */
	if (scope->parent && (ctes || plan_is_correlated(node))) {
		size_t totals = 0;
		DATA_EACH(set, json_object_get(node, "group_sets"))
			totals += json_array_size(set) == 0;
		/* If no row matches, DuckDB 2.0.0 returns only one total. */
		if (totals > 1)
			return err_set(err, SQL_ERR(1235),
			               "A correlated subquery with several empty grouping sets is "
			               "not supported; use UNION ALL");
		replace_in_parts(node, grouping_or_total, node);
	}
	keep_repeated_totals(node);
	return 0;
}
