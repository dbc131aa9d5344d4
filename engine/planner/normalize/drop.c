/* Drops the columns of derived tables and CTEs that nothing reads, and unread CTEs. The remaining columns are numbered again.
 *
 * Readers are visited before what they read, and a relation takes its references with it. So a name may recur in another scope. */
#include "engine/planner/normalize/normalize_priv.h"
#include "engine/planner/query/prune/derive.h"
#include "engine/planner/query/rules.h"
#include "lib/data/member.h"

struct dropper {
	const struct plan_query *q;
	/* A map from each relation to the COLUMN_REF nodes found for it so far. */
	json_t *references;
	bool dropped_query;
};

static json_t *column_name(size_t at)
{
	return json_sprintf("c%zu", at);
}

/* == the columns that a block needs for itself =============================================================== */
static bool is_key(const json_t *select, json_t *e)
{
	DATA_EACH(key, json_object_get(select, "group_expressions")) {
		if (strcmp(ast_type(key), ast_type(e)) != 0)
			continue;
		_cleanup_json_ json_t *named = ast_alias(json_copy(e), ast_str(key, "alias"));
		if (json_equal(named, key))
			return true;
	}
	return false;
}

static int stop_at_ungrouped(void *select, json_t *node, struct err *err)
{
	(void)err;
	if (normalize_is_aggregate(node) || (*ast_class(node) && is_key(select, node)))
		return AST_SKIP;
	return -ast_is(node, "COLUMN_REF");
}

static void keep_for_select(const struct dropper *d, json_t *select, bool *keep)
{
	const bool aggregates = normalize_aggregates(select);
	/* Without its last aggregate, a block without GROUP BY would return a row for each row. */
	bool needs_aggregate = aggregates && !data_get(select, "group_expressions.0");
	const unsigned needed =
		NORMALIZE_EFFECT |
		(d->q->disabled_rules & PLAN_RULE_DROP_AGGREGATES ? NORMALIZE_AGGREGATE : 0U) |
		(json_is_object(json_object_get(select, "qualify")) ? NORMALIZE_WINDOW : 0U);
	size_t spare = SIZE_MAX;
	DATA_EACH(item, json_object_get(select, "select_list")) {
		const unsigned contents = normalize_contents(select, item);
		/* DuckDB must still report a column that is neither grouped nor aggregated. */
		keep[item_at] = keep[item_at] || contents & needed ||
		                (aggregates && ast_walk(item, stop_at_ungrouped, select, NULL) < 0);
		if (!(contents & NORMALIZE_AGGREGATE))
			continue;
		needs_aggregate &= !keep[item_at];
		spare = spare == SIZE_MAX ? item_at : spare;
	}
	if (needs_aggregate && spare != SIZE_MAX)
		keep[spare] = true;
}

/* Marks the columns that the query needs for itself. Returns false if it needs all.
 * NOLINTNEXTLINE(misc-no-recursion): depth.h limits a bound tree */
static bool keep_own(const struct dropper *d, json_t *node, bool *keep, size_t width)
{
	DATA_EACH(modifier, json_object_get(node, "modifiers")) {
		if (!data_is(modifier, "type", "ORDER_MODIFIER") &&
		    !data_is(modifier, "type", "LIMIT_MODIFIER"))
			return false;
		DATA_EACH(order, json_object_get(modifier, "orders")) {
			int64_t position = 0;
			if (!ast_int(json_object_get(order, "expression"), &position))
				continue;
			if (position < 1 || (uint64_t)position > width)
				return false;
			keep[position - 1] = true;
		}
	}
	if (data_is(node, "type", "SELECT_NODE")) {
		if (json_array_size(json_object_get(node, "select_list")) != width ||
		    !data_is(node, "aggregate_handling", "STANDARD_HANDLING"))
			return false;
		keep_for_select(d, node, keep);
		return true;
	}
	_cleanup_json_ json_t *arms = normalize_arms(node);
	bool some = data_is(node, "type", "SET_OPERATION_NODE") &&
	            data_is(node, "setop_type", "UNION") && data_get_bool(node, "setop_all", false);
	DATA_EACH(arm, arms)
		some = some && keep_own(d, arm, keep, width);
	return some;
}

/* == removing the others ===================================================================================== */
struct renumbering {
	size_t *to; /* The new position of each column, or SIZE_MAX if it is dropped. */
	size_t width, left;
};

static void renumber_items(struct dropper *d, json_t *select, const struct renumbering *r)
{
	json_t *items = json_array();
	DATA_EACH(item, json_object_get(select, "select_list")) {
		if (r->to[item_at] == SIZE_MAX) {
			d->dropped_query |= !ast_is(item, "COLUMN_REF") &&
			                    normalize_contents(select, item) & NORMALIZE_SUBQUERY;
			continue;
		}
		json_object_set_new(item, "alias", column_name(r->to[item_at]));
		json_array_append(items, item);
	}
	if (!r->left)
		json_array_append_new(items, ast_alias(ast_new_int(1), "c0"));
	json_object_set_new(select, "select_list", items);
}

static void renumber_same_types(json_t *node, const struct renumbering *r)
{
	const json_t *old = json_object_get(node, PLAN_SAME_TYPES);
	if (!old)
		return;
	json_t *same = json_object();
	for (size_t i = 0; i < r->width; i++) {
		_cleanup_json_ json_t *from = column_name(i), *to = column_name(r->to[i]);
		if (r->to[i] != SIZE_MAX && json_object_get(old, json_string_value(from)))
			json_object_set_new(same, json_string_value(to), json_true());
	}
	json_object_set_new(node, PLAN_SAME_TYPES, same);
}

