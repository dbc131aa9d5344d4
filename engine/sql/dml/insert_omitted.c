/* The columns that an INSERT omits and whose value is no constant. */
#include "engine/sql/dml/insert.h"

#include <strings.h>

#include "engine/catalog/state/external.h"
#include "engine/common/types/defaults.h"
#include "engine/parser/ast/ast.h"
#include "engine/sql/dml/defaults.h"
#include "engine/sql/write/load_update.h"
#include "lib/data/json.h"

#define STORED "roost_stored"
#define ORDER "roost_order"

/* in->n: the statement does not name the column. */
static size_t position(const struct sql_insert *in, const struct meta_column *c)
{
	size_t i = 0;
	while (i < in->n && strcasecmp(in->columns[i], c->name) != 0)
		i++;
	return i;
}

bool sql_insert_omits(const struct sql_insert *in, const struct meta_column *c)
{
	return in->n && !c->generated && position(in, c) == in->n;
}

static bool is_computed(const struct meta_column *c)
{
	return meta_column_is_auto(c) || types_default_is_uuid(c->default_text) ||
	       str_eqs(str_of(c->default_text), "CURRENT_TIMESTAMP");
}

/* A computed key is taken for a new one. Earlier releases let ALTER TABLE make a key column nullable. */
bool sql_insert_is_partial(const struct meta_table *t, const struct sql_insert *in)
{
	bool omits = false;
	if (in->kind == META_TXN_OVERWRITE || t->keys_type != META_KEYS_PRIMARY)
		return false;
	for (const struct meta_column *c = t->columns; c < t->columns + t->n_columns; c++) {
		if (sql_insert_omits(in, c) && c->key &&
		    (is_computed(c) || (!c->default_text && !c->nullable)))
			return false;
		omits |= sql_insert_omits(in, c);
	}
	return omits;
}

/* The value for a new key. A non-strict partial update stores zero or an empty string where there is no default, as in StarRocks. */
static int new_value(const struct sql_insert_source *s, const struct meta_column *c, json_t **ret,
                     struct err *err)
{
	json_t *zero = NULL;
	if (meta_column_is_auto(c))
		return sql_ids_expression(s->ids->first, ret, err);
	if (c->default_text || c->nullable)
		return sql_default_value(c, ret, err);
	int rc = sql_own_expression(sql_zero_value(c->type, c->declared, false), &zero, err);
	return rc < 0 ? rc : sql_cast_to_column(zero, c, ret, err);
}

/* A column that is NULL only where the join has found no row. */
static const struct meta_column *witness_of(const struct meta_table *t)
{
	for (const struct meta_column *c = t->columns; c < t->columns + t->n_columns; c++)
		if (!c->nullable)
			return c;
	return t->columns;
}

static int stored_or_new(const struct sql_insert_source *s, const struct meta_column *c,
                         json_t **ret, struct err *err)
{
	json_t *fresh = NULL;
	/* A new key gets NULL, which fails a strict INSERT if the column is NOT NULL. */
	if (!c->default_text && (c->nullable || !s->asked->lenient)) {
		*ret = ast_new_column(STORED, c->name);
		return 0;
	}
	if (new_value(s, c, &fresh, err) < 0 ||
	    (is_computed(c) && sql_cast_to_column(fresh, c, &fresh, err) < 0))
		return err->code;
	_cleanup_json_ json_t *witness = ast_new_column(STORED, witness_of(s->table)->name);
	*ret = ast_new_case(ast_new_not_null(witness), ast_new_column(STORED, c->name), fresh);
	return 0;
}

