/* DEFAULT and generated AUTO_INCREMENT values in the VALUES lists of an INSERT. */
#include "engine/sql/dml/insert.h"

#include "engine/parser/ast/ast.h"
#include "engine/parser/ast/packed.h"
#include "engine/parser/query/parse.h"
#include "engine/sql/dml/defaults.h"
#include "lib/base/invariant.h"
#include "lib/data/json.h"

static json_t *list_of(const json_t *query)
{
	json_t *from = json_object_get(query, "from_table");
	return data_is(from, "type", "EXPRESSION_LIST") ? from : NULL;
}

/* The lists whose rows become the table's: the query itself, or the parts of its UNION. */
static void find_lists(const json_t *query, json_t *lists)
{
	_cleanup_json_ json_t *open = json_pack("[O]", query);
	DATA_EACH(node, open) {
		if (list_of(node))
			json_array_append(lists, list_of(node));
		else if (data_is(node, "setop_type", "UNION"))
			json_array_extend(open, json_object_get(node, "children"));
	}
}

static json_t *packed_column(const json_t *list, size_t column)
{
	return json_array_get(json_object_get(list, AST_PACKED), column);
}

/* A cell, or in a packed list a template; NULL after the last. */
static json_t *cell_at(const json_t *list, size_t row, size_t column)
{
	if ((int64_t)row >= data_get_int(packed_column(list, column), "0", INT64_MAX))
		return NULL;
	return json_array_get(json_array_get(json_object_get(list, "values"), row), column);
}

static void set_cell(json_t *list, size_t row, size_t column, json_t *value)
{
	json_array_set_new(json_array_get(json_object_get(list, "values"), row), column, value);
}

/* [[template, literal…]…] of a packed column; else NULL. */
static json_t *packed_cells(const json_t *list, size_t column)
{
	const char *text = data_get_str(packed_column(list, column), "1");
	return text ? json_loads(text, 0, NULL) : NULL;
}

static size_t width_of(const json_t *list)
{
	return json_array_size(data_get(list, "values.0"));
}

int64_t sql_insert_listed_rows(const json_t *query)
{
	_cleanup_json_ json_t *cells = packed_cells(list_of(query), 0);
	return (int64_t)json_array_size(cells ? cells : json_object_get(list_of(query), "values"));
}

/* NULL: the row is too long, or names an unknown column. */
static const struct meta_column *column_at(const struct sql_insert_source *s, size_t at)
{
	const struct meta_table *t = s->table;
	if (s->asked->n)
		return at < s->asked->n ? meta_table_column(t, s->asked->columns[at]) : NULL;
	return at < t->n_columns ? &t->columns[at] : NULL;
}

/* A column that generates its value gets NULL for now. */
static int fill_defaults(const struct sql_insert_source *s, json_t *list, struct err *err)
{
	for (size_t column = 0; column < width_of(list); column++) {
		const struct meta_column *c = column_at(s, column);
		_cleanup_json_ json_t *value = NULL;
		const json_t *cell;
		for (size_t row = 0; (cell = cell_at(list, row, column)); row++) {
			if (!ast_is(cell, QP_DEFAULT))
				continue;
			if (!value && c && !meta_column_is_auto(c) &&
			    sql_default_value(c, &value, err) < 0)
				return err->code;
			set_cell(list, row, column, value ? json_deep_copy(value) : ast_new_null());
		}
	}
	return 0;
}

static bool is_null(const json_t *cell)
{
	return data_is(cell, "literal.kind", "NULL_LITERAL");
}

struct blanks { /* of the AUTO_INCREMENT column */
	size_t column;
	int64_t n;
	bool others; /* some rows specify their value */
};

static void count_blanks(const json_t *list, struct blanks *b)
{
	_cleanup_json_ json_t *cells = packed_cells(list, b->column);
	DATA_EACH(row, cells ? cells : json_object_get(list, "values")) {
		bool blank = is_null(cell_at(
			list, cells ? (size_t)data_get_int(row, "0", 0) : row_at, b->column));
		b->n += blank;
		b->others |= !blank;
	}
}

