#include "engine/sql/plancache/logical.h"

#include "engine/common/types/value.h"
#include "engine/parser/ast/ast.h"
#include "engine/planner/query/query.h"
#include "engine/sql/plancache/parameters.h"
#include "lib/data/json.h"

_Atomic uint64_t sql_logical_used;

static json_t *integer_value(const json_t *e, const char *type)
{
	static const struct {
		const char *type;
		int64_t max;
	} types[] = { { "TINYINT", INT8_MAX },
		      { "SMALLINT", INT16_MAX },
		      { "INTEGER", INT32_MAX },
		      { "BIGINT", INT64_MAX } };
	int64_t n = 0;
	for (size_t i = 0; i < ARRAY_LEN(types); i++)
		if (strcmp(type, types[i].type) == 0 && ast_int(e, &n) && n <= types[i].max &&
		    n >= -types[i].max)
			return json_integer(n);
	return NULL;
}

/* NULL unless e is a constant that the type holds exactly. */
static json_t *value_of(const json_t *e, const char *type)
{
	static const int64_t day_micros = 86400000000;
	if (ast_is(e, "CAST") && data_is(e, "type_expr.type_name", type) &&
	    !data_get(e, "type_expr.children.0"))
		e = json_object_get(e, "child");
	if (!data_is(e, "literal.kind", "STRING"))
		return integer_value(e, type);
	json_t *text = data_get(e, "literal.text");
	if (strcmp(type, "VARCHAR") == 0)
		return json_incref(text);
	int64_t micros = 0;
	const enum types_kind written = sql_parameter_string_type(data_str(text));
	if (written == TYPES_VARCHAR || *data_str(text).p == '0' ||
	    !types_time_of(data_str(text), &micros))
		return NULL;
	if (strcmp(type, "DATE") == 0 && written == TYPES_DATE)
		return json_integer(micros / day_micros);
	return strcmp(type, "TIMESTAMP") == 0 ? json_integer(micros) : NULL;
}

/* Equal values share a number, so DuckDB still finds common conditions and subplans. */
static void make_parameter(struct sql_logical *l, json_t *e, const char *type, json_t *plain)
{
	_cleanup_json_ json_t *value =
		json_pack("{s:{s:s}, s:b, s:O}", "type", "id", type, "is_null", 0, "value", plain);
	size_t at = 0;
	while (at < json_array_size(l->values) && !json_equal(value, json_array_get(l->values, at)))
		at++;
	if (at == json_array_size(l->values))
		json_array_append(l->values, value);
	json_t *parameter = json_pack("{s:s, s:s, s:o}", "class", "PARAMETER", "type",
	                              "VALUE_PARAMETER", "identifier", json_sprintf("%zu", at + 1));
	json_object_clear(e);
	json_object_update_new(e, ast_new_cast(parameter, type));
}

struct scan {
	const json_t *table;  /* of the ddl */
	const json_t *joined; /* see find_joined() */
};

/* NULL: e is no column of the scan, or its constants must stay. */
static const char *column_type(const struct scan *s, const json_t *e)
{
	const char *relation = NULL, *name = NULL;
	if (!ast_column(e, &relation, &name) || !data_is(s->table, "table", relation))
		return NULL;
	DATA_EACH(names, s->joined)
		if (json_equal(names, json_object_get(e, "column_names")))
			return NULL;
	DATA_EACH(column, json_object_get(s->table, "columns"))
		if (data_is(column, "name", name))
			return ast_str(column, "type");
	return NULL;
}

static json_t *operands_of(const json_t *e)
{
	static const char *const keys[] = { "left", "right", "input", "lower", "upper" };
	json_t *operands = json_array();
	if (data_is(e, "type", "COMPARE_IN") && data_get(e, "children.2")) /* else it becomes = */
		json_array_extend(operands, json_object_get(e, "children"));
	for (size_t i = 0; i < ARRAY_LEN(keys); i++)
		(void)json_array_append(operands, json_object_get(e, keys[i]));
	return operands;
}

/* All constants of a comparison or none: any other would affect their common type. */
static void take_values(struct sql_logical *l, const struct scan *s, const json_t *e)
{
	DATA_EACH(child, ast_is(e, "CONJUNCTION") ? json_object_get(e, "children") : NULL)
		take_values(l, s, child);
	_cleanup_json_ json_t *operands = operands_of(e), *values = json_array();
	const char *type = column_type(s, json_array_get(operands, 0));
	(void)json_array_remove(operands, 0);
	if (!type || json_array_size(l->values) + json_array_size(operands) > SQL_LOGICAL_VALUES)
		return;
	DATA_EACH(operand, operands)
		if (json_array_append_new(values, value_of(operand, type)) < 0)
			return;
	DATA_EACH(operand, operands)
		make_parameter(l, operand, type, json_array_get(values, operand_at));
}

