/* The tables of information_schema as subqueries over constants. Each column that the query names is one string, split by the executor:
 * an expression for each value would take seconds to plan. */
#include "engine/sql/session/infoschema.h"

#include <errno.h>

#include "engine/parser/ast/ast.h"
#include "engine/parser/dialect/syntax.h"
#include "engine/sql/show/infoschema_history.h"
#include "engine/sql/show/lake_catalog.h"
#include "lib/base/fd.h"
#include "lib/data/json.h"

static char *table_named(const char *db, const json_t *ref)
{
	if (strcmp(ast_type(ref), "BASE_TABLE") != 0)
		return NULL;
	const char *schema = ast_str(ref, "schema_name");
	autofree char *in =
		*schema ? meta_db_in(ast_str(ref, "catalog_name"), schema, NULL) : xstrdup(db);
	autofree char *table = xstrdup(ast_str(ref, "table_name"));
	return sql_infoschema_is(in, &table) ? TAKE_PTR(table) : NULL;
}

enum { BYTES_MAX = 16 * 1024 * 1024 };

struct rewriting {
	struct sql_session *s;
	const char *db;
	json_t *named; /* every part of a column reference in the query */
	bool all;      /* it has a * or a natural join */
	size_t bytes;
	json_t *parsed; /* The query before any rewrite. */
};

static int note_names(void *arg, json_t *node, struct err *err)
{
	struct rewriting *r = arg;
	(void)err;
	r->all |= ast_is(node, "STAR") || data_is(node, "ref_type", "NATURAL");
	(void)json_array_extend(r->named, json_object_get(node, "column_names"));
	(void)json_array_extend(r->named, json_object_get(node, "using_columns"));
	return 0;
}

static bool is_named(const struct rewriting *r, const char *column)
{
	DATA_EACH(name, r->named)
		if (str_caseeq(data_str(name), str_of(column)))
			return true;
	return r->all;
}

/* A text that no cell contains. Its first character occurs only once, so no match can begin inside a cell. */
static char *unused_mark(const struct sql_rows *rows)
{
	char *mark = xstrdup("^");
	for (size_t i = 0; i < rows->cells.n; i++) {
		for (const char *cell = rows->cells.v[i]; cell && strstr(cell, mark);) {
			autofree char *shorter = mark;
			char more[3];
			fd_random_hex(more, 1);
			mark = xasprintf("%s%s", shorter, more);
		}
	}
	return mark;
}

static json_t *list_of(struct rewriting *r, const struct sql_rows *rows, size_t column,
                       const char *separator, const char *null)
{
	_cleanup_buf_ struct buf text = BUF_INIT(BYTES_MAX);
	for (size_t i = column; i < rows->cells.n; i += rows->n_columns) {
		_cleanup_json_ json_t *utf8 = json_string(rows->cells.v[i]);
		(void)buf_adds(&text, i > column ? separator : "");
		(void)buf_adds(&text, utf8 ? rows->cells.v[i] : null);
	}
	r->bytes += text.overflow ? BYTES_MAX : text.len + rows->n_columns;
	return ast_new_call2("string_split",
	                     ast_new_string(text.overflow   ? ""
	                                    : rows->cells.n ? buf_cstr(&text)
	                                                    : null),
	                     ast_new_string(separator));
}

static json_t *value_of(const struct sql_column *c, const char *null)
{
	json_t *text = ast_new_cast(ast_new_column("cells", c->name), "VARCHAR");
	json_t *is_null =
		ast_new_compare("COMPARE_EQUAL", json_deep_copy(text), ast_new_string(null));
	json_t *value = ast_new_case(is_null, ast_new_null(), text);
	const char *type = c->type == SQL_TYPE_BIGINT     ? "BIGINT"
	                   : c->type == SQL_TYPE_DOUBLE   ? "DOUBLE"
	                   : c->type == SQL_TYPE_DATETIME ? "TIMESTAMP"
	                                                  : "VARCHAR";
	return ast_alias(ast_new_cast(value, type), c->name);
}