/* NOLINTNEXTLINE(misc-no-recursion): depth.h limits a bound tree */
static void renumber(struct dropper *d, json_t *node, const struct renumbering *r)
{
	_cleanup_json_ json_t *arms = normalize_arms(node);
	DATA_EACH(modifier, json_object_get(node, "modifiers")) {
		DATA_EACH(order, json_object_get(modifier, "orders")) {
			int64_t position = 0;
			if (ast_int(json_object_get(order, "expression"), &position))
				json_object_set_new(order, "expression",
				                    ast_new_int((int64_t)r->to[position - 1] + 1));
		}
	}
	if (json_object_get(node, "select_list"))
		renumber_items(d, node, r);
	renumber_same_types(node, r);
	DATA_EACH(arm, arms)
		renumber(d, arm, r);
}

/* Returns the number of columns that the query has afterwards, or 0 if it is unchanged. */
static size_t narrow(struct dropper *d, json_t *node, const json_t *references)
{
	const json_t *items = normalize_items(node);
	const size_t width = json_array_size(items);
	autofree bool *keep = xcalloc(width + 1, sizeof(*keep));
	autofree size_t *to = xcalloc(width + 1, sizeof(*to));
	DATA_EACH(reference, references) {
		const size_t at = normalize_position(reference);
		if (!data_is(json_array_get(items, at), "alias",
		             data_text(reference, "column_names.1")))
			return 0;
		keep[at] = true;
	}
	if (!memchr(keep, false, width) || !keep_own(d, node, keep, width))
		return 0;
	struct renumbering r = { to, width, 0 };
	for (size_t i = 0; i < width; i++)
		to[i] = keep[i] ? r.left++ : SIZE_MAX;
	if (r.left == width)
		return 0;
	renumber(d, node, &r);
	DATA_EACH(reference, references)
		json_array_set_new(json_object_get(reference, "column_names"), 1,
		                   column_name(to[normalize_position(reference)]));
	return r.left ? r.left : 1;
}

/* == the walk ================================================================================================ */
static void visit_query(struct dropper *d, json_t *node);

static int visit_expression(void *dropper, json_t *node, struct err *err)
{
	struct dropper *d = dropper;
	const char *relation, *column;
	(void)err;
	if (ast_column(node, &relation, &column)) {
		if (!plan_query_find(d->q, relation))
			json_array_append(data_member(d->references, relation, JSON_ARRAY), node);
		return AST_SKIP;
	}
	if (!json_object_get(node, "node"))
		return 0;
	visit_query(d, json_object_get(node, "node"));
	return AST_SKIP;
}

/* Removes and returns the references to a relation, or returns NULL if it has none. */
static json_t *take_references(struct dropper *d, const char *relation)
{
	json_t *references = json_incref(json_object_get(d->references, relation));
	(void)json_object_del(d->references, relation);
	return references;
}

/* NOLINTNEXTLINE(misc-no-recursion): depth.h limits a bound tree */
static void visit_table(struct dropper *d, json_t *ref)
{
	_cleanup_json_ json_t *references = take_references(d, ast_str(ref, "alias"));
	const char *name = ast_str(ref, "table_name");
	json_t *query = data_get(ref, "subquery.node");
	if (*name && !plan_query_find(d->q, name))
		(void)json_array_extend(data_member(d->references, name, JSON_ARRAY), references);
	if (!query)
		return;
	(void)narrow(d, query, references);
	visit_query(d, query);
}

/* NOLINTNEXTLINE(misc-no-recursion): depth.h limits a bound tree */
static void visit_select(struct dropper *d, json_t *select)
{
	_cleanup_json_ json_t *trees = normalize_expressions(select),
			      *tables = normalize_tables(select);
	(void)ast_walk(trees, visit_expression, d, NULL);
	DATA_EACH(table, tables)
		visit_table(d, table);
}

/* Drops the unread columns of a CTE. Returns false if nothing reads the CTE.
 * NOLINTNEXTLINE(misc-no-recursion): depth.h limits a bound tree */
static bool visit_cte(struct dropper *d, const json_t *entry)
{
	const char *name = ast_str(entry, "key");
	_cleanup_json_ json_t *references = take_references(d, name);
	json_t *query = data_get(entry, "value.query_node"),
	       *aliases = data_get(entry, "value.aliases");
	if (!references)
		return false;
	const size_t width = narrow(d, query, references);
	while (width && json_array_size(aliases) > width)
		json_array_remove(aliases, json_array_size(aliases) - 1);
	visit_query(d, query);
	(void)json_object_del(d->references, name); /* A recursive CTE reads itself. */
	return true;
}

/* NOLINTNEXTLINE(misc-no-recursion): depth.h limits a bound tree */
static void visit_query(struct dropper *d, json_t *node)
{
	_cleanup_json_ json_t *arms = normalize_arms(node);
	json_t *ctes = data_get(node, "cte_map.map");
	if (json_object_get(node, "select_list"))
		visit_select(d, node);
	else
		(void)ast_walk(json_object_get(node, "modifiers"), visit_expression, d, NULL);
	DATA_EACH(arm, arms)
		visit_query(d, arm);
	for (size_t i = json_array_size(ctes); i-- > 0;) {
		if (visit_cte(d, json_array_get(ctes, i)))
			continue;
		json_array_remove(ctes, i);
		d->dropped_query = true;
	}
}

bool normalize_drop(struct plan_query *q)
{
	_cleanup_json_ json_t *references = json_object();
	struct dropper d = { .q = q, .references = references };
	visit_query(&d, q->node);
	return d.dropped_query;
}