static void number_blanks(json_t *list, size_t column, int64_t *next)
{
	_cleanup_json_ json_t *cells = packed_cells(list, column);
	DATA_EACH(packed, cells)
		if (is_null(cell_at(list, (size_t)data_get_int(packed, "0", 0), column)))
			json_array_append_new(packed, json_sprintf("%lld", (long long)(*next)++));
	autofree char *text = cells ? json_dumps(cells, JSON_COMPACT) : NULL;
	if (text)
		json_array_set_new(packed_column(list, column), 1, json_string(text));
	const json_t *cell;
	for (size_t row = 0; (cell = cell_at(list, row, column)); row++)
		if (is_null(cell))
			set_cell(list, row, column,
			         cells ? json_pack("{s:s, s:s, s:s, s:i, s:s}", "class", "SLOT",
			                           "type", "VALUE_SLOT", "alias", "", "identifier",
			                           0, "value_type", "BIGINT")
			               : ast_new_int((*next)++));
}

/* That column alone, since the others may have no common type. */
static json_t *project(const json_t *list, size_t column)
{
	json_t *rows = json_array(), *query = ast_new_values(rows);
	const json_t *cell;
	for (size_t row = 0; (cell = cell_at(list, row, column)); row++)
		json_array_append_new(
			rows, json_pack("[o]", ast_new_cast(json_deep_copy(cell), "BIGINT")));
	if (packed_column(list, column))
		json_object_set_new(list_of(query), AST_PACKED,
		                    json_pack("[O]", packed_column(list, column)));
	return query;
}

/* Generated values must not repeat those that other rows of the statement specify. */
static int skip_stated(const struct sql_insert_source *s, const json_t *query, size_t column,
                       size_t width, struct err *err)
{
	const json_t *list = list_of(query);
	json_t *from =
		ast_new_subquery(list ? project(list, column) : json_deep_copy(query), "stated");
	for (size_t i = 0; i < (list ? 1 : width); i++)
		json_array_append_new(json_object_get(from, "column_name_alias"),
		                      list || i == column ? json_string(SQL_ID_COLUMN)
		                                          : json_sprintf("c%zu", i));
	return sql_ids_skip(s->cx, s->table->id, s->asked->query, from, NULL, err);
}

static int fill_ids(const struct sql_insert_source *s, json_t *query, const json_t *lists,
                    struct err *err)
{
	size_t width = width_of(json_array_get(lists, 0));
	struct blanks b = { .others = !list_of(query) };
	while (b.column < width &&
	       !(column_at(s, b.column) && meta_column_is_auto(column_at(s, b.column))))
		b.column++;
	DATA_EACH(list, b.column < width ? lists : NULL)
		count_blanks(list, &b);
	if (!b.n)
		return 0;
	if ((b.others && skip_stated(s, query, b.column, width, err) < 0) ||
	    sql_ids_reserve(s->cx->server->meta, s->ids, s->table->id, b.n, err) < 0)
		return err->code;
	int64_t next = s->ids->first;
	DATA_EACH(list, lists)
		number_blanks(list, b.column, &next);
	INVARIANT(next == s->ids->first + b.n, err);
	return 0;
}

static int stop_at_default(void *arg, json_t *node, struct err *err)
{
	(void)arg;
	(void)err;
	return ast_is(node, QP_DEFAULT) ? -1 : ast_is(node, "CONSTANT") ? AST_SKIP : 0;
}

static bool has_default(const json_t *query)
{
	return ast_walk((json_t *)(uintptr_t)query, stop_at_default, NULL, NULL) < 0;
}

/* Reported here, because the count is wrong by the time that omitted columns have been added. */
static int check_width(const struct sql_insert *in, const json_t *list, struct err *err)
{
	DATA_EACH(row, in->n ? json_object_get(list, "values") : NULL)
		if (json_array_size(row) != in->n)
			return err_set(
				err, SQL_ERR(1136),
				"Column count doesn't match value count: %zu columns, %zu values",
				in->n, json_array_size(row));
	return 0;
}

int sql_insert_fill(const struct sql_insert_source *s, json_t **ret, struct err *err)
{
	const json_t *asked = s->asked->tree;
	const struct meta_column *counted = meta_auto_column(s->table);
	bool edits = has_default(asked) || (counted && !sql_insert_omits(s->asked, counted));
	_cleanup_json_ json_t *lists = json_array(),
			      *query = edits ? json_deep_copy(asked)
	                                     : json_incref((json_t *)(uintptr_t)asked);
	find_lists(query, lists);
	DATA_EACH(list, lists)
		if (check_width(s->asked, list, err) < 0 ||
		    (edits && fill_defaults(s, list, err) < 0))
			return err->code;
	if (edits && has_default(query))
		return err_set(
			err, SQL_ERR(1064),
			"DEFAULT is allowed only in the rows that an INSERT writes, which must "
			"all have the same number of values");
	if (edits && fill_ids(s, query, lists, err) < 0)
		return err->code;
	*ret = TAKE_PTR(query);
	return 0;
}
