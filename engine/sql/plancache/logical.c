#include "engine/sql/plancache/logical.h"

#include <sys/param.h>

#include "engine/common/types/types.h"
#include "engine/common/types/value.h"
#include "engine/parser/ast/ast.h"
#include "engine/parser/ast/copy.h"
#include "engine/parser/ast/convert.h"
#include "engine/parser/ast/parameter.h"
#include "engine/planner/query/clone.h"
#include "engine/sql/plancache/parameters.h"
#include "lib/data/json.h"
#include "lib/data/shared_copy.h"

_Atomic uint64_t sql_logical_used;

static const int64_t day_micros = 86400000000;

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

/* Unscaled, if that fits 64 bits. */
static json_t *decimal_value(const json_t *e, struct types_type type)
{
	enum { DIGITS_MAX = 18 };
	const char *text =
		plan_constant(e, data_is(e, "literal.kind", "INTEGER") ? "INTEGER" : "NUMERIC");
	if (!text)
		return NULL;
	struct str places = str_of(text + (*text == '-')), whole;
	(void)str_split(&places, '.', &whole);
	if (places.len > (size_t)type.scale ||
	    (int)whole.len + type.scale > MIN(type.precision, DIGITS_MAX))
		return NULL;
	char digits[DIGITS_MAX + 1] = { 0 };
	uint64_t n = 0;
	memset(digits, '0', whole.len + (size_t)type.scale);
	memcpy(digits, whole.p, whole.len);
	if (places.len)
		memcpy(digits + whole.len, places.p, places.len);
	return str_to_u64(str_of(digits), &n) < 0
	               ? NULL
	               : json_integer(*text == '-' ? -(json_int_t)n : (json_int_t)n);
}

static json_t *type_json(const char *name)
{
	const struct types_type type = types_parse(name);
	return type.kind != TYPES_DECIMAL
	               ? json_pack("{s:s}", "id", name)
	               : json_pack("{s:s, s:{s:i, s:i}}", "id", "DECIMAL", "type_info", "width",
	                           type.precision, "scale", type.scale);
}

/* NULL unless e is a constant that the type holds exactly. */
static json_t *value_of(const json_t *e, const char *type)
{
	const struct types_type parsed = types_parse(type);
	if (parsed.kind == TYPES_DECIMAL)
		return decimal_value(e, parsed);
	if (ast_is(e, "CAST") && data_is(e, "type_expr.type_name", type) &&
	    !data_get(e, "type_expr.children.0"))
		e = json_object_get(e, "child");
	if (!data_is(e, "literal.kind", "STRING"))
		return integer_value(e, type);
	json_t *text = data_get(e, "literal.text");
	if (parsed.kind == TYPES_VARCHAR)
		return json_incref(text);
	int64_t micros = 0;
	const enum types_kind written = sql_parameter_string_type(data_str(text));
	if (written == TYPES_VARCHAR || *data_str(text).p == '0' ||
	    !types_time_of(data_str(text), &micros))
		return NULL;
	if (parsed.kind == TYPES_DATE && written == TYPES_DATE)
		return json_integer(micros / day_micros);
	return parsed.kind == TYPES_DATETIME ? json_integer(micros) : NULL;
}

static json_t *typed_value(const char *type, json_t *plain)
{
	return json_pack("{s:o, s:b, s:O}", "type", type_json(type), "is_null", 0, "value", plain);
}

static int stop_at_parameter(void *arg, json_t *node, struct err *err)
{
	(void)arg, (void)err;
	return json_object_get(node, AST_PARAMETER) ? -1 : 0;
}

