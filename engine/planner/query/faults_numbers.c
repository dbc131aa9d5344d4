/* DuckDB computes row_number() <= n as a top-N aggregate. It does so too if the condition is on a value that is computed from the
 * number, such as row_number() - 1, and could not move below that computation: in a shared CTE, or beside a volatile function. */
#include <string.h>

#include "engine/parser/ast/ast.h"
#include "engine/parser/functions/functions.h"
#include "engine/planner/query/faults_priv.h"
#include "lib/base/mem.h"
#include "lib/data/json.h"

struct numbers {
	/* The set of "relation.column" and "CTE.column" derived from a row number. */
	json_t *columns;
	const json_t *from; /* The FROM clause of the current SELECT. */
	bool has_cte, is_computed;
};

static bool is_row_number(const json_t *e)
{
	return ast_is(e, "WINDOW") && data_is(e, "function_name", "row_number");
}

static int stop_at_number(void *arg, json_t *node, struct err *err)
{
	const struct numbers *n = arg;
	const char *relation = NULL, *column = NULL;
	(void)err;
	if (!ast_column(node, &relation, &column))
		return -is_row_number(node);
	const char *cte = ast_str(n->from, "table_name");
	autofree char *name = xasprintf("%s.%s", *cte ? cte : relation, column);
	return !data_is(n->from, "type", "JOIN") && json_object_get(n->columns, name) ? -1
	                                                                              : AST_SKIP;
}

static int follow_relation(void *arg, json_t *node, struct err *err);

/* The binder names the columns of a derived table or a CTE c0, c1 and so on.
 * NOLINTNEXTLINE(misc-no-recursion): depth.h limits a bound tree */
static void follow_query(struct numbers *n, json_t *query, const char *name)
{
	(void)ast_walk(json_object_get(query, "cte_map"), follow_relation, n, NULL);
	for (void *at = json_object_iter(query); at; at = json_object_iter_next(query, at))
		if (strcmp(json_object_iter_key(at), "cte_map") != 0)
			(void)ast_walk(json_object_iter_value(at), follow_relation, n, NULL);
	n->from = json_object_get(query, "from_table");
	DATA_EACH(item, json_object_get(query, "select_list")) {
		if (ast_walk(item, stop_at_number, n, NULL) == 0)
			continue;
		autofree char *column = xasprintf("%s.c%zu", name, item_at);
		json_object_set_new(n->columns, column, json_true());
		n->is_computed |= *name && !is_row_number(item) && !ast_is(item, "COLUMN_REF") &&
		                  (n->has_cte || plan_tree_is_volatile(item));
	}
}

/* NOLINTNEXTLINE(misc-no-recursion) */
static int follow_relation(void *arg, json_t *node, struct err *err)
{
	struct numbers *n = arg;
	json_t *cte = data_get(node, "value.query_node"),
	       *derived = data_get(node, "subquery.node");
	(void)err;
	if (!cte && !derived)
		return 0;
	n->has_cte |= cte != NULL;
	follow_query(n, cte ? cte : derived, ast_str(node, cte ? "key" : "alias"));
	return AST_SKIP;
}

bool plan_faults_computes_from_numbers(json_t *tree)
{
	_cleanup_json_ json_t *columns = json_object();
	struct numbers n = { .columns = columns };
	follow_query(&n, data_get(tree, "statements") ? data_get(tree, "statements.0.node") : tree,
	             "");
	return n.is_computed;
}

json_t *plan_faults_count_instead(json_t *e)
{
	if (!is_row_number(e))
		return NULL;
	json_t *count = json_copy(e);
	json_object_update_new(count, json_pack("{s:s, s:s, s:s, s:s}", "type", "WINDOW_AGGREGATE",
	                                        "function_name", "count", "start",
	                                        "UNBOUNDED_PRECEDING", "end", "CURRENT_ROW_ROWS"));
	_cleanup_json_ json_t *call = ast_new_call1("count", ast_new_int(1));
	json_object_set(count, "arguments", json_object_get(call, "arguments"));
	return count;
}