/* An empty table is one row of NULLs, which is filtered out. */
static json_t *relation_of(struct rewriting *r, const struct sql_rows *rows, const char *alias)
{
	autofree char *mark = unused_mark(rows);
	autofree char *separator = xasprintf("%s,", mark), *null = xasprintf("%sN", mark);
	json_t *lists = json_array(), *names = json_array(), *values = json_array();
	for (size_t i = 0; i < rows->n_columns; i++) {
		if (i > 0 && !is_named(r, rows->columns[i].name))
			continue;
		json_array_append_new(lists, list_of(r, rows, i, separator, null));
		json_array_append_new(names, json_string(rows->columns[i].name));
		json_array_append_new(values, value_of(&rows->columns[i], null));
	}
	json_t *from =
		ast_alias(ast_new_table_function(ast_new_function("unnest", lists)), "cells");
	json_object_set_new(from, "column_name_alias", names);
	return ast_new_subquery(ast_new_select(values, from, rows->cells.n ? NULL : ast_new_int(0)),
	                        alias);
}

static json_t *history_of(struct rewriting *r, const char *alias, struct err *err)
{
	_cleanup_sql_rows_ struct sql_rows rows = { 0 };
	_cleanup_json_ json_t *columns = json_array();
	json_t *query = NULL;
	sql_history_recent(r->s, &rows);
	json_array_append_new(r->named, json_string("KIND")); /* count(*) names none */
	for (size_t i = SQL_HISTORY_HIDDEN_COLUMNS; i < rows.n_columns; i++)
		if (is_named(r, rows.columns[i].name))
			json_array_append_new(columns, json_string(rows.columns[i].name));
	if (is_named(r, "CACHE_MISS")) {
		json_array_append_new(columns, json_string("CACHE_MISS"));
		json_array_append_new(r->named, json_string("CACHE_HIT"));
	}
	_cleanup_json_ json_t *recent = relation_of(r, &rows, "recent");
	const struct sql_history_view view = { &rows, recent, columns };
	return sql_history_query(r->s, &view, &query, err) < 0 ? NULL
	                                                       : ast_new_subquery(query, alias);
}

static int find_history(void *db, json_t *node, struct err *err)
{
	(void)err;
	autofree char *table = table_named(*(const char **)db, node);
	return str_caseeqs(str_of(table), SQL_HISTORY_VIEW) ? -EEXIST : 0;
}

bool sql_history_is_read(const char *db, json_t *query)
{
	return ast_walk(query, find_history, (void *)&db, NULL) == -EEXIST;
}

static int replace_table(void *arg, json_t *node, struct err *err)
{
	struct rewriting *r = arg;
	json_t *names = json_object_get(node, "column_names");
	if (json_array_size(names) == 3 &&
	    str_caseeqs(data_str(json_array_get(names, 0)), "information_schema"))
		json_array_remove(names, 0);
	autofree char *db =
		meta_db_in(ast_str(node, "catalog_name"), ast_str(node, "schema_name"), NULL);
	autofree char *table = sql_lake_is_infoschema(r->s, db)
	                               ? xstrdup(ast_str(node, "table_name"))
	                               : table_named(r->db, node);
	_cleanup_sql_rows_ struct sql_rows rows = { 0 };
	const char *of = *ast_str(node, "catalog_name") ? db : r->s->db;
	int rc = table ? sql_infoschema_needed_rows(r->s, of, table, r->parsed, &rows, err) : 0;
	if (rc < 0 || !table)
		return rc;
	const char *alias = ast_str(node, *ast_str(node, "alias") ? "alias" : "table_name");
	json_t *ref = str_caseeqs(str_of(table), SQL_HISTORY_VIEW) ? history_of(r, alias, err)
	                                                           : relation_of(r, &rows, alias);
	if (!ref)
		return err->code;
	json_object_clear(node);
	json_object_update_new(node, ref);
	if (r->bytes >= BYTES_MAX)
		return err_set(err, SQL_ERR(1235),
		               "Joins, functions and grouping can read at most %d MiB of "
		               "information_schema; name fewer columns, or select plain columns of "
		               "one table",
		               BYTES_MAX >> 20);
	return AST_SKIP;
}

int sql_infoschema_rewrite(struct sql_session *s, const char *db, json_t *query, struct err *err)
{
	_cleanup_json_ json_t *named = json_array(), *parsed = json_deep_copy(query);
	struct rewriting r = { s, db, .named = named, .parsed = parsed };
	(void)ast_walk(query, note_names, &r, err);
	return ast_walk(query, replace_table, &r, err);
}
