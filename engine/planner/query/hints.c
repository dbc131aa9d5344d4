#include "engine/planner/query/hints.h"

#include "engine/common/types/types.h"
#include "engine/parser/ast/ast.h"
#include "engine/planner/query/prune/derive.h"
#include "lib/data/json.h"
#include "lib/data/member.h"

struct hinter {
	struct plan_query *q;
	json_t *all;
	json_t *derived; /* name of a derived table -> its query node */
	json_t *selects;
};

json_t *plan_hint_join(json_t *all, const char *input, const char *column, const char *from,
                       const char *key)
{
	json_t *joins = data_member(data_member(all, input, JSON_OBJECT), "joins", JSON_ARRAY);
	(void)data_member(all, from, JSON_OBJECT);
	size_t at = json_array_size(joins);
	if (at < PLAN_HINT_JOINS_MAX)
		json_array_append_new(joins, json_pack("{s:s, s:s, s:s}", "column", column, "from",
		                                       from, "key", key));
	return json_array_get(joins, at);
}

void plan_hint_codes(json_t *all, const char *input, const char *column)
{
	json_array_append_new(
		data_member(data_member(all, input, JSON_OBJECT), "codes", JSON_ARRAY),
		json_string(column));
}

void plan_hint_top(json_t *all, const char *input, const char *column, int64_t rows,
                   bool descending, bool nulls_first)
{
	json_object_set_new(data_member(all, input, JSON_OBJECT), "top",
	                    json_pack("{s:s, s:I, s:b, s:b}", "column", column, "rows",
	                              (json_int_t)rows, "descending", descending, "nulls_first",
	                              nulls_first));
}

void plan_hints_attach(const json_t *all, const struct plan_scan *s, json_t *input)
{
	json_t *hints = json_object_get(all, ast_str(input, "name"));
	if (hints && s->n_pruned)
		json_object_set_new(
			hints, "share",
			json_real(1 - (double)s->n_pruned / (double)s->table->partitions->n));
	if (json_object_size(hints))
		json_object_set(input, "hints", hints);
}

static bool is_type(const json_t *node, const char *type)
{
	return strcmp(ast_type(node), type) == 0;
}

static bool has(const json_t *node, const char *key)
{
	return json_is_object(json_object_get(node, key)) ||
	       json_array_size(json_object_get(node, key));
}

static int stop_at_row_context(void *arg, json_t *node, struct err *err)
{
	(void)err;
	*(bool *)arg |= ast_is(node, "WINDOW") || is_type(node, "GROUPING_FUNCTION") ||
	                data_is(node, "function_name", "unnest");
	return 0;
}

/* Whether a result row depends only on its own input row, or on those of its own group. */
static bool is_plain(const json_t *select)
{
	bool found = has(select, "qualify") || has(select, "sample") ||
	             has(json_object_get(select, "from_table"), "sample");
	(void)ast_walk(json_object_get(select, "select_list"), stop_at_row_context, &found, NULL);
	(void)ast_walk(json_object_get(select, "modifiers"), stop_at_row_context, &found, NULL);
	(void)ast_walk(json_object_get(select, "having"), stop_at_row_context, &found, NULL);
	return is_type(select, "SELECT_NODE") && !found &&
	       json_array_size(json_object_get(select, "group_sets")) <= 1;
}

static json_t *item_named(const json_t *select, const char *name)
{
	DATA_EACH(item, json_object_get(select, "select_list"))
		if (data_is(item, "alias", name))
			return item;
	return NULL;
}

/* The scan's column that all of e's values, other than NULL, come from. */
static const json_t *origin_of(const struct hinter *h, const json_t *e)
{
	const char *relation, *column;
	if (!ast_column(e, &relation, &column))
		return NULL;
	return plan_query_find(h->q, relation)
	               ? e
	               : origin_of(h, item_named(json_object_get(h->derived, relation), column));
}

static void require_column(struct hinter *h, const json_t *query, const char *column,
                           const json_t *key);