static int same_key(const struct sql_insert_source *s, json_t **ret, struct err *err)
{
	const struct meta_table *t = s->table;
	_cleanup_json_ json_t *all = json_array();
	for (const struct meta_column *c = t->columns; c < t->columns + t->n_columns && c->key;
	     c++) {
		autofree char *name = xasprintf("c%zu", position(s->asked, c));
		json_t *value = NULL;
		if ((sql_insert_omits(s->asked, c)
		             ? sql_default_value(c, &value, err)
		             : sql_cast_to_column(ast_new_column(SQL_INSERT_SOURCE, name), c,
		                                  &value, err)) < 0)
			return err->code;
		json_array_append_new(all, ast_new_compare(c->nullable ? "COMPARE_NOT_DISTINCT_FROM"
		                                                       : "COMPARE_EQUAL",
		                                           ast_new_column(STORED, c->name), value));
	}
	*ret = ast_and(all);
	return 0;
}

/* Joins the user's rows with the stored ones. They stay in their order, because the last one of a key wins. */
static int join_stored(const struct sql_insert_source *s, json_t *select, struct err *err)
{
	_cleanup_json_ json_t *on = NULL, *number = NULL;
	if (same_key(s, &on, err) < 0 ||
	    sql_own_expression("row_number() OVER ()", &number, err) < 0)
		return err->code;
	json_t *rows = json_incref(json_object_get(select, "from_table")),
	       *stored = ast_new_table(s->asked->table);
	for (size_t i = 0; i < s->asked->n; i++)
		json_array_append_new(json_object_get(rows, "column_name_alias"),
		                      json_sprintf("c%zu", i));
	rows = ast_new_select(json_pack("[o,O]", ast_new_star(), ast_alias(number, ORDER)), rows,
	                      NULL);
	json_object_update_new(stored,
	                       json_pack("{s:s, s:s, s:s}", "catalog_name", META_DEFAULT_CATALOG,
	                                 "schema_name", s->asked->db, "alias", STORED));
	json_t *join =
		ast_new_join(ast_new_subquery(rows, SQL_INSERT_SOURCE), stored, TAKE_PTR(on));
	json_object_set_new(join, "join_type", json_string("LEFT"));
	json_object_set_new(select, "from_table", join);
	json_array_append_new(data_get(select, "select_list.0.exclude_list"), json_string(ORDER));
	return json_array_append_new(json_object_get(select, "modifiers"),
	                             json_pack("{s:s, s:[{s:s, s:s, s:o}]}", "type",
	                                       "ORDER_MODIFIER", "orders", "type", "ORDER_DEFAULT",
	                                       "null_order", "ORDER_DEFAULT", "expression",
	                                       ast_new_column(SQL_INSERT_SOURCE, ORDER)));
}

int sql_insert_complete(const struct sql_insert_source *s, json_t **query,
                        sql_insert_columns *columns, struct err *err)
{
	const struct meta_table *t = s->table;
	bool partial = sql_insert_is_partial(t, s->asked);
	json_t *items = json_pack("[o]", ast_new_star());
	_cleanup_json_ json_t *select = ast_new_select(
		items, ast_new_subquery(json_incref(*query), SQL_INSERT_SOURCE), NULL);
	json_object_set_new(json_array_get(items, 0), "relation_name",
	                    json_string(SQL_INSERT_SOURCE));
	for (const struct meta_column *c = t->columns; c < t->columns + t->n_columns; c++) {
		if (!sql_insert_omits(s->asked, c) || !(partial || is_computed(c)))
			continue;
		int64_t rows = meta_column_is_auto(c) ? sql_insert_listed_rows(*query) : 0;
		json_t *value = NULL;
		if ((meta_column_is_auto(c) && sql_ids_reserve(s->cx->server->meta, s->ids, t->id,
		                                               rows ? rows : 1, err) < 0) ||
		    (partial ? stored_or_new : new_value)(s, c, &value, err) < 0)
			return err->code;
		autofree char *alias = xasprintf("roost_omitted_%zu", columns->n);
		json_array_append_new(items, ast_alias(value, alias));
		vec_push(columns, c->name);
	}
	if (partial && join_stored(s, select, err) < 0)
		return err->code;
	if (json_array_size(items) > 1) {
		json_decref(*query);
		*query = TAKE_PTR(select);
	}
	return 0;
}
