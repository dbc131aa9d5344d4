/* The tables of information_schema as lists of values, which the planner reads like any other. */
#include "engine/sql/session/infoschema.h"

#include "engine/parser/ast/ast.h"
#include "engine/parser/dialect/syntax.h"
#include "lib/data/json.h"

char *sql_infoschema_named(const char *db, const json_t *ref)
{
	if (strcmp(ast_type(ref), "BASE_TABLE") != 0)
		return NULL;
	const char *schema = ast_str(ref, "schema_name");
	autofree char *in =
		*schema ? meta_db_in(ast_str(ref, "catalog_name"), schema, NULL) : xstrdup(db);
	autofree char *table = xstrdup(ast_str(ref, "table_name"));
	return sql_infoschema_is(in, &table) ? TAKE_PTR(table) : NULL;
}

static json_t *value_of(const struct sql_column *c, const char *text, bool typed)
{
	int64_t number = 0;
	bool integer = c->type == SQL_TYPE_BIGINT;
	json_t *e = !text                                               ? NULL
	            : integer && str_to_i64(str_of(text), &number) == 0 ? ast_new_int(number)
	                                                                : ast_new_string(text);
	e = e ? e : ast_new_null();
	return typed ? ast_new_cast(e, integer ? "BIGINT" : "VARCHAR") : e;
}

/* The first row gives the types; without rows it is filtered out. */
static json_t *relation_of(const struct sql_rows *rows, const char *alias)
{
	size_t n = sql_rows_count(rows);
	json_t *all = json_array();
	for (size_t r = 0; r < (n ? n : 1); r++) {
		json_t *row = json_array();
		for (size_t i = 0; i < rows->n_columns; i++)
			json_array_append_new(
				row, value_of(&rows->columns[i],
			                      n ? rows->cells.v[r * rows->n_columns + i] : NULL,
			                      r == 0));
		json_array_append_new(all, row);
	}
	json_t *node = ast_new_values(all), *ref = ast_new_subquery(node, alias);
	if (!n)
		json_object_set_new(node, "where_clause", ast_new_int(0));
	for (size_t i = 0; i < rows->n_columns; i++)
		json_array_append_new(json_object_get(ref, "column_name_alias"),
		                      json_string(rows->columns[i].name));
	return ref;
}

struct rewriting {
	struct sql_session *s;
	const char *db;
	size_t cells;
};

static int replace_table(void *arg, json_t *node, struct err *err)
{
	enum { CELLS_MAX = 500000 };
	struct rewriting *r = arg;
	json_t *names = json_object_get(node, "column_names");
	if (json_array_size(names) == 3 &&
	    str_caseeqs(data_str(json_array_get(names, 0)), "information_schema"))
		json_array_remove(names, 0);
	autofree char *table = sql_infoschema_named(r->db, node);
	_cleanup_sql_rows_ struct sql_rows rows = { 0 };
	int rc = table ? sql_infoschema_rows(r->s, table, &rows, err) : 0;
	if (rc < 0 || !table)
		return rc;
	r->cells += rows.cells.n + rows.n_columns;
	if (r->cells > CELLS_MAX)
		return err_set(err, SQL_ERR(1235),
		               "Joins, functions and grouping can read at most %d values of "
		               "information_schema; select plain columns of one table",
		               CELLS_MAX);
	json_t *ref =
		relation_of(&rows, ast_str(node, *ast_str(node, "alias") ? "alias" : "table_name"));
	json_object_clear(node);
	json_object_update_new(node, ref);
	return AST_SKIP;
}

int sql_infoschema_rewrite(struct sql_session *s, const char *db, json_t *query, struct err *err)
{
	return ast_walk(query, replace_table, &(struct rewriting){ s, db, 0 }, err);
}