/* A row of the table reference matters only if e equals key. Below an outer join too: the NULLs that take its place equal nothing. */
static void require(struct hinter *h, const json_t *ref, const json_t *e, const json_t *key)
{
	const char *relation, *column, *from, *name;
	if (!ast_column(e, &relation, &column) || !ast_column(origin_of(h, key), &from, &name) ||
	    strcmp(from, relation) == 0 || has(ref, "sample"))
		return;
	const json_t *select = json_object_get(h->derived, relation);
	if (data_is(ref, "ref_type", "REGULAR") || data_is(ref, "ref_type", "CROSS")) {
		require(h, json_object_get(ref, "left"), e, key);
		require(h, json_object_get(ref, "right"), e, key);
	} else if (data_is(ref, "table_name", relation) && plan_query_find(h->q, relation)) {
		plan_hint_join(h->all, relation, column, from, name);
	} else if (select && data_is(ref, "alias", relation)) {
		require_column(h, select, column, key);
	}
}

static bool picks_rows(const json_t *query)
{
	DATA_EACH(m, json_object_get(query, "modifiers"))
		if (!is_type(m, "ORDER_MODIFIER") &&
		    (!is_type(m, "DISTINCT_MODIFIER") || has(m, "distinct_on_targets")))
			return true;
	return false;
}

static void require_result(struct hinter *h, const json_t *select, const json_t *item,
                           const json_t *key)
{
	if (!picks_rows(select) && is_plain(select))
		require(h, json_object_get(select, "from_table"), item, key);
}

/* The branches of a UNION name their columns alike. A converted value may equal a key that the branch's own value does not.
 * NOLINTNEXTLINE(misc-no-recursion): depth.h limits a bound tree */
static void require_column(struct hinter *h, const json_t *query, const char *column,
                           const json_t *key)
{
	if (!data_is(query, "setop_type", "UNION"))
		require_result(h, query, item_named(query, column), key);
	else if (!picks_rows(query) &&
	         json_object_get(json_object_get(query, PLAN_SAME_TYPES), column))
		DATA_EACH(branch, json_object_get(query, "children"))
			require_column(h, branch, column, key);
}

static bool implies(const json_t *e, const json_t *conjunct)
{
	bool all = is_type(e, "CONJUNCTION_OR");
	DATA_EACH(child, ast_is(e, "CONJUNCTION") ? json_object_get(e, "children") : NULL)
		if (implies(child, conjunct) != all)
			return !all;
	return all || json_equal(e, conjunct);
}

/* Whether it gives no row when its WHERE passes none; an aggregate would. */
static bool only_filters(const json_t *select)
{
	DATA_EACH(item, json_object_get(select, "select_list"))
		if (!ast_is(item, "COLUMN_REF") && !ast_is(item, "CONSTANT"))
			return false;
	return !has(select, "having") && !has(select, "group_sets") && !has(select, "modifiers") &&
	       is_plain(select);
}

/* Rows of ref matter only where `whole` is true; e is a part of it. */
static void use_condition(struct hinter *h, const json_t *ref, const json_t *e, const json_t *whole)
{
	const json_t *select = data_get(e, "subquery.node");
	if (is_type(e, "CONJUNCTION_AND")) {
		DATA_EACH(child, json_object_get(e, "children"))
			use_condition(h, ref, child, e == whole ? child : whole);
	} else if (is_type(e, "CONJUNCTION_OR")) {
		use_condition(h, ref, data_get(e, "children.0"), whole);
	} else if (is_type(e, "COMPARE_EQUAL") && implies(whole, e)) {
		require(h, ref, json_object_get(e, "left"), json_object_get(e, "right"));
		require(h, ref, json_object_get(e, "right"), json_object_get(e, "left"));
	} else if (e == whole && data_is(e, "subquery_type", "ANY") &&
	           data_is(e, "comparison_type", "COMPARE_EQUAL")) {
		require(h, ref, json_object_get(e, "child"), data_get(select, "select_list.0"));
		require_result(h, select, data_get(select, "select_list.0"),
		               json_object_get(e, "child"));
	} else if (e == whole && data_is(e, "subquery_type", "EXISTS") && only_filters(select)) {
		use_condition(h, ref, json_object_get(select, "where_clause"),
		              json_object_get(select, "where_clause"));
	}
}

