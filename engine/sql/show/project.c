#include "engine/sql/show/project.h"

#include <assert.h>

const char *sql_project_cell(const struct sql_rows *rows, size_t row, const char *column)
{
	int at = sql_rows_column(rows, str_of(column));
	assert(at >= 0);
	return rows->cells.v[row * rows->n_columns + (size_t)at];
}

void sql_project_row(struct sql_rows *to, const struct sql_rows *from, size_t row,
                     const char *items)
{
	for (struct str rest = str_of(items), one; str_split(&rest, ',', &one);) {
		autofree char *item = one.len ? str_dup(one) : NULL;
		sql_rows_add(to, !item           ? NULL
		                 : *item == '\'' ? item + 1
		                                 : sql_project_cell(from, row, item));
	}
}

void sql_project(struct sql_rows *to, const struct sql_rows *from, const char *items)
{
	for (size_t row = 0; row < sql_rows_count(from); row++)
		sql_project_row(to, from, row, items);
}

void sql_project_json(struct sql_rows *to, const json_t *from, const char *items)
{
	for (struct str rest = str_of(items), name; str_split(&rest, ',', &name);) {
		const json_t *value = json_object_getn(from, name.p, name.len);
		if (json_is_integer(value))
			sql_rows_addf(to, "%lld", (long long)json_integer_value(value));
		else
			sql_rows_add(to, json_string_value(value));
	}
}

void sql_project_more(struct sql_rows *rows, const char *columns)
{
	_cleanup_sql_rows_ struct sql_rows from = *rows;
	_cleanup_buf_ struct buf names = BUF_INIT(UINT16_MAX), items = BUF_INIT(UINT16_MAX);
	for (size_t i = 0; i < from.n_columns; i++)
		(void)buf_addf(&names, ",%s%s", from.columns[i].name,
		               from.columns[i].type == SQL_TYPE_BIGINT ? ":l" : "");
	for (struct str rest = str_of(columns), item, name;
	     str_split(&rest, ',', &item) && str_split(&item, '=', &name);) {
		(void)buf_addf(&names, ",%.*s", STR_ARG(name));
		(void)buf_addc(&items, ',');
		(void)buf_add(&items, item.p, item.len);
	}
	sql_rows_init(rows, names.p + 1);
	for (size_t row = 0; row < sql_rows_count(&from); row++) {
		for (size_t i = 0; i < from.n_columns; i++)
			sql_rows_add(rows, from.cells.v[row * from.n_columns + i]);
		sql_project_row(rows, &from, row, items.p + 1);
	}
}
