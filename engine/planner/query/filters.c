#include "engine/planner/query/filters.h"

#include "engine/parser/ast/ast.h"
#include "engine/parser/functions/functions.h"
#include "engine/planner/query/kernels.h"
#include "lib/data/json.h"

enum { CONJUNCTS_MAX = 256 }; /* they are compared in pairs */

/* What an expression uses outside its subqueries. */
struct uses {
	json_t *columns;
	bool late; /* an aggregate or a subquery, which no scan evaluates */
};

static int find_uses(void *arg, json_t *node, struct err *err)
{
	struct uses *u = arg;
	const struct plan_function *f =
		ast_is(node, "FUNCTION") ? plan_function_called(ast_str(node, "function_name"))
					 : NULL;
	(void)err;
	(void)json_array_append(u->columns, json_object_get(node, "column_names"));
	if (!ast_is(node, "SUBQUERY") && !(f && f->flags & PLAN_FN_AGGREGATE))
		return 0;
	u->late = true;
	(void)json_array_append(u->columns, data_get(node, "child.column_names"));
	return AST_SKIP;
}

static int find_conjuncts(void *all, json_t *node, struct err *err)
{
	static const char *const clauses[] = { "where_clause", "condition", "having", "qualify" };
	(void)err;
	for (size_t i = 0; !json_object_get(node, "class") && i < ARRAY_LEN(clauses); i++)
		ast_conjuncts(json_object_get(node, clauses[i]), all);
	return 0;
}

/* For a conjunct that is no filter itself. DuckDB splits an OR, pushes conditions into subqueries, and copies filters across joins. */
static bool may_imply_filter(json_t *e, const json_t *filtered_columns)
{
	_cleanup_json_ json_t *columns = json_array();
	struct uses u = { .columns = columns };
	bool joins = false;
	(void)ast_walk(e, find_uses, &u, NULL);
	DATA_EACH(column, columns) {
		joins |= !json_equal(json_array_get(column, 0), data_get(columns, "0.0"));
		DATA_EACH(filtered, filtered_columns)
			if (json_equal(column, filtered))
				return true;
	}
	return ast_is(e, "CONJUNCTION") || (json_array_size(columns) && !joins && !u.late);
}

static bool are_complete(json_t *filters, const json_t *conjuncts)
{
	_cleanup_json_ json_t *columns = json_array();
	(void)ast_walk(filters, find_uses, &(struct uses){ .columns = columns }, NULL);
	if (json_array_size(columns) > CONJUNCTS_MAX)
		return false;
	DATA_EACH(e, conjuncts) {
		bool known = false;
		DATA_EACH(filter, filters)
			known |= filter == e;
		if (!known && may_imply_filter(e, columns))
			return false;
	}
	return true;
}

static json_t *select_one(json_t *from, json_t *where)
{
	return ast_new_select(json_pack("[o]", ast_new_int(1)), from, where);
}

/* From the tree, which has been rewritten since the scans got their filters. False: it reads a scan twice. */
static bool select_scans(const struct plan_query *q, json_t *selects, json_t *filters)
{
	_cleanup_json_ json_t *scans = plan_scan_conjuncts(q), *seen = json_object();
	DATA_EACH(pair, scans) {
		const char *name = data_text(pair, "0");
		if (!plan_query_find(q, name))
			continue;
		if (json_object_get(seen, name))
			return false;
		json_object_set_new(seen, name, json_true());
		_cleanup_json_ json_t *own = json_array();
		DATA_EACH(e, json_array_get(pair, 1))
			if (plan_is_scan_filter(name, e))
				json_array_append(own, e);
		if (json_array_size(own))
			json_array_append_new(
				selects,
				select_one(ast_new_table(name), plan_use_kernels(q, ast_and(own))));
		json_array_extend(filters, own);
	}
	return true;
}

json_t *plan_filters_statement(const struct plan_query *q, const json_t *hints)
{
	bool joins = false;
	for (size_t i = 0; i < q->n_scans; i++)
		joins |= json_object_get(json_object_get(hints, q->scans[i].name), "joins") != NULL;
	if (!joins)
		return NULL;
	_cleanup_json_ json_t *conjuncts = json_array(), *selects = json_array(),
			      *filters = json_array();
	(void)ast_walk(q->node, find_conjuncts, conjuncts, NULL);
	if (json_array_size(conjuncts) > CONJUNCTS_MAX || !select_scans(q, selects, filters) ||
	    !are_complete(filters, conjuncts))
		return NULL;
	if (json_array_size(selects) < 2)
		return ast_new_statement(json_array_size(selects)
		                                 ? json_incref(json_array_get(selects, 0))
		                                 : select_one(NULL, NULL));
	return ast_new_statement(json_pack("{s:s, s:s, s:b, s:O}", "type", "SET_OPERATION_NODE",
	                                   "setop_type", "UNION", "setop_all", 1, "children",
	                                   selects));
}
