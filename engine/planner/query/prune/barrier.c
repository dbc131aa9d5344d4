#include "engine/planner/query/prune/barrier.h"

#include "engine/parser/ast/ast.h"
#include "engine/planner/query/prune/derive.h"
#include "lib/data/json.h"

static const json_t *first_items(const json_t *query)
{
	for (const json_t *arm = query; arm;) {
		query = arm;
		arm = json_is_object(json_object_get(query, "left"))
		              ? json_object_get(query, "left")
		              : data_get(query, "children.0");
	}
	return json_object_get(query, "select_list");
}

struct plan_output plan_output_of(const char *relation, const json_t *aliases, const json_t *query)
{
	return (struct plan_output){ relation,
		                     json_array_size(aliases) ? aliases : first_items(query) };
}

void plan_barrier_clear(struct plan_barrier *b)
{
	json_decref(b->windows);
}

/* Returns the position of an output column, or SIZE_MAX if there is no such column. */
static size_t position_of(const struct plan_output *out, const char *column)
{
	DATA_EACH(name, out->names)
		if (str_eqs(data_str(json_is_string(name) ? name : json_object_get(name, "alias")),
		            column))
			return name_at;
	return SIZE_MAX;
}

/* Any LIMIT stops conditions, however large it is, because policies and users rely on it as a barrier. */
static bool keeps_each_row(const json_t *node)
{
	DATA_EACH(modifier, json_object_get(node, "modifiers"))
		if (!data_is(modifier, "type", "ORDER_MODIFIER") &&
		    (!data_is(modifier, "type", "DISTINCT_MODIFIER") ||
		     data_get(modifier, "distinct_on_targets.0")))
			return false;
	return !json_is_object(json_object_get(node, "sample"));
}

static bool is_same(const json_t *a, const json_t *b)
{
	_cleanup_json_ json_t *renamed = ast_alias(json_copy((json_t *)a), ast_str(b, "alias"));
	return json_equal(renamed, b);
}

static bool is_key_of_each_set(const json_t *select, const json_t *item)
{
	const json_t *sets = json_object_get(select, "group_sets"),
		     *keys = json_object_get(select, "group_expressions");
	DATA_EACH(set, json_array_size(sets) > 1 ? sets : NULL) {
		bool found = false;
		DATA_EACH(number, set) {
			const json_t *key =
				json_array_get(keys, (size_t)json_integer_value(number));
			found = found || is_same(item, key);
		}
		if (!found)
			return false;
	}
	return true;
}

/* A constant that is a grouping key is NULL in the sets that lack it, and so are the items that contain it. */
static bool may_nullify_constants(const json_t *select)
{
	if (json_array_size(json_object_get(select, "group_sets")) <= 1)
		return false;
	DATA_EACH(key, json_object_get(select, "group_expressions")) {
		_cleanup_(plan_condition_freep) struct plan_condition *c =
			plan_condition_new(json_incref(key));
		if (!c->relations.n)
			return true;
	}
	return false;
}

static int find_window(void *windows, json_t *node, struct err *err)
{
	const struct str class = str_of(ast_class(node));
	(void)err;
	if (str_eqs(class, "WINDOW"))
		json_array_append(windows, node);
	return str_eqs(class, "COLUMN_REF") || json_object_get(node, "from_table") ? AST_SKIP : 0;
}

static bool partitions_each_window(struct plan_barrier *b, const json_t *item)
{
	static const char *const clauses[] = { "select_list", "qualify", "modifiers", "having" };
	if (!b->windows) {
		b->windows = json_array();
		for (size_t i = 0; i < ARRAY_LEN(clauses); i++)
			(void)ast_walk(json_object_get(b->node, clauses[i]), find_window,
			               b->windows, NULL);
	}
	DATA_EACH(window, b->windows) {
		bool found = false;
		DATA_EACH(key, json_object_get(window, "partitions"))
			found = found || is_same(item, key);
		if (!found)
			return false;
	}
	return true;
}

/* With one grouping set, an item without aggregates is the same for all rows of a group. */
static const json_t *item_of(void *barrier, const char *column)
{
	struct plan_barrier *b = barrier;
	json_t *item = json_array_get(json_object_get(b->node, "select_list"),
	                              position_of(b->out, column));
	if (!item)
		return NULL;
	_cleanup_(plan_condition_freep) struct plan_condition *c =
		plan_condition_new(json_incref(item));
	if (c->opaque || c->nested)
		return NULL;
	if (c->relations.n)
		b->stops |= !is_key_of_each_set(b->node, item) || !partitions_each_window(b, item);
	else
		b->stops |= may_nullify_constants(b->node);
	return item;
}

/* DuckDB converts arms of different numeric types, so a condition could mean something else for an arm's own type. */
static bool has_same_types(const struct plan_barrier *b, json_t *e)
{
	const json_t *same = json_object_get(b->node, PLAN_SAME_TYPES),
		     *items = first_items(b->node);
	_cleanup_json_ json_t *columns = plan_columns_in(e, b->out->relation);
	DATA_EACH(column, columns) {
		const json_t *item =
			json_array_get(items, position_of(b->out, json_string_value(column)));
		if (!json_object_get(same, ast_str(item, "alias")))
			return false;
	}
	return true;
}

json_t *plan_barrier_cross(struct plan_barrier *b, json_t *e, bool *stopped)
{
	*stopped |= !keeps_each_row(b->node);
	if (data_is(b->node, "type", "SET_OPERATION_NODE")) {
		*stopped |= !has_same_types(b, e);
		return json_incref(e);
	}
	if (!data_is(b->node, "type", "SELECT_NODE"))
		return NULL;
	b->stops = false;
	_cleanup_json_ json_t *below = plan_substitute(e, b->out->relation, item_of, b);
	*stopped |= b->stops;
	return below && plan_is_light(below) ? TAKE_PTR(below) : NULL;
}
