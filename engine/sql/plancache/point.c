#include "engine/sql/plancache/point.h"

#include <string.h>

#include "engine/parser/ast/ast.h"
#include "engine/parser/ast/parameter.h"
#include "lib/data/json.h"

_Atomic uint64_t sql_point_answered;

/* The binder has made sure that the parameter's type suits the column. */
static bool add_equality(const struct plan_table *t, const json_t *e, json_t *where,
                         json_t *parameters)
{
	const char *relation, *column;
	if (strcmp(ast_type(e), "COMPARE_EQUAL") != 0 ||
	    !ast_column(json_object_get(e, "left"), &relation, &column))
		return false;
	const struct types_type type = types_parse(plan_column_type(t, column));
	return !data_is(e, "right.literal.kind", "NUMERIC") &&
	       (types_is_integer(type) || types_is_time(type) || type.kind == TYPES_VARCHAR) &&
	       json_array_append(parameters, data_get(e, "right." AST_PARAMETER)) == 0 &&
	       json_array_append_new(where, json_string(column)) == 0;
}

static bool is_absent(const json_t *clause)
{
	return json_object_size(clause) + json_array_size(clause) == 0;
}

static bool only_filters(const json_t *node, int64_t *ret_limit)
{
	static const char *const clauses[] = {
		"cte_map.map", "group_expressions", "group_sets",         "having",     "qualify",
		"sample",      "from_table.sample", "modifiers.0.offset", "modifiers.1"
	};
	const json_t *modifier = data_get(node, "modifiers.0");
	for (size_t i = 0; i < ARRAY_LEN(clauses); i++)
		if (!is_absent(data_get(node, clauses[i])))
			return false;
	return data_is(node, "from_table.type", "BASE_TABLE") &&
	       !data_is(node, "aggregate_handling", "FORCE_AGGREGATES") &&
	       (!modifier || (data_is(modifier, "type", "LIMIT_MODIFIER") &&
	                      ast_int(json_object_get(modifier, "limit"), ret_limit)));
}

json_t *sql_point_lookup(const struct plan_table *t, const json_t *node)
{
	int64_t limit = INT32_MAX;
	if (!json_is_object(json_object_get(node, "where_clause")) || !only_filters(node, &limit))
		return NULL;
	_cleanup_json_ json_t *select = json_array(), *where = json_array(),
			      *parameters = json_array(), *conjuncts = json_array();
	DATA_EACH(item, json_object_get(node, "select_list")) {
		const char *relation, *column;
		if (!ast_column(item, &relation, &column))
			return NULL;
		json_array_append_new(select, json_string(column));
	}
	ast_conjuncts(json_object_get(node, "where_clause"), conjuncts);
	DATA_EACH(conjunct, conjuncts)
		if (!add_equality(t, conjunct, where, parameters))
			return NULL;
	return json_pack("{s:O, s:O, s:O, s:I}", "select", select, "where", where, "parameters",
	                 parameters, "limit", (json_int_t)limit);
}
