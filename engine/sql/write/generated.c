#include "engine/sql/write/generated.h"

#include "engine/catalog/state/alter.h"
#include "engine/catalog/state/files/files.h"
#include "engine/catalog/state/files/vectors.h"
#include "engine/catalog/state/snapshot/stored.h"
#include "engine/parser/dialect/mode.h"
#include "engine/parser/dialect/syntax.h"
#include "engine/sql/query/expression.h"
#include "engine/sql/session/retry.h"
#include "engine/sql/write/probe.h"
#include "lib/data/json.h"

#define ROWS "__roost_uncommitted"

struct check {
	char *db;
	json_t *columns; /* The table's column definitions, if a generated column is new. */
	json_t *names;   /* The new generated columns. */
	meta_files files;
	const char *column, *probe;
};

static void check_clear(struct check *c)
{
	free(c->db);
	json_decref(c->columns);
	json_decref(c->names);
	meta_files_clear(&c->files);
}

static int probe_of(const struct sql_query_context *cx, const json_t *definitions, const char *name,
                    char **ret, struct err *err)
{
	_cleanup_json_ json_t *columns = json_deep_copy(definitions), *strict = NULL;
	const char *stored = "";
	DATA_EACH(column, columns) {
		if (data_is(column, "name", name))
			stored = data_text(column, "generated.sql");
		else
			(void)json_object_del(column, "generated");
	}
	if (cx->modes & (SQL_MODE_ERROR_IF_OVERFLOW | SQL_MODE_STRICT) &&
	    sql_overflow_checks(cx, columns, &strict, err) < 0)
		return err->code;
	const char *checked = json_string_value(json_object_get(strict, stored));
	/* Unlike IS NULL, a hash cannot be answered without the value. */
	*ret = xasprintf("(hash(%s) = 1)", checked ? checked : stored);
	return 0;
}

int sql_generated_probe(const struct sql_query_context *cx, const struct meta_table *t,
                        const struct meta_column *c, char **ret, struct err *err)
{
	_cleanup_json_ json_t *definition = meta_table_definition(t);
	return probe_of(cx, json_object_get(definition, "columns"), c->name, ret, err);
}

void sql_generated_read_probe(struct plan_column *c, const char *probe)
{
	json_object_set_new(json_array_get(c->past, 0), "sql", json_string(probe));
	free(TAKE_PTR(c->own));
	free(c->type);
	c->type = xstrdup("BOOLEAN");
}

static int list_new_columns(struct meta *m, int64_t table, int64_t schema, const json_t *pieces,
                            struct check *c, struct err *err)
{
	_cleanup_meta_rdunlock_ struct meta *locked = m;
	meta_rdlock(locked);
	const struct meta_table *t = meta_table_by_id(m, table);
	/* The commit refuses files that precede a change of type. */
	if (!t || schema < t->schema_least || !meta_table_generated_since(t, schema))
		return 0;
	_cleanup_json_ json_t *definition = meta_table_definition(t), *data_files = json_array();
	c->db = xstrdup(t->db);
	c->columns = json_deep_copy(json_object_get(definition, "columns"));
	c->names = json_array();
	for (size_t i = 0; i < t->n_columns; i++)
		if (meta_column_generated_since(&t->columns[i], schema))
			json_array_append_new(c->names, json_string(t->columns[i].name));
	DATA_EACH(piece, pieces)
		if (!meta_is_vector(piece))
			json_array_append(data_files, piece);
	return meta_files_of_write(t, data_files, schema, &c->files, err);
}

static struct plan_table *probed_rows(const struct meta_table *t, const void *check)
{
	const struct check *c = check;
	struct plan_table *rows = sql_subset_of_files(t, &c->files, false);
	for (size_t i = 0; i < rows->n_columns; i++)
		if (strcmp(rows->columns[i].name, c->column) == 0)
			sql_generated_read_probe(&rows->columns[i], c->probe);
	return rows;
}

static int check_column(struct sql_query_context cx, int64_t table, struct check *c,
                        struct err *err)
{
	_cleanup_buf_ struct buf text = BUF_INIT(SQL_TEXT_MAX);
	autofree char *probe = NULL, *unused = NULL;
	cx.db = c->db;
	cx.session = NULL; /* The probe needs no privilege, because it reveals no row. */
	cx.txn = NULL;
	cx.modes = SQL_MODE_STRICT;
	if (probe_of(&cx, c->columns, c->column, &probe, err) < 0)
		return err->code;
	cx.modes = 0;
	c->probe = probe;
	sql_add_name(&text, "SELECT sum(CAST(", c->column);
	(void)buf_adds(&text, " AS INT)) FROM " ROWS);
	const struct sql_source sources[] = { { ROWS, table, probed_rows, c }, { 0 } };
	const int rc = sql_probe_text(
		&cx, &(struct sql_probe){ .text = buf_str(&text), .sources = sources }, &unused,
		err);
	c->probe = NULL;
	if (!sql_retry_may_blame_data(rc, err))
		return rc;
	return err_set(
		err, SQL_ERR(1292),
		"Cannot compute the generated column '%.200s', which was defined during this "
		"write, for one of its rows; nothing was committed",
		c->column);
}

int sql_generated_check(const struct sql_query_context *cx, int64_t table, int64_t schema,
                        const json_t *pieces, struct err *err)
{
	_cleanup_(check_clear) struct check c = { 0 };
	if (list_new_columns(cx->server->meta, table, schema, pieces, &c, err) < 0)
		return err->code;
	DATA_EACH(name, c.files.n ? c.names : NULL) {
		c.column = json_string_value(name);
		if (check_column(*cx, table, &c, err) < 0)
			return err->code;
	}
	return 0;
}