/* Equal values share a number, so DuckDB still finds common conditions and subplans. Those that can differ in a later run do not. */
static void make_parameter(struct sql_logical *l, json_t *e, const char *type, json_t *plain)
{
	_cleanup_json_ json_t *value =
		json_is_array(plain) ? json_array() : typed_value(type, plain);
	DATA_EACH(item, plain)
		json_array_append_new(value, typed_value(type, item));
	_cleanup_json_ json_t *origin =
		ast_walk(e, stop_at_parameter, NULL, NULL) == 0
			? json_null()
			: json_pack("{s:o, s:s}", "constant", ast_copy(e), "type", type);
	size_t at = 0;
	while (at < json_array_size(l->values) &&
	       !(json_equal(value, json_array_get(l->values, at)) &&
	         json_equal(origin, json_array_get(l->origins, at))))
		at++;
	if (at == json_array_size(l->values)) {
		json_array_append(l->values, value);
		json_array_append(l->origins, origin);
	}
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

/* A long list, such as a user's entitlements, becomes IN (first, others), so lists of all lengths share one plan. */
static void take_list(struct sql_logical *l, json_t *children, const char *type, json_t *values)
{
	while (json_array_size(children) > 3)
		json_array_remove(children, json_array_size(children) - 1);
	make_parameter(l, json_array_get(children, 1), type, json_array_get(values, 0));
	json_array_remove(values, 0);
	make_parameter(l, json_array_get(children, 2), type, values);
}

/* DuckDB makes x IN (c) an equality too, but only if it knows the constant. */
static void unwrap_single_value(const struct scan *s, json_t *e)
{
	const json_t *children = json_object_get(e, "children");
	json_t *column = json_array_get(children, 0), *constant = json_array_get(children, 1);
	const char *type = json_array_size(children) == 2 ? column_type(s, column) : NULL;
	_cleanup_json_ json_t *value = type ? value_of(constant, type) : NULL;
	if (!value)
		return;
	json_t *equality =
		ast_new_compare("COMPARE_EQUAL", json_incref(column), json_incref(constant));
	json_object_clear(e);
	json_object_update_new(e, equality);
}

/* All constants of a comparison or none: any other would affect their common type. */
static void take_values(struct sql_logical *l, const struct scan *s, json_t *e)
{
	DATA_EACH(child, ast_is(e, "CONJUNCTION") ? json_object_get(e, "children") : NULL)
		take_values(l, s, child);
	if (data_is(e, "type", "COMPARE_IN"))
		unwrap_single_value(s, e);
	_cleanup_json_ json_t *operands = operands_of(e), *values = json_array();
	const char *type = column_type(s, json_array_get(operands, 0));
	(void)json_array_remove(operands, 0);
	const size_t room = SQL_LOGICAL_VALUES - json_array_size(l->values);
	const bool fits = json_array_size(operands) <= room;
	if (!type || (!fits && (room < 2 || !data_is(e, "type", "COMPARE_IN") ||
	                        ast_walk(operands, stop_at_parameter, NULL, NULL) < 0)))
		return;
	DATA_EACH(operand, operands)
		if (json_array_append_new(values, value_of(operand, type)) < 0)
			return;
	if (!fits) {
		take_list(l, json_object_get(e, "children"), type, values);
		return;
	}
	DATA_EACH(operand, operands)
		make_parameter(l, operand, type, json_array_get(values, operand_at));
}

/* DuckDB copies a filter to the other side of a join only if it knows the constant. */
static int find_joined(void *joined, json_t *node, struct err *err)
{
	(void)err;
	json_t *left = json_object_get(json_object_get(node, "left"), "column_names"),
	       *right = left ? data_get(node, "right.column_names") : NULL;
	if (right) {
		json_array_append(joined, left);
		json_array_append(joined, right);
	}
	const json_t *subquery = ast_is(node, "SUBQUERY") ? data_get(node, "subquery.node") : NULL;
	if (subquery)
		(void)json_array_append(joined, data_get(node, "child.column_names"));
	DATA_EACH(item, json_object_get(subquery, "select_list"))
		(void)json_array_append(joined, json_object_get(item, "column_names"));
	return 0;
}

/* Also the columns that a derived table passes to a join outside it. */
static int find_joined_outside(void *joined, json_t *node, struct err *err)
{
	(void)err;
	const json_t *table =
		json_object_get(node, "class") ? NULL : data_get(node, "subquery.node");
	DATA_EACH(item, json_object_get(table, "select_list")) {
		bool passed = !*ast_str(item, "alias") || data_get(node, "column_name_alias.0");
		DATA_EACH(names, (json_t *)joined)
			passed |= data_is(names, "0", ast_str(node, "alias")) &&
			          data_is(names, "1", ast_str(item, "alias"));
		if (passed)
			(void)json_array_append(joined, json_object_get(item, "column_names"));
	}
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
	struct sql_logical l = { .statement = ast_copy(ast),
		                 .values = json_array(),
		                 .origins = json_array() };
	json_t *node = data_get(l.statement, "statements.0.node");
	/* These exclude the conditions that turn an outer join into an inner one, for which DuckDB needs the constant too. */
	_cleanup_json_ json_t *scans = plan_scan_conjuncts(&(struct plan_query){ .node = node }),
			      *joined = json_array();
	if (json_array_size(ddl) > 1) {
		(void)ast_walk(node, find_joined, joined, NULL);
		(void)ast_walk(node, find_joined_outside, joined, NULL);
	}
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
	json_decref(l->origins);
}

json_t *sql_logical_values(const struct sql_logical *l, const json_t *parameters)
{
	_cleanup_json_ json_t *values = json_copy(l->values);
	DATA_EACH(origin, l->origins) {
		if (json_is_null(origin))
			continue;
		const char *type = data_text(origin, "type");
		_cleanup_json_ json_t *constant =
			plan_with_values(json_object_get(origin, "constant"), parameters);
		_cleanup_json_ json_t *plain = value_of(constant, type);
		if (!plain)
			return NULL;
		json_array_set_new(values, origin_at, typed_value(type, plain));
	}
	return TAKE_PTR(values);
}

struct instance {
	const json_t *values;
	bool *failed;
};

/* NULL: the node is no parameter. */
static json_t *value_for(const struct instance *in, const json_t *node)
{
	uint64_t number = 0;
	const json_t *name = json_object_get(node, "identifier");
	return name && data_is(node, "expression_class", "BOUND_PARAMETER") &&
	                       str_to_u64(data_str(name), &number) == 0
	               ? json_array_get(in->values, number - 1)
	               : NULL;
}

static json_t *constant_of(json_t *value)
{
	return json_pack("{s:s, s:s, s:O}", "expression_class", "BOUND_CONSTANT", "type",
	                 "VALUE_CONSTANT", "value", value);
}

/* NULL: the node has no parameter. */
/* NOLINTNEXTLINE(misc-no-recursion): the JSON parser has limited the depth */
static json_t *with_values(const void *instance, json_t *node)
{
	const struct instance *in = instance;
	if (!json_is_object(node) && !json_is_array(node))
		return NULL;
	json_t *value = value_for(in, node), *children = json_object_get(node, "children");
	if (value) {
		*in->failed |= json_is_array(value);
		return constant_of(value);
	}
	const json_t *list = value_for(in, json_array_get(children, 2));
	if (!json_is_array(list) || !data_is(node, "type", "COMPARE_IN"))
		return data_copy_changed(node, with_values, in);
	_cleanup_json_ json_t *others = json_copy(children);
	json_array_remove(others, 2);
	json_t *all = with_values(in, others), *copy = json_copy(node);
	all = all ? all : TAKE_PTR(others);
	DATA_EACH(item, list)
		json_array_append_new(all, constant_of(item));
	json_object_set_new(copy, "children", all);
	return copy;
}

json_t *sql_logical_instance(json_t *plan, const json_t *values)
{
	bool failed = false;
	_cleanup_json_ json_t *fresh =
		json_array_size(values) ? with_values(&(struct instance){ values, &failed }, plan)
					: NULL;
	return failed ? NULL : json_incref(fresh ? fresh : plan);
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

void sql_logical_put_limit(const struct sql_logical *l, json_t *plan)
{
	if (l->limit)
		put_limit(l, json_object_get(plan, "plans"), 0);
}
