/* The assignments of SET and the values of MERGE's INSERT, checked against the table. */
#include "engine/sql/dml/change.h"

#include "engine/catalog/meta/ids.h"
#include "engine/catalog/meta/txn.h"
#include "engine/common/sqlerr.h"
#include "engine/parser/ast/ast.h"
#include "engine/parser/query/parse.h"
#include "engine/sql/dml/defaults.h"
#include "engine/parser/ast/untyped.h"
#include "lib/data/json.h"

static int fill_id(void *value, json_t *node, struct err *err)
{
	(void)err;
	if (!ast_is(node, "CAST"))
		return 0;
	json_object_set_new(node, "child", json_deep_copy(value));
	return AST_SKIP;
}

/* The AUTO_INCREMENT values were reserved for what the source gave before, and a random source may give more or others now. */
static int guard_id(const struct sql_ids *ids, json_t *value, bool generated, json_t **ret,
                    struct err *err)
{
	autofree char *guard = xasprintf(
		"CASE WHEN NOT assert_true(coalesce(CAST(id AS BIGINT), 0) %s BETWEEN %lld "
		"AND %lld, '%s') THEN NULL END",
		generated ? "" : "NOT", (long long)ids->first,
		(long long)(ids->first + ids->reserved - 1),
		generated ? "The source of the MERGE has more rows than AUTO_INCREMENT "
			    "values were reserved for; try again"
			  : META_IDS_OVERLAP);
	if (sql_own_expression(guard, ret, err) < 0)
		return err->code;
	(void)ast_walk(*ret, fill_id, value, err);
	return json_object_set_new(*ret, "else_expr", json_deep_copy(value));
}

static int default_of(const struct sql_change_source *s, const struct meta_column *c, bool inserts,
                      json_t **ret, struct err *err)
{
	_cleanup_json_ json_t *id = NULL;
	if (!inserts || !s->ids || !meta_column_is_auto(c))
		return sql_default_value(c, ret, err);
	int rc = sql_ids_expression(s->ids->first, &id, err);
	return rc < 0 ? rc : guard_id(s->ids, id, true, ret, err);
}

static int explicit_value(const struct sql_change_source *s, const struct meta_column *c,
                          json_t *value, json_t **ret, struct err *err)
{
	if (s->ids && meta_column_is_auto(c))
		return guard_id(s->ids, value, false, ret, err);
	*ret = json_deep_copy(value);
	ast_untyped_assign(*ret, c->type);
	return 0;
}

/* The column that value number `at` is for; NULL: there is none. */
static const struct meta_column *column_at(const struct meta_table *t, const json_t *clause,
                                           size_t at)
{
	const json_t *names = json_object_get(clause, "columns");
	if (json_array_size(names))
		return meta_table_column(t, data_str(json_array_get(names, at)).p);
	return at < t->n_columns && !t->columns[at].generated ? &t->columns[at] : NULL;
}

static int check_count(const struct meta_table *t, const json_t *clause, struct err *err)
{
	size_t want = json_array_size(json_object_get(clause, "columns"));
	size_t given = json_array_size(json_object_get(clause, "values"));
	for (size_t i = 0; !data_get(clause, "columns.0") && i < t->n_columns; i++)
		want += !t->columns[i].generated;
	if (given == want || data_is(clause, "action", "DELETE"))
		return 0;
	return err_set(err, SQL_ERR(1136),
	               "Column count doesn't match value count: %zu columns, %zu values", want,
	               given);
}

static int check_column(const struct meta_table *t, const struct meta_column *c, const char *name,
                        bool inserts, struct err *err)
{
	if (!c)
		return err_set(err, SQL_ERR(1054), "Unknown column '%.200s' in 'field list'", name);
	/* Without other columns a new key overwrites no value. Alembic updates its version table so. */
	if (!inserts && c->key && t->keys_type == META_KEYS_PRIMARY &&
	    !t->columns[t->n_columns - 1].key)
		return err_set(err, SQL_ERR(1064), "primary key column cannot be updated: %.200s",
		               name);
	if (c->generated)
		return err_set(err, SQL_ERR(3105), "generated column cannot be %s: %.200s",
		               inserts ? "specified" : "updated", name);
	return 0;
}

static bool takes_default(const struct meta_column *c, const json_t *value, bool inserts)
{
	return json_is_null(value) || (inserts && meta_column_is_auto(c) &&
	                               data_is(value, "literal.kind", "NULL_LITERAL"));
}

static void clear_copies(const struct meta_table *t, json_t *values)
{
	for (size_t i = 0; i < t->n_columns; i++) {
		const char *name = data_get_str(t->columns[i].generated, SQL_CHANGE_COPY_OF);
		const struct meta_column *of = name ? meta_table_column(t, name) : NULL;
		if (of && !json_is_null(json_array_get(values, (size_t)(of - t->columns))))
			json_array_set_new(values, i, ast_new_null());
	}
}

int sql_change_values(const struct sql_change_source *s, const json_t *clause, json_t **ret,
                      struct err *err)
{
	const struct meta_table *t = s->table;
	bool inserts = data_is(clause, "action", "INSERT");
	_cleanup_json_ json_t *all = json_array();
	if (check_count(t, clause, err) < 0)
		return err->code;
	for (size_t i = 0; i < t->n_columns; i++)
		json_array_append_new(all, json_null());
	DATA_EACH(value, json_object_get(clause, "values")) {
		const struct meta_column *c = column_at(t, clause, value_at);
		const char *name =
			data_str(json_array_get(json_object_get(clause, "columns"), value_at)).p;
		json_t *e = NULL;
		if (check_column(t, c, name, inserts, err) < 0)
			return err->code;
		if (!json_is_null(json_array_get(all, (size_t)(c - t->columns))))
			return err_set(err, SQL_ERR(1110), "Column '%.200s' specified twice", name);
		if ((takes_default(c, value, inserts) ? default_of(s, c, inserts, &e, err)
		                                      : explicit_value(s, c, value, &e, err)) < 0)
			return err->code;
		json_array_set_new(all, (size_t)(c - t->columns), e);
	}
	for (size_t i = 0; inserts && i < t->n_columns; i++) {
		json_t *e = NULL;
		if (t->columns[i].generated || !json_is_null(json_array_get(all, i)))
			continue;
		if (default_of(s, &t->columns[i], true, &e, err) < 0)
			return err->code;
		json_array_set_new(all, i, e);
	}
	clear_copies(t, all);
	*ret = TAKE_PTR(all);
	return 0;
}

bool sql_change_is_by_key(const struct meta_table *t)
{
	/* An older table may have a column with the name that marks tombstones. */
	return (t->keys_type == META_KEYS_PRIMARY || t->keys_type == META_KEYS_UNIQUE) &&
	       !meta_table_column(t, "__op");
}

const json_t *sql_change_stated_id(const json_t *clause, const struct meta_table *t)
{
	DATA_EACH(value, json_object_get(clause, "values")) {
		const struct meta_column *c = column_at(t, clause, value_at);
		if (c && meta_column_is_auto(c) &&
		    !takes_default(c, value, data_is(clause, "action", "INSERT")))
			return value;
	}
	return NULL;
}

bool sql_change_needs_ids(const json_t *statement, const struct meta_table *t)
{
	DATA_EACH(clause, meta_auto_column(t) ? json_object_get(statement, "clauses") : NULL)
		if (data_is(clause, "action", "INSERT") && !sql_change_stated_id(clause, t))
			return true;
	return false;
}
