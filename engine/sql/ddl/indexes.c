/* Named indexes. engine/catalog/state/indexed.c defines their effect. */
#include "engine/sql/ddl/indexes.h"

#include "engine/sql/session/show.h"
#include "lib/data/json.h"

/* The next index of the table from *at on; false: there is none. */
static bool next_index(const struct meta_table *t, void **at, const char **ret_name, json_t **ret)
{
	while (*at) {
		const char *name = json_object_iter_key(*at);
		const char *text = json_string_value(json_object_iter_value(*at));
		*at = json_object_iter_next(t->properties, *at);
		if (strncmp(name, META_INDEX, strlen(META_INDEX)) != 0 || !*text ||
		    data_json_parse(str_of(text), ret, NULL) < 0)
			continue;
		*ret_name = name + strlen(META_INDEX);
		return true;
	}
	return false;
}

static bool has_column(const struct meta_table *t, const char *name)
{
	for (size_t i = 0; i < t->n_columns; i++)
		if (str_caseeq(str_of(t->columns[i].name), str_of(name)))
			return true;
	return false;
}

static int check_new(const struct meta_table *t, const char *text, struct err *err)
{
	_cleanup_json_ json_t *index = NULL;
	size_t i;
	json_t *column;
	int rc = data_json_parse(str_of(text), &index, err);
	json_array_foreach(json_object_get(index, "columns"), i, column)
	{
		if (rc == 0 && !has_column(t, json_string_value(column)))
			rc = err_set(err, SQL_ERR(1072), "Key column '%s' doesn't exist in table",
			             json_string_value(column));
	}
	return rc;
}

int sql_check_index(const struct meta_table *t, const json_t *properties, struct err *err)
{
	const char *property;
	json_t *value;
	int rc = 0;
	json_object_foreach((json_t *)(uintptr_t)properties, property, value)
	{
		const char *name = property + strlen(META_INDEX), *text = json_string_value(value);
		const char *there = json_string_value(json_object_get(t->properties, property));
		bool taken = there && *there;
		if (*text && taken)
			return err_set(err, SQL_ERR(1061), "Duplicate key name '%s'", name);
		if (!*text && !taken)
			return err_set(err, SQL_ERR(1091),
			               "Can't DROP '%s'; check that column/key exists", name);
		if (*text)
			rc = check_new(t, text, err);
	}
	return rc;
}

void sql_indexes_ddl(struct buf *b, const struct meta_table *t)
{
	void *at = json_object_iter(t->properties);
	const char *name = NULL;
	json_t *index = NULL, *column;
	size_t i;
	while (next_index(t, &at, &name, &index)) {
		sql_add_name(b, ",\n  INDEX ", name);
		(void)buf_adds(b, " (");
		json_array_foreach(json_object_get(index, "columns"), i, column)
			sql_add_name(b, i ? ", " : "", json_string_value(column));
		(void)buf_addf(b, ") USING %s", data_get_str(index, "using"));
		if (data_get_str(index, "comment")) {
			(void)buf_adds(b, " COMMENT ");
			sql_add_quoted(b, data_get_str(index, "comment"));
		}
		json_decref(index);
	}
}

int sql_show_indexes(struct sql_session *s, const struct sql_show *q, struct sql_rows *rows,
                     struct err *err)
{
	struct meta *m = s->server->meta;
	const char *name = NULL;
	json_t *index = NULL, *column;
	size_t i;
	sql_rows_init(rows,
	              "Table,Non_unique,Key_name,Seq_in_index,Column_name,Collation,Cardinality,"
	              "Sub_part,Packed,Null,Index_type,Comment");
	_cleanup_meta_rdunlock_ struct meta *locked = m;
	meta_rdlock(m);
	const struct meta_table *t = sql_show_find(s, q->db, q->name, err);
	void *at = t ? json_object_iter(t->properties) : NULL;
	for (size_t k = 0, position = 0; t && k < t->n_columns; k++) {
		if (!t->columns[k].key || t->keys_type != META_KEYS_PRIMARY)
			continue;
		SQL_ROWS_ADD(rows, t->name, "0", "PRIMARY");
		sql_rows_addf(rows, "%zu", ++position);
		SQL_ROWS_ADD(rows, t->columns[k].name, "A", NULL, NULL, NULL, "", "", "");
	}
	while (t && next_index(t, &at, &name, &index)) {
		json_array_foreach(json_object_get(index, "columns"), i, column)
		{
			sql_rows_add(rows, t->name);
			sql_rows_add(rows, "");
			sql_rows_add(rows, name);
			sql_rows_add(rows, "");
			sql_rows_add(rows, json_string_value(column));
			sql_rows_addn(rows, 5, "");
			sql_rows_add(rows, data_get_str(index, "using"));
			sql_rows_add(rows, data_get_str(index, "comment"));
		}
		json_decref(index);
	}
	return t ? 0 : err->code;
}
