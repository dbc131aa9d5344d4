#include "engine/sql/plancache/point.h"

#include <string.h>
#include <strings.h>

#include "engine/common/types/value.h"
#include "engine/parser/ast/ast.h"
#include "lib/data/json.h"

_Atomic uint64_t sql_point_answered;

/* Whether all literals that share this mark compare with the type without coercion. */
static bool is_of_type(const char *type, const char *mark, bool quoted)
{
	const struct types_type t = types_parse(type);
	int64_t time;
	if (!quoted)
		return types_is_whole(t);
	if (strcmp(type, "TIMESTAMP") == 0)
		return types_time_of(str_of(mark), &time);
	return plan_key_text(type, str_of(mark));
}

static bool add_equality(const struct sql_shape *s, const struct plan_table *t, const json_t *e,
                         json_t *where)
{
	const json_t *value = json_object_get(e, "right");
	const char *relation, *column;
	if (strcmp(ast_type(e), "COMPARE_EQUAL") != 0 ||
	    !ast_column(json_object_get(e, "left"), &relation, &column))
		return false;
	const char *type = plan_column_type(t, column);
	if (ast_is(value, "CAST") && strcasecmp(data_text(value, "type_expr.type_name"), type) == 0)
		value = json_object_get(value, "child");
	const char *mark = data_text(value, "literal.text");
	int at = sql_shape_marked(s, mark);
	return at == (int)json_array_size(where) &&
	       is_of_type(type, mark, s->literals[at].text.p[0] == '\'') &&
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

json_t *sql_point_lookup(const struct sql_shape *s, const struct plan_table *t, const json_t *node)
{
	int64_t limit = INT32_MAX;
	if (!s->n || !only_filters(node, &limit))
		return NULL;
	_cleanup_json_ json_t *select = json_array(), *where = json_array(),
			      *conjuncts = json_array();
	DATA_EACH(item, json_object_get(node, "select_list")) {
		const char *relation, *column;
		if (!ast_column(item, &relation, &column))
			return NULL;
		json_array_append_new(select, json_string(column));
	}
	ast_conjuncts(json_object_get(node, "where_clause"), conjuncts);
	DATA_EACH(conjunct, conjuncts)
		if (!add_equality(s, t, conjunct, where))
			return NULL;
	return json_pack("{s:O, s:O, s:I}", "select", select, "where", where, "limit",
	                 (json_int_t)limit);
}