/* DuckDB copies a filter to the other side of a join only if it knows the constant. A subquery's columns may be joined outside it. */
static int find_joined(void *joined, json_t *node, struct err *err)
{
	(void)err;
	json_t *left = json_object_get(json_object_get(node, "left"), "column_names"),
	       *right = left ? data_get(node, "right.column_names") : NULL;
	if (right) {
		json_array_append(joined, left);
		json_array_append(joined, right);
	}
	const json_t *subquery = json_object_get(json_object_get(node, "subquery"), "node");
	if (subquery)
		(void)json_array_append(joined, data_get(node, "child.column_names"));
	DATA_EACH(item, json_object_get(subquery, "select_list"))
		(void)json_array_append(joined, json_object_get(item, "column_names"));
	return 0;
}

static void take_limit(struct sql_logical *l, json_t *modifiers)
{
	const size_t last = json_array_size(modifiers) - 1;
	const json_t *m = json_array_get(modifiers, last), *skip = json_object_get(m, "offset");
	int64_t limit = 0, offset = 0;
	if (!data_is(m, "limit_type", "ROW_COUNT") ||
	    !ast_int(json_object_get(m, "limit"), &limit) ||
	    (json_is_object(skip) && !ast_int(skip, &offset)) || limit <= 0 || limit > INT32_MAX ||
	    offset < 0 || offset > INT32_MAX)
		return;
	l->limit = limit;
	l->offset = offset;
	json_array_remove(modifiers, last);
}

struct sql_logical sql_logical_of(const json_t *ddl, const json_t *ast)
{
	struct sql_logical l = { .statement = json_deep_copy(ast), .values = json_array() };
	json_t *node = data_get(l.statement, "statements.0.node");
	/* These exclude the conditions that turn an outer join into an inner one, for which DuckDB needs the constant too. */
	_cleanup_json_ json_t *scans = plan_scan_conjuncts(&(struct plan_query){ .node = node }),
			      *joined = json_array();
	if (json_array_size(ddl) > 1)
		(void)ast_walk(node, find_joined, joined, NULL);
	DATA_EACH(pair, scans)
		DATA_EACH(table, ddl)
			DATA_EACH(e, data_is(table, "table", data_text(pair, "0"))
			                     ? json_array_get(pair, 1)
			                     : NULL)
				take_values(&l, &(struct scan){ table, joined }, e);
	take_limit(&l, json_object_get(node, "modifiers"));
	return l;
}

void sql_logical_clear(struct sql_logical *l)
{
	json_decref(l->statement);
	json_decref(l->values);
}

static int put_value(void *values, json_t *node, struct err *err)
{
	uint64_t number = 0;
	(void)err;
	if (strcmp(ast_str(node, "expression_class"), "BOUND_PARAMETER") != 0 ||
	    str_to_u64(str_of(ast_str(node, "identifier")), &number) < 0)
		return 0;
	json_object_clear(node);
	json_object_update_new(node, json_pack("{s:s, s:s, s:O}", "expression_class",
	                                       "BOUND_CONSTANT", "type", "VALUE_CONSTANT", "value",
	                                       json_array_get(values, number - 1)));
	return AST_SKIP;
}

static bool is_sorted(const json_t *op)
{
	return data_is(op, "type", "LOGICAL_PROJECTION") ? is_sorted(data_get(op, "children.0"))
	                                                 : data_is(op, "type", "LOGICAL_ORDER_BY");
}

/* Where DuckDB would put it: a small limit passes projections and becomes part of the sort. A large one stands above the sort. */
static void put_limit(const struct sql_logical *l, json_t *siblings, size_t at)
{
	enum { FEW_ROWS = 8192, TOP_ROWS = 5000 };
	json_t *op = json_array_get(siblings, at);
	const bool cte = data_is(op, "type", "LOGICAL_MATERIALIZED_CTE");
	if (cte ||
	    (data_is(op, "type", "LOGICAL_PROJECTION") && (l->limit < FEW_ROWS || is_sorted(op)))) {
		put_limit(l, json_object_get(op, "children"), cte);
		return;
	}
	json_t *top = json_pack("{s:s, s:I, s:I}", "type", "LOGICAL_TOP_N", "limit",
	                        (json_int_t)l->limit, "offset", (json_int_t)l->offset);
	if (data_is(op, "type", "LOGICAL_ORDER_BY") && l->limit + l->offset <= TOP_ROWS)
		json_object_update_missing(top, op);
	else
		json_object_set_new(top, "children", json_pack("[O]", op));
	json_array_set_new(siblings, at, top);
}

void sql_logical_apply(const struct sql_logical *l, json_t *plan)
{
	if (json_array_size(l->values))
		(void)ast_walk(plan, put_value, l->values, NULL);
	if (l->limit)
		put_limit(l, json_object_get(plan, "plans"), 0);
}
