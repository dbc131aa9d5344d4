#include "engine/sql/query/float_literals.h"

#include <float.h>
#include <math.h>

#include "engine/common/exchange/text.h"
#include "engine/common/sqlerr.h"
#include "engine/common/types/value.h"
#include "engine/parser/ast/ast.h"
#include "engine/parser/ast/packed.h"
#include "engine/planner/bind/bind.h"
#include "engine/sql/session/query.h"
#include "lib/data/json.h"

struct column {
	const char *name;
	size_t at; /* The position in the query's select list. */
	struct err *err;
};

static int check_text(const struct column *c, struct str literal)
{
	const double half_cent = 0.005;
	double given = 0, shown = 0;
	if (!types_real_of(literal, &given) || fabs(given) > FLT_MAX)
		return 0; /* The conversion reports this error. */
	const float stored = (float)given;
	char text[XCHG_VALUE_TEXT];
	const char *end = xchg_value_text(&(struct xchg_column){ .type = XCHG_FLOAT },
	                                  (const uint8_t *)&stored, sizeof(stored), text);
	const struct str returned = { text, (size_t)(end - text) };
	if (stored == given || !types_real_of(returned, &shown) || fabs(shown - given) < half_cent)
		return 0;
	return err_set(c->err, SQL_ERR(1264),
	               "The FLOAT column %.200s cannot store %.*s, which would become %.*s; change "
	               "the column to DOUBLE or DECIMAL, or cast the value to FLOAT",
	               c->name, STR_ARG(literal), STR_ARG(returned));
}

/* `cell` is the entry of a packed VALUES list, or NULL. */
static int check_value(const struct column *c, const json_t *e, const json_t *cell)
{
	if (ast_arg_count(e) == 1 && data_is(e, "function_name", "-"))
		e = ast_argument(e, 0);
	if (ast_is(e, "SLOT"))
		return check_text(c, data_str(json_array_get(
					     cell, 1 + (size_t)data_get_int(e, "identifier", 0))));
	return ast_is(e, "CONSTANT") ? check_text(c, str_of(data_text(e, "literal.text"))) : 0;
}

static int check_list(const struct column *c, const json_t *list)
{
	const json_t *rows = json_object_get(list, "values");
	const char *packed =
		data_get_str(json_array_get(json_object_get(list, AST_PACKED), c->at), "1");
	_cleanup_json_ json_t *cells = packed ? json_loads(packed, 0, NULL) : NULL;
	DATA_EACH(entry, cells ? cells : rows) {
		const json_t *row =
			cells ? json_array_get(rows, (size_t)data_get_int(entry, "0", 0)) : entry;
		if (check_value(c, json_array_get(row, c->at), cells ? entry : NULL) < 0)
			return c->err->code;
	}
	return 0;
}

/* Returns the position of the column that a SELECT copies from all rows of its only derived table, or SIZE_MAX if it copies none. */
static size_t copied_column(const json_t *select, size_t at)
{
	const json_t *items = json_object_get(select, "select_list"),
		     *from = json_object_get(select, "from_table"),
		     *names = json_object_get(json_array_get(items, at), "column_names");
	if (!data_is(from, "type", "SUBQUERY") ||
	    json_is_object(json_object_get(select, "where_clause")))
		return SIZE_MAX;
	if (json_array_size(items) == 1 && ast_is(json_array_get(items, 0), "STAR"))
		return data_get(items, "0.exclude_list.0") ? SIZE_MAX : at;
	if (!json_array_size(names))
		return SIZE_MAX;
	const struct str name = data_str(json_array_get(names, json_array_size(names) - 1));
	DATA_EACH(alias, json_object_get(from, "column_name_alias"))
		if (str_caseeq(data_str(alias), name))
			return alias_at;
	DATA_EACH(item, data_get(from, "subquery.node.select_list")) {
		if (ast_is(item, "STAR"))
			break;
		if (str_caseeqs(name, ast_str(item, "alias")))
			return item_at;
	}
	return SIZE_MAX;
}

/* node: a query or a table reference. The derived tables that Roost puts around a statement's values keep their positions.
 * NOLINTNEXTLINE(misc-no-recursion): the parser limits the depth */
static int check_node(const struct column *c, const json_t *node)
{
	static const char *const inputs[] = { "from_table", "left", "right" };
	if (!json_is_object(node))
		return 0;
	if (data_is(node, "type", "EXPRESSION_LIST"))
		return check_list(c, node);
	if (data_is(node, "alias", SQL_INSERT_SOURCE) || data_is(node, "alias", SQL_CHANGE_MATCHED))
		return check_node(c, data_get(node, "subquery.node"));
	const size_t copied = copied_column(node, c->at);
	if (copied != SIZE_MAX)
		return check_node(&(struct column){ c->name, copied, c->err },
		                  data_get(node, "from_table.subquery.node"));
	DATA_EACH(item, json_object_get(node, "select_list")) {
		if (ast_is(item, "STAR"))
			break;
		if (item_at == c->at && check_value(c, item, NULL) < 0)
			return c->err->code;
	}
	DATA_EACH(part,
	          data_is(node, "setop_type", "UNION") ? json_object_get(node, "children") : NULL)
		if (check_node(c, part) < 0)
			return c->err->code;
	for (size_t i = 0; i < ARRAY_LEN(inputs); i++)
		if (check_node(c, json_object_get(node, inputs[i])) < 0)
			return c->err->code;
	return 0;
}

int sql_check_float_literals(const json_t *query, const json_t *columns, struct err *err)
{
	DATA_EACH(column, columns) {
		const char *name = data_text(column, "name");
		if (!data_is(column, "type", "FLOAT"))
			continue;
		DATA_EACH(target, json_object_get(query, BIND_TARGETS))
			if (str_caseeqs(data_str(target), name) &&
			    check_node(&(struct column){ name, target_at, err }, query) < 0)
				return err->code;
	}
	return 0;
}