static int find_joins(void *arg, json_t *node, struct err *err)
{
	const json_t *where = json_object_get(node, "where_clause"),
		     *on = json_object_get(node, "condition");
	(void)err;
	if (where && !has(node, "sample"))
		use_condition(arg, json_object_get(node, "from_table"), where, where);
	if (!on || !data_is(node, "ref_type", "REGULAR"))
		return 0;
	bool both = data_is(node, "join_type", "INNER") || data_is(node, "join_type", "SEMI");
	if (both || data_is(node, "join_type", "RIGHT"))
		use_condition(arg, json_object_get(node, "left"), on, on);
	if (both || data_is(node, "join_type", "LEFT") || data_is(node, "join_type", "ANTI"))
		use_condition(arg, json_object_get(node, "right"), on, on);
	return 0;
}

/* The large table that e is a column of. */
static const struct plan_scan *scan_of(const struct hinter *h, const json_t *e,
                                       const char **ret_column)
{
	const char *relation;
	const struct plan_scan *s =
		ast_column(e, &relation, ret_column) ? plan_query_find(h->q, relation) : NULL;
	return s && s->table->rows > PLAN_HINT_ROWS ? s : NULL;
}

static void find_top(struct hinter *h, const json_t *select)
{
	const json_t *order = data_get(select, "modifiers.0.orders.0"),
		     *limit = data_get(select, "modifiers.1");
	const json_t *key = json_object_get(order, "expression");
	int64_t position, rows, offset = 0;
	const char *column;
	if (!order || !ast_int(json_object_get(limit, "limit"), &rows) ||
	    (has(limit, "offset") && !ast_int(json_object_get(limit, "offset"), &offset)) ||
	    data_is(limit, "limit_type", "PERCENTAGE") || data_get(select, "modifiers.2") ||
	    has(select, "group_sets") || has(select, "having"))
		return;
	if (ast_int(key, &position))
		key = json_array_get(json_object_get(select, "select_list"), (size_t)position - 1);
	const struct plan_scan *s = scan_of(h, key, &column);
	_cleanup_json_ json_t *where = json_array();
	ast_conjuncts(json_object_get(select, "where_clause"), where);
	if (s && data_is(select, "from_table.table_name", s->name) &&
	    json_array_size(where) == json_array_size(s->filters) &&
	    !__builtin_add_overflow(rows, offset, &rows))
		plan_hint_top(h->all, s->name, column, rows, is_type(order, "DESCENDING"),
		              data_is(order, "null_order", "NULLS FIRST"));
}

/* Only the GROUP BY sees the codes. */
static json_t *cast_to_string(void *key, json_t *e)
{
	if (e == key ||
	    !json_equal(json_object_get(e, "column_names"), json_object_get(key, "column_names")))
		return NULL;
	json_t *column = json_copy(e), *cast = ast_new_cast(column, "VARCHAR");
	json_object_del(column, "alias");
	return *ast_str(e, "alias") ? ast_alias(cast, ast_str(e, "alias")) : cast;
}

static void find_codes(struct hinter *h, json_t *select)
{
	DATA_EACH(key, json_object_get(select, "group_expressions")) {
		const char *column;
		const struct plan_scan *s = scan_of(h, key, &column);
		if (!s || types_parse(plan_column_type(s->table, column)).kind != TYPES_VARCHAR)
			continue;
		plan_hint_codes(h->all, s->name, column);
		ast_replace(h->q->node, cast_to_string, key);
	}
}

static int find_selects(void *arg, json_t *node, struct err *err)
{
	struct hinter *h = arg;
	(void)err;
	if (is_type(node, "SELECT_NODE"))
		json_array_append(h->selects, node);
	else if (is_type(node, "SUBQUERY") && !*ast_class(node))
		json_object_set(h->derived, ast_str(node, "alias"),
		                data_get(node, "subquery.node"));
	return 0;
}

json_t *plan_hints(struct plan_query *q)
{
	_cleanup_json_ json_t *derived = json_object(), *selects = json_array();
	struct hinter h = { q, json_object(), derived, selects };
	int64_t rows = 0;
	for (size_t i = 0; i < q->n_scans; i++)
		rows += q->scans[i].table->rows;
	if (rows <= PLAN_HINT_ROWS)
		return h.all;
	(void)ast_walk(q->node, find_selects, &h, NULL);
	if (q->n_scans > 1)
		(void)ast_walk(q->node, find_joins, &h, NULL);
	DATA_EACH(select, selects) {
		if (!is_plain(select))
			continue;
		find_top(&h, select);
		find_codes(&h, select);
	}
	return h.all;
}
